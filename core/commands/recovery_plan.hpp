#pragma once
// Turns the decision about a recovery into a configuration, and into text for the operator.
#include "commands/recover.hpp"
#include "config/members.hpp"

namespace pgcm::commands {

struct RecoveredCluster {
    config::Membership members;
    config::Config config;  // this host's, with these members
    RecoverySummary summary;
};

// Reads the configuration file. Error: usage, the survivors make no valid configuration.
Result<RecoveredCluster> recovered_cluster(const config::Config& config, const failover::RecoveryPlan& plan,
                                           const View& view, const State& state);

Error recovery_error(const failover::RecoveryRefusal& refusal, const View& view);

}  // namespace pgcm::commands
