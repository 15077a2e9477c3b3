#include "upgrade/coordinator_machine.hpp"

#include <fmt/format.h>

#include "upgrade/steps.hpp"

namespace pgcm::upgrade {

CoordinatorMachine::CoordinatorMachine(UpgradeRecord& record) : record_(record) {
    if (is_holding()) plan({Call{Task::hold_agent, OnError::retry_later}});
}

CoordinatorTask CoordinatorMachine::advance(const Detail& outcome, const Situation& situation) {
    if (running_ && !outcome) handle_failure(outcome.error(), situation);
    if (running_ && outcome && !outcome->empty()) detail_ = *outcome;

    for (;;) {
        if (queue_.empty()) plan_next_step(situation);
        const auto entry = queue_.front();
        queue_.pop_front();

        if (const auto* call = std::get_if<Call>(&entry)) return running_.emplace(*call).task;
        apply(std::get<Transition>(entry), situation.now);
    }
}

bool CoordinatorMachine::asks_for_rollback(const std::optional<LocalRequest>& request) const {
    return request == LocalRequest::rollback && goes_forward() && !record_.is_released;
}

bool CoordinatorMachine::is_interrupted_by(const std::optional<LocalRequest>& request) const {
    return request && (request != LocalRequest::rollback || asks_for_rollback(request));
}

void CoordinatorMachine::plan_next_step(const Situation& situation) {
    using enum operation::OperationState;
    if (situation.request && situation.request != LocalRequest::rollback) return plan({Call{Task::abandon}});
    if (asks_for_rollback(situation.request)) go_back(std::nullopt);

    auto& operation = record_.operation;
    auto* next = operation.current_step();
    if (next == nullptr) {
        operation.state = operation.error ? failed : operation.is_cancelled ? cancelled : done;
        return plan({Call{Task::end}});
    }

    step_ = static_cast<std::size_t>(next - operation.steps.data());
    is_repeated_ = next->state == StepState::running;
    detail_.clear();
    next->begin(situation.now);

    // The standbys leave the upgrade unless they see these steps.
    using enum operation::PlannedStepKind;
    const bool must_be_seen = (next->kind == hold || next->kind == stop) && !record_.is_committed;
    plan({Call{Task::save, OnError::retry_later},
          Call{Task::publish, must_be_seen ? OnError::fail_step : OnError::ignore}});
    plan_work(situation);
    plan({Transition::end_step});
}

void CoordinatorMachine::plan_work(const Situation& situation) {
    using Kind = operation::PlannedStepKind;
    switch (step().kind) {
        case Kind::prepare: return plan({Call{Task::prepare}});
        case Kind::hold: return plan({Call{Task::hold_standbys}});
        case Kind::stop: return plan_stop();
        case Kind::pg_upgrade: return plan({Call{Task::pg_upgrade}});
        case Kind::start: return plan_start();
        case Kind::serve: return plan({Call{Task::serve}});
        case Kind::standbys: return plan({Call{Task::await_standbys}});
        case Kind::release: return plan_release(situation);
        case Kind::analyze: return plan({Call{Task::analyze}});
        case Kind::remove_copy: return plan({Call{Task::remove_copy}});
        default:
            error_ = fail(fmt::format("the step {} does not belong to an upgrade", name_of(step().kind))).value();
            return plan({Call{Task::retry_later}});
    }
}

// Rule 2. Only once the local agent is gone is it certain that no standby has seen it and left.
void CoordinatorMachine::plan_stop() {
    if (!record_.is_committed)
        plan({Call{Task::note_term}, Call{Task::await_holds}, Call{Task::pause_poolers}, Call{Task::hold_agent},
              Call{Task::await_agent_exit}, Call{Task::confirm_holds}, Call{Task::choose_term}, Transition::commit,
              Call{Task::save}});
    plan({Call{Task::stop_server}});
}

// Rule 5. From its first connection on, the new copy may have commits that a return to the old one would lose.
void CoordinatorMachine::plan_start() {
    plan({Call{Task::select_copy}});
    if (goes_forward() && !record_.has_new_data)
        plan({Transition::accept_new_data, Call{Task::save}, Call{Task::start_new_copy}});
    plan({Call{Task::make_primary}});
}

void CoordinatorMachine::plan_release(const Situation& situation) {
    if (!record_.is_committed) plan({Call{Task::resume_poolers}});
    if (situation.is_agent_held && !record_.is_released) {
        plan({Call{Task::hold_agent}});
        if (record_.is_committed) plan({Call{Task::keep_serving}});
        // Without a first lease, the agent gets one as after any start.
        plan({Call{Task::write_first_lease, OnError::ignore}, Transition::release, Call{Task::save}});
    }
    plan({Call{Task::release_agent}});
}

void CoordinatorMachine::apply(Transition transition, WallTime now) {
    switch (transition) {
        case Transition::commit:
            record_.is_committed = true;
            record_.outage_began = now;
            if (goes_forward()) record_.stopped_at = now;
            return;
        case Transition::accept_new_data:
            record_.has_new_data = true;
            record_.is_old_copy_spent = record_.method_of(record_.coordinator) == FileTransfer::link;
            return;
        case Transition::release: record_.is_released = true; return;
        case Transition::end_step: return end_step(detail_, now);
    }
}

void CoordinatorMachine::handle_failure(const Error& error, const Situation& situation) {
    if (running_->on_error == OnError::ignore) return;

    queue_.clear();
    error_ = error;
    // The next machine reads the record again, and so forgets a transition that is not on disk.
    if (running_->on_error == OnError::retry_later) return plan({Call{Task::retry_later}});
    if (is_interrupted_by(situation.request)) return;

    // Clients may have committed on the server that runs now, so only the operator may give it up.
    const bool is_past_return = is_holding() && (!goes_forward() || record_.has_new_data);
    if (!is_past_return) return end_step(fail(error), situation.now);

    record_.operation.steps.at(step_).detail = "to be repeated: " + error.what;
    plan({Call{Task::save, OnError::ignore}, Call{Task::publish, OnError::ignore}, Call{Task::retry_later}});
}

void CoordinatorMachine::end_step(const Detail& outcome, WallTime now) {
    record_.operation.steps.at(step_).end(outcome, now);
    if (!outcome) go_back(outcome.error());
    plan({Call{Task::record_history, OnError::ignore}, Call{Task::save, OnError::retry_later}});
}

// Without an error, the operator has asked for it.
void CoordinatorMachine::go_back(std::optional<Error> error) {
    auto& operation = record_.operation;
    for (auto& step : operation.steps)
        if (step.state == StepState::planned || step.state == StepState::running) step.state = StepState::skipped;
    operation.is_cancelled = !error;
    if (!operation.error) operation.error = std::move(error);

    const bool has_nothing_to_undo = record_.is_released || operation.kind == OperationKind::finish_upgrade;
    if (has_nothing_to_undo || std::exchange(record_.goes_back, true)) return;

    const bool stays_on_new_copy = operation.kind == OperationKind::rollback && !record_.is_committed;
    if (operation.error)
        operation.error->what += fmt::format("; the cluster still runs PostgreSQL {}",
                                             (stays_on_new_copy ? record_.new_copy : record_.old_copy).version);
    std::ranges::copy(return_steps(record_.coordinator, record_.old_copy.version, record_.is_committed),
                      std::back_inserter(operation.steps));
}

}  // namespace pgcm::upgrade
