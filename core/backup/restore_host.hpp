#pragma once
// The copies of this host during a restore. Each function blocks and can be repeated.
#include "backup/record.hpp"
#include "backup/side_copy.hpp"
#include "operation/worker_host.hpp"

namespace pgcm::backup {

// The side copy that a restore makes.
inline const std::string restored_copy_name = "restored";

// Oldest first.
Result<std::vector<std::string>> kept_copies(const config::Config& config);
// The names of those that this host has ever begun to remove. A node that was down then still has them.
Result<std::vector<std::string>> finished_copies(const config::Config& config);
// Returns what it has removed, in words.
Result<std::string> remove_kept_copies(const config::Config& config);
SideCopy side_copy_of(const config::Config& config, const std::string& name);

class RestoreHost final : public operation::WorkerHost {
  public:
    // The record outlives it.
    RestoreHost(config::Config config, RestoreRecord& record)
        : WorkerHost(std::move(config), record), record_(record) {}

    RestoreRecord& record() { return record_; }
    Result<void> save() const override { return store_restore_record(config_.state_dir, record_); }
    Result<void> abandon() override;

    SideCopy incoming() const { return side_copy_of(config_, record_.incoming); }
    SideCopy outgoing() const { return side_copy_of(config_, record_.outgoing); }
    // In an undo, a node that has joined since the restore has none.
    bool has_copy() const { return incoming().exists() || outgoing().exists(); }

    // Of a stopped server.
    Result<void> swap() const;
    // Gives the agent the new membership, and deletes what it knew of the old data.
    Result<void> adopt_membership();
    // Removes the restored copy, if it was not used.
    Result<void> discard() const;

  private:
    Result<void> close_record() override;
    Result<void> swap_back() const;

    RestoreRecord& record_;
};

// Continues the restore of this host's record. After an error, the agent starts it again.
Result<void> work_on_restore(const config::Config& config);
Result<void> coordinate_restore(RestoreHost& host);
Result<void> participate_in_restore(RestoreHost& host);

}  // namespace pgcm::backup
