#pragma once
// What a membership change has to do where lease.etcd begins, changes or ends, or etcd's share of the votes does.
#include "commands/commands.hpp"

namespace pgcm::commands {

// Whether `next` names endpoints that the agents do not use yet.
bool proposes_etcd(const config::Config& current, const config::Config& next);

// Changes nothing. Error: an endpoint is unusable, another cluster has this name there, or the new endpoints are those
// of another etcd cluster.
asio::awaitable<Result<void>> check_proposed_etcd(const config::Config& current, const config::Config& next,
                                                  std::string system);

Policy policy_with_etcd_votes(const config::Config& config, int most);

Result<config::Config> with_etcd_votes(config::Config config, int votes);

}  // namespace pgcm::commands
