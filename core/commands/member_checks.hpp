#pragma once
// What a membership change verifies before it starts, and the plan that it shows.
#include "commands/commands.hpp"

namespace pgcm::commands {

// A wrong address would hide the node from all agents, or from its own.
asio::awaitable<Result<void>> test_new_addresses(const config::Config& config, config::Config next, NodeName node,
                                                 const View& view);

// The effects of a change on failover and durability, each on a new line.
std::string consequences(const Policy& before, const Policy& after);

}  // namespace pgcm::commands
