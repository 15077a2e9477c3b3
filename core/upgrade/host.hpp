#pragma once
// The two copies of this host during an upgrade, and its agent. Each function blocks and can be repeated.
#include "operation/agent_hold.hpp"
#include "os/removal.hpp"
#include "server/local_server.hpp"
#include "upgrade/record.hpp"

namespace pgcm::upgrade {

// The application_name by which a node shows on the coordinator's server that its agent is held.
std::string held_session(const NodeName& node);
// Likewise, that it could not reuse its own files.
std::string unseeded_session(const NodeName& node);

class UpgradeHost {
  public:
    UpgradeHost(config::Config config, UpgradeRecord record) : config_(std::move(config)), record_(std::move(record)) {}

    const config::Config& config() const { return config_; }  // with the paths of current()
    UpgradeRecord& record() { return record_; }
    Result<void> save() const { return store_record(config_.state_dir, record_); }

    // The copy that the agent would run, and the other one.
    const Copy& current() const;
    const Copy& unused() const;
    bool is_running(const Copy& copy) const;
    bool is_standby(const Copy& copy) const;
    Result<void> stop(const Copy& copy, server::StopMode mode) const;
    // Of current(). With `as_is` false, as a standby without an upstream.
    Result<void> start(bool as_is) const;
    // Before the first start of a new copy that is linked. From then on the old one must not start.
    Result<void> spend_old_copy();
    // Undoes that, and has_new_data, for a new copy that has provably never run.
    Result<void> reclaim_old_copy();
    // Undoes what pg_upgrade --link does to keep the old copy from starting, unless that is spent.
    Result<void> enable_old_copy() const;
    // Replaces a spent copy by a clone of that node's, which runs the old version, and starts it as a standby.
    Result<void> restore_old_copy(const NodeName& source, bool is_standby);
    // Error: also, the keeper has not started its old copy within a few seconds.
    Result<void> restore_from_keeper();
    // Stops the other copy. The agent's state belongs to that copy, and is deleted.
    Result<void> select(const Copy& copy);
    // Keeps what a server uses, and mounted file systems. Error: refused, for current().
    Result<void> remove(const Copy& copy) const;
    // Returns what it has done, in words.
    Result<std::string> remove_unused_copy() const;
    // Deletes the record of an interrupted or failed clone.
    Result<void> forget_rejoin() const;

    // Returns when the agent only observes, or does not run.
    Result<void> hold_agent();
    Result<void> release_agent();
    // Ends the worker's part. The record stays only if there are two copies with data.
    Result<void> end_operation();
    // Leaves the cluster to the agents, with a copy that starts as a standby.
    Result<void> abandon(LocalRequest request);

  private:
    config::Config config_of(const Copy& copy) const;
    // Returns what it had to keep.
    Result<Paths> remove_files_of(const Copy& copy) const;
    Result<void> empty_old_copy() const;
    bool has_one_copy() const { return record_.old_copy.paths.data_dir == record_.new_copy.paths.data_dir; }

    config::Config config_;
    UpgradeRecord record_;
    operation::AgentHold hold_{config_.state_dir, node::HoldReason::upgrade};
};

}  // namespace pgcm::upgrade
