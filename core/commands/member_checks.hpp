#pragma once
// What a membership change verifies before it starts, and the plan that it shows.
#include "commands/commands.hpp"
#include "model/change_record.hpp"

namespace pgcm::commands {

// A wrong address would hide the node from all agents, or from its own.
asio::awaitable<Result<void>> test_new_addresses(const config::Config& config, config::Config next, NodeName node,
                                                 const View& view);

// Agents with an earlier protocol reject this membership, and cannot be restarted with it.
int protocol_needed_by(const config::Config& config);
// The obstacle to the first such membership, or an empty string: nobody knows the release of an absent agent.
std::string against_absent_agents(const config::Config& current, const config::Config& target, const View& view);

// The keys that differ. Of a member that comes or goes, only its connection string.
ValueChanges changed_values(const config::Config& before, const config::Config& after);

// The effects of a change on failover and durability, each on a new line.
std::string consequences(const Policy& before, const Policy& after);

}  // namespace pgcm::commands
