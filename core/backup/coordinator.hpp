#pragma once
// The primary's part in a restore or its undo (PROTOCOL.md, "Restores"): which tasks each step has, and from when on
// there is no way back.
#include "backup/restore_steps.hpp"
#include "operation/hold.hpp"

namespace pgcm::backup {

using operation::Detail;

inline bool has_restored_data(const Observation& node, const RestoreRecord& record) {
    return node.mark && node.mark->term >= record.term;
}

class RestoreCoordinator : public operation::HoldCoordinator {
  protected:
    RestoreCoordinator(operation::Host& host, RestoreRecord& record)
        : HoldCoordinator(host, record, record.participants), record_(record) {}

    // The tasks, as in CoordinatorTask. Each can be repeated.
    virtual Detail restore() = 0;
    virtual Result<void> await_copies() = 0;
    // A later restore to a time before now needs a commit after that time.
    virtual Result<void> archive_last_commit() = 0;
    virtual Detail promote_kept_copy() = 0;
    virtual Detail swap() = 0;
    virtual Result<void> adopt_membership() = 0;
    virtual Result<void> discard() = 0;

    // For the long tasks while the cluster runs as usual. Error: a request or a failover ends the restore.
    Result<void> check_goes_on();

    RestoreRecord& record_;

  private:
    Detail execute(const operation::PlannedStep& step) override;
    OnFailure on_failure(const operation::PlannedStep& step) const override;
    void go_back(const operation::PlannedStep& failed, Error error) override;
    bool may_abandon() const override;
    bool is_still_primary() const override;

    bool has_successor() const;
    Result<void> hold_agent();
    Result<void> await_stops();
    Result<void> stop_server();
    bool wait_while_running(milliseconds timeout, const std::function<bool()>& condition);
    std::string not_streaming() const;
    Detail serve();
    Detail await_standbys();
    Result<void> release_new();
    Detail start_old();
};

}  // namespace pgcm::backup
