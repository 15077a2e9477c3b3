#pragma once
// What a membership change has to do where lease.etcd begins, changes or ends, or etcd's share of the votes does.
#include "commands/shared.hpp"

namespace pgcm::commands {

// Whether `next` names endpoints that the agents do not use yet.
bool proposes_etcd(const config::Config& current, const config::Config& next);

// Changes nothing. Error: an endpoint is unusable, another cluster has this name there, or the new endpoints are those
// of another etcd cluster.
asio::awaitable<Result<void>> check_proposed_etcd(const config::Config& current, const config::Config& next,
                                                  std::string system);

// How many votes etcd is to have when the change to `target` is made. It gives up votes first and gains them
// afterwards, so that the other voters are a majority at every moment.
int etcd_votes_during(const config::Config& current, const config::Config& target, const View& view);
Policy policy_with_etcd_votes(const config::Config& config, int most);

// The configuration with one vote more or less in etcd, towards `votes`.
Result<config::Config> with_etcd_votes_nearer(config::Config config, int votes);

}  // namespace pgcm::commands
