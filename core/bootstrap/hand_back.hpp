#pragma once
// `pgcm hand-back`: undoes on one host what init or join did to its system, and leaves the server running.
#include "commands/commands.hpp"
#include "model/load_balancers.hpp"

namespace pgcm::bootstrap {

struct HandBackRequest {
    // The slots that the agent keeps on a standby. Called once it has stopped.
    std::function<std::vector<std::string>()> slot_copies;
    std::string lock_file;  // the agent's
    bool dry_run = false;
    commands::Progress progress{};  // may be empty
    commands::Agree agree{};        // may be empty
    // Those of the local agent; empty if pgcm could not log in to ask.
    std::optional<HealthCheckers> checkers{};
    bool force = false;      // although the clients' routes end
    std::string instance{};  // whose service runs the agent; empty: the default one
};

// Needs root and a local node. The first host also turns off the cluster's lease and failover. Can be repeated after an
// interruption. Error: usage or refused, before anything is changed; else the step that failed.
Result<OperationReport> hand_back(const config::Config& config, const HandBackRequest& request);

}  // namespace pgcm::bootstrap
