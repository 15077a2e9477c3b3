#include "operation/planned_coordinator.hpp"

#include "operation/site_steps.hpp"
#include "output/units.hpp"

namespace pgcm::operation {
namespace {

// A switchover that was planned for the night must not happen in the morning.
constexpr milliseconds longest_delay = std::chrono::minutes{15};
// An operation blocks other commands, such as those that replace a lost node.
constexpr milliseconds longest_retry = std::chrono::minutes{5};

std::ptrdiff_t completed_steps(const PlannedOperation& operation) {
    return std::ranges::count_if(operation.steps, [](const PlannedStep& step) {
        return step.state == StepState::done || step.state == StepState::failed;
    });
}

bool has_running_step(const PlannedOperation& operation) {
    return std::ranges::contains(operation.steps, StepState::running, &PlannedStep::state);
}

}  // namespace

Result<NodeName> PlannedCoordinator::find_primary() {
    cluster_.wait_until(config().command_timeout, [this](const View&) { return cluster_.primary().has_value(); });
    return cluster_.primary();
}

Result<Coordinator::Next> PlannedCoordinator::heed_requests() {
    if (step_index_) return Next::exit;
    const auto stored = find_primary().and_then([this](const NodeName& primary) {
        return take_locks(primary).and_then(
            [&](bool is_alone) { return is_alone ? cluster_.read_operation(primary) : StoredOperation{}; });
    });
    if (!stored) return fail(stored.error());
    const auto& found = *stored;
    if (!found || !found->is_active() || now() < found->not_before) return Next::exit;
    if (found->has_coordinator() && has_other_worker()) return Next::exit;

    // After the switchover this host is in the other site, and the new primary's agent goes on.
    if (found->goal && cluster_.primary().value() != config().local) return Next::exit;

    current_ = *found;
    step_index_ = completed_steps(current_);
    if (current_.goal) steer_site_switch();
    decide_on_next_step();
    return Next::go_on;
}

// A cancellation must not leave the votes spread over two sites. Only a second one ends a way back that is blocked.
void PlannedCoordinator::steer_site_switch() {
    auto& goal = *current_.goal;
    has_heeded_cancellation_ = std::exchange(current_.is_cancelled, false);
    if (has_heeded_cancellation_ && goal.is_given_up && std::ranges::any_of(current_.steps, is_retried))
        return abandon_site_switch("it was cancelled twice");
    goal.is_given_up = goal.is_given_up || has_heeded_cancellation_;
    replan_site_switch(current_, cluster_.primary().value(), cluster_.view(), config().policy);
}

void PlannedCoordinator::abandon_site_switch(const std::string& cause) {
    current_.skip_remaining_steps();
    current_.fail_with({ErrorCode::failed, current_.title + " has ended with votes in both sites: " + cause,
                        "when `pgcm status` shows the members up, run: pgcm switchover --site NAME"});
}

// The primary stays where it is, and only the votes are left to move.
bool PlannedCoordinator::is_settling(const PlannedStep& step) const {
    return current_.goal->is_given_up || is_primary_in_goal_site() || step.kind == PlannedStepKind::verify_site;
}

bool PlannedCoordinator::is_primary_in_goal_site() const {
    const auto primary = cluster_.primary();
    return primary && config().find(*primary)->site == current_.goal->site;
}

Coordinator::OnFailure PlannedCoordinator::on_failure(const PlannedStep& step) const {
    const bool is_repeated = current_.goal && is_settling(step) && now() < *step.began + longest_retry;
    return is_repeated ? OnFailure::repeat : OnFailure::go_back;
}

void PlannedCoordinator::go_back(const PlannedStep& failed, Error error) {
    if (!current_.goal) return current_.fail_with(std::move(error));
    if (is_settling(failed)) return abandon_site_switch(error.what);
    current_.goal->is_given_up = true;
    current_.error = std::move(error);
}

// Where the primary is in the end decides, whatever has failed on the way.
void PlannedCoordinator::judge_site_switch() {
    if (is_primary_in_goal_site())
        current_.error.reset();
    else if (current_.error)
        current_.error->what += "; the switch was undone";
    else
        current_.is_cancelled = true;
}

void PlannedCoordinator::decide_on_next_step() {
    // Its coordinator is not on the primary's host, so another node has taken over.
    if (current_.has_coordinator())
        return current_.fail_with({ErrorCode::failed, current_.title + " was abandoned", "pgcm status; pgcm history"});

    // A running step is completed in spite of a cancellation, and if it is the last, so is the operation.
    const bool is_cancelled = std::exchange(current_.is_cancelled, false);
    auto* step = current_.current_step();
    if (step == nullptr || step->state == StepState::running) return;

    if (is_cancelled) {
        current_.state = OperationState::cancelled;
    } else if (!current_.has_begun() && now() > current_.not_before.value_or(now()) + longest_delay) {
        const auto error = fail("no agent could begin it within " + output::duration(longest_delay));
        step->end(error, now());
        current_.fail_with(error.error());
        cluster_.record_in_history(current_, *step);
    } else {
        step->before = state_before(*step);
    }
}

// After a switchover, the agent of the new primary may have started a worker of its own.
Result<void> PlannedCoordinator::save() {
    const auto store = [this](StoredOperation& stored) -> Result<void> {
        const bool is_at_our_step =
            stored && stored->id == current_.id && stored->is_active() && completed_steps(*stored) == step_index_;
        if (!is_at_our_step) return fail(ErrorCode::busy, current_.title + " has gone on without this worker");
        const bool is_cancelled = stored->is_cancelled && !has_heeded_cancellation_;
        if (is_cancelled && has_running_step(current_) && !has_running_step(*stored))
            return fail(ErrorCode::interrupted, current_.title + " has just been cancelled");
        stored = current_;
        stored->is_cancelled = is_cancelled;
        return {};
    };
    auto saved =
        find_primary().and_then([&](const NodeName& primary) { return cluster_.change_operation(primary, store); });
    has_heeded_cancellation_ = false;  // if the first save fails, this worker ends
    return saved;
}

}  // namespace pgcm::operation
