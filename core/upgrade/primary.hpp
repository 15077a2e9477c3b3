#pragma once
// The coordinator's own server while no agent runs it. Each function blocks and can be repeated.
#include "commands/blocking_cluster.hpp"
#include "upgrade/host.hpp"

namespace pgcm::upgrade {

class HeldPrimary {
  public:
    // The references outlive it.
    HeldPrimary(UpgradeHost& host, commands::BlockingCluster& cluster);

    // By the last probe: the nodes whose agents are not seen to be held, in words.
    std::string unheld_nodes() const;
    // Also after a crash, and until every standby that can be promoted has the last record.
    Result<void> shut_down_cleanly();
    // Makes that copy the primary.
    Result<void> start(const Copy& copy);
    // Starts it again if needed, and lets the standbys follow.
    Result<void> keep_serving();
    // By the last probe.
    bool can_commit() const;
    // Lets the agent begin with a lease, if no other agent can have a vote.
    Result<void> write_first_lease();

  private:
    const Observation& local() const { return *cluster_.view().local_node(); }
    Result<void> check_nobody_left();
    Result<void> run_server(bool as_is);
    Result<void> start_new_copy();
    Result<void> restore_old_copy();
    Result<void> promote();
    Result<void> adapt_catalog(const Copy& copy);

    UpgradeHost& host_;
    commands::BlockingCluster& cluster_;
    commands::BlockingCluster serving_;  // has the session that the standbys look for
};

}  // namespace pgcm::upgrade
