#pragma once
// The two copies of this host during an upgrade. Each function blocks and can be repeated.
#include "operation/worker_host.hpp"
#include "os/removal.hpp"
#include "upgrade/record.hpp"

namespace pgcm::upgrade {

class UpgradeHost final : public operation::WorkerHost {
  public:
    // The record outlives it.
    UpgradeHost(config::Config config, UpgradeRecord& record)
        : WorkerHost(std::move(config), record), record_(record) {}

    UpgradeRecord& record() { return record_; }
    Result<void> save() const override { return store_record(config_.state_dir, record_); }
    Result<void> abandon() override;

    // The copy that the agent would run, and the other one.
    const Copy& current() const;
    const Copy& unused() const;
    Result<void> start(bool as_is) override;
    Result<void> stop() override;
    // An immediate shutdown of either copy.
    Result<void> kill(const Copy& copy) const;

    // Before the first start of a new copy that is linked. From then on the old one must not start.
    Result<void> spend_old_copy();
    // Undoes that, and has_new_data, for a new copy that has provably never run.
    Result<void> reclaim_old_copy();
    // Undoes what pg_upgrade --link does to keep the old copy from starting, unless that is spent.
    Result<void> enable_old_copy() const;
    // Replaces a spent copy by a clone of that node's, which runs the old version, and starts it as a standby.
    Result<void> restore_old_copy(const NodeName& source, bool is_standby);
    // The same from source_of_old_data(). Error: also, there is none within a few seconds.
    Result<void> restore_from_any_source();
    // There is no space for that clone beside the new copy.
    bool must_delete_new_copy() const;
    // Stops the other copy. The agent's state belongs to that copy, and is deleted.
    Result<void> select(const Copy& copy);
    // Keeps what a server uses, and mounted file systems. Error: refused, for current().
    Result<void> remove(const Copy& copy) const;
    // Returns what it has done, in words.
    Result<std::string> remove_unused_copy() const;

  private:
    // It stays only if there are two copies with data.
    Result<void> close_record() override;
    // Returns what it had to keep.
    Result<Paths> remove_files_of(const Copy& copy) const;
    bool has_unarchived_wal(const Copy& copy) const;
    Result<void> empty_old_copy() const;
    bool has_one_copy() const { return record_.old_copy.paths.data_dir == record_.new_copy.paths.data_dir; }

    UpgradeRecord& record_;
};

}  // namespace pgcm::upgrade
