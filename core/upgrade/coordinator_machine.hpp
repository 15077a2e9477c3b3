#pragma once
// The state machine of the primary's part in an upgrade, its rollback or its end (PROTOCOL.md, "Major upgrades"). Pure:
// the worker and the simulator carry out each task that advance() returns. After a kill, a new machine continues from
// the record as it was saved last.
#include <deque>
#include <variant>

#include "upgrade/record.hpp"

namespace pgcm::upgrade {

// Each can be repeated.
enum class CoordinatorTask {
    save,            // the record, on disk
    publish,         // its operation, in the catalog; the server may be down
    record_history,  // of step()

    prepare,
    hold_standbys,
    note_term,  // the votes show it only while the agent runs
    await_holds,
    pause_poolers,
    hold_agent,
    await_agent_exit,
    confirm_holds,  // by one new probe
    choose_term,
    stop_server,
    pg_upgrade,
    select_copy,     // target()
    start_new_copy,  // for the first time
    make_primary,    // of target()
    serve,
    await_standbys,
    resume_poolers,
    keep_serving,
    write_first_lease,
    release_agent,
    analyze,
    remove_copy,  // on the node of step()

    // The worker exits after these.
    end,
    abandon,
    retry_later,  // because of error()
};

class CoordinatorMachine {
  public:
    using Task = CoordinatorTask;
    using Detail = Result<std::string>;

    // What the host shows when a task has ended.
    struct Situation {
        std::optional<LocalRequest> request;
        bool is_agent_held = false;
        WallTime now;
    };

    // The record outlives it. The machine changes it, and asks for it to be saved.
    explicit CoordinatorMachine(UpgradeRecord& record);

    // `outcome` is that of the previous task; the first call ignores it.
    Task advance(const Detail& outcome, const Situation& situation);

    const operation::PlannedStep& step() const { return record_.operation.steps.at(step_); }
    const Error& error() const { return *error_; }
    bool is_repeated() const { return is_repeated_; }  // the step was interrupted before
    // All agents are held, so only the coordinator runs a primary.
    bool is_holding() const { return record_.is_committed && !record_.is_released; }
    bool goes_forward() const { return record_.operation.kind == OperationKind::upgrade && !record_.goes_back; }
    const Copy& target() const { return goes_forward() ? record_.new_copy : record_.old_copy; }
    // Whether a task that waits should fail, so that the request is heeded.
    bool is_interrupted_by(const std::optional<LocalRequest>& request) const;

  private:
    enum class OnError { fail_step, ignore, retry_later };
    struct Call {
        Task task{};
        OnError on_error = OnError::fail_step;
    };
    enum class Transition { commit, accept_new_data, release, end_step };
    using Entry = std::variant<Call, Transition>;

    void plan_next_step(const Situation& situation);
    void plan_work(const Situation& situation);
    void plan_stop();
    void plan_start();
    void plan_release(const Situation& situation);
    void plan(std::initializer_list<Entry> entries) { queue_.insert(queue_.end(), entries); }

    void apply(Transition transition, WallTime now);
    void handle_failure(const Error& error, const Situation& situation);
    void end_step(const Detail& outcome, WallTime now);
    void go_back(std::optional<Error> error);
    bool asks_for_rollback(const std::optional<LocalRequest>& request) const;

    UpgradeRecord& record_;
    std::deque<Entry> queue_;
    std::optional<Call> running_;
    std::size_t step_ = 0;
    bool is_repeated_ = false;
    std::string detail_;  // of the step
    std::optional<Error> error_;
};

}  // namespace pgcm::upgrade
