#pragma once
// The coordinator's own server while no agent runs it. Each function blocks and can be repeated.
#include "operation/blocking_cluster.hpp"
#include "upgrade/host.hpp"

namespace pgcm::upgrade {

class HeldPrimary {
  public:
    // The references outlive it.
    HeldPrimary(UpgradeHost& host, operation::BlockingCluster& cluster);

    // By the last probe: the nodes whose agents are not seen to be held, in words.
    std::string unheld_nodes() const;
    // Also after a crash, and until every standby that can be promoted has the last record.
    Result<void> shut_down_cleanly();
    // Makes that copy the one of this host, and stops the other.
    Result<void> select(const Copy& copy);
    // After select(), once the record says that it may have commits. Takes that back if it has provably never run.
    Result<void> start_new_copy();
    // Of the selected copy, which is started, restored or promoted as needed.
    Result<void> make_primary(const Copy& copy);
    // Starts it again if needed, and lets the standbys follow.
    Result<void> keep_serving();
    // Lets the agent begin with a lease, if no other agent can have a vote.
    Result<void> write_first_lease();

  private:
    const Observation& local() const { return *cluster_.view().local_node(); }
    Result<void> check_nobody_left();
    Result<void> run_server(bool as_is);
    Result<void> restore_old_copy();
    Result<void> promote();
    Result<void> adapt_catalog(const Copy& copy);

    UpgradeHost& host_;
    operation::BlockingCluster& cluster_;
    operation::BlockingCluster serving_;   // has the session that the standbys look for
    std::optional<Lsn> first_checkpoint_;  // of the new copy, before it has run
};

}  // namespace pgcm::upgrade
