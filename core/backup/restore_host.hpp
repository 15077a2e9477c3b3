#pragma once
// The server, the copies and the agent of this host during a restore. Each function blocks and can be repeated.
#include "backup/record.hpp"
#include "backup/side_copy.hpp"
#include "operation/agent_hold.hpp"

namespace pgcm::backup {

// The side copy that a restore makes.
inline const std::string restored_copy_name = "restored";

// Oldest first.
Result<std::vector<std::string>> kept_copies(const config::Config& config);
// Returns what it has removed, in words.
Result<std::string> remove_kept_copies(const config::Config& config);
SideCopy side_copy_of(const config::Config& config, const std::string& name);

// Asks the local worker to leave the restore.
inline std::string abandon_request_path(const std::string& state_dir) {
    return state_dir + "/restore.abandon";
}

class RestoreHost {
  public:
    RestoreHost(config::Config config, RestoreRecord record) : config_(std::move(config)), record_(std::move(record)) {}

    const config::Config& config() const { return config_; }
    RestoreRecord& record() { return record_; }
    Result<void> save() const { return store_restore_record(config_.state_dir, record_); }
    SideCopy incoming() const { return side_copy_of(config_, record_.incoming); }

    bool is_running() const;
    Result<void> stop() const;
    // With `as_is` false, as a standby without an upstream.
    Result<void> start(bool as_is) const;

    bool is_agent_held() const;
    // Returns when the agent only observes, or does not run.
    Result<void> hold_agent();
    Result<void> release_agent() { return hold_.release(); }

    // Of a stopped server.
    Result<void> swap() const;
    // Gives the agent the new membership, and deletes what it knew of the old data.
    Result<void> adopt_membership(const std::string& members);
    // Removes the restored copy, if it was not used.
    Result<void> discard() const;
    // Ends the worker's part.
    Result<void> end();

    bool is_asked_to_abandon() const;
    // Leaves the cluster to the agents, with a server that is a standby.
    Result<void> abandon();

  private:
    Result<void> swap_back() const;

    config::Config config_;
    RestoreRecord record_;
    operation::AgentHold hold_{config_.state_dir, node::HoldReason::upgrade};
};

// Continues the restore of this host's record. After an error, the agent starts it again.
Result<void> work_on_restore(const config::Config& config);
Result<void> coordinate_restore(RestoreHost& host);
Result<void> participate_in_restore(RestoreHost& host);

// The application_name by which a participant shows on the coordinator's server that its own server is stopped.
std::string stopped_session(const NodeName& node);

}  // namespace pgcm::backup
