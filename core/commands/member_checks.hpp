#pragma once
// What a membership change verifies before it starts, and the plan that it shows.
#include "commands/commands.hpp"

namespace pgcm::commands {

// A wrong address would hide the node from all agents, or from its own.
asio::awaitable<Result<void>> test_new_addresses(const config::Config& config, config::Config next, NodeName node,
                                                 const View& view);

// Agents of 0.1.0 reject a membership with adaptive durability or tags, and cannot be restarted with it.
bool needs_adaptive_protocol(const config::Config& config);

// The obstacle to the first such membership, or an empty string: nobody knows the release of an absent agent.
std::string against_absent_agents(const config::Config& current, const config::Config& target, const View& view);

// The effects of a change on failover and durability, each on a new line.
std::string consequences(const Policy& before, const Policy& after);

}  // namespace pgcm::commands
