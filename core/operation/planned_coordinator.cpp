#include "operation/planned_coordinator.hpp"

#include "output/units.hpp"

namespace pgcm::operation {
namespace {

// A switchover that was planned for the night must not happen in the morning.
constexpr milliseconds longest_delay = std::chrono::minutes{15};

std::ptrdiff_t completed_steps(const PlannedOperation& operation) {
    return std::ranges::count(operation.steps, StepState::done, &PlannedStep::state);
}

bool has_running_step(const PlannedOperation& operation) {
    return std::ranges::count(operation.steps, StepState::running, &PlannedStep::state) > 0;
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

    current_ = *found;
    step_index_ = completed_steps(current_);
    decide_on_next_step();
    return Next::go_on;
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
        current_.fail_with(error.value());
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
        const bool is_cancelled = stored->is_cancelled;
        if (is_cancelled && has_running_step(current_) && !has_running_step(*stored))
            return fail(ErrorCode::interrupted, current_.title + " has just been cancelled");
        stored = current_;
        stored->is_cancelled = is_cancelled;
        return {};
    };
    return find_primary().and_then([&](const NodeName& primary) { return cluster_.change_operation(primary, store); });
}

}  // namespace pgcm::operation
