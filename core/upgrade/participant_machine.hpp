#pragma once
// The state machine of a standby's part in an upgrade or its rollback (PROTOCOL.md, "Major upgrades"). Pure: the
// worker, which holds the agent first, and the simulator carry out each task that advance() returns.
#include <deque>

#include "model/view.hpp"
#include "upgrade/record.hpp"

namespace pgcm::upgrade {

// Each can be repeated. After one has failed, the worker exits, and a new machine begins.
enum class ParticipantTask {
    probe,  // and show by a session on the coordinator's server that the agent is held
    clone,
    restore_old_copy,
    select_old_copy,
    select_new_copy,
    start,
    start_without_upstream,
    close_session,  // and probe
    release_agent,  // the worker exits after it
};

class ParticipantMachine {
  public:
    using Task = ParticipantTask;

    // The record outlives it.
    explicit ParticipantMachine(const UpgradeRecord& record) : record_(record) {}

    // `view` is that of the last probe.
    Task advance(const View& view, bool is_on_new_copy);

  private:
    enum class Phase { probe, follow, check, confirm };

    void plan_following(const View& view, bool is_on_new_copy);
    const Copy* served_copy(const Observation& coordinator) const;
    bool is_complete(bool is_on_new_copy) const;
    bool may_release_agent(const View& view, bool is_on_new_copy) const;

    const UpgradeRecord& record_;
    Phase phase_ = Phase::probe;
    std::deque<Task> queue_;
};

}  // namespace pgcm::upgrade
