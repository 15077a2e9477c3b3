#include "backup/restore_rules.hpp"

#include <fmt/format.h>

namespace pgcm::backup {
namespace {

using Kind = operation::PlannedStepKind;
using operation::PlannedStep;

PlannedStep step_for(CoordinatorTask task, Kind kind, std::string what, const NodeName& node = {}) {
    return {kind, std::move(what), node, std::string{name_of(task)}};
}

// Empty after the last step.
std::optional<CoordinatorTask> current_task(const RestoreRecord& record) {
    auto operation = record.operation;
    const auto* step = operation.current_step();
    return step == nullptr ? std::nullopt : std::optional{task_of(*step)};
}

void go_back(RestoreRecord& record, CoordinatorTask failed, Error error) {
    using enum CoordinatorTask;
    auto& operation = record.operation;
    for (auto& step : operation.steps)
        if (step.state == StepState::planned) step.state = StepState::skipped;
    error.what += "; the cluster keeps its data";
    if (!operation.is_cancelled) operation.error = std::move(error);

    if (failed >= hold_agent) {
        operation.steps.push_back(step_for(start_old, Kind::start, "start the servers again", record.coordinator));
        operation.steps.push_back(step_for(release_old, Kind::release, "release the agents: failover is on again"));
    }
    operation.steps.push_back(step_for(discard, Kind::remove_copy, "remove what was restored", record.coordinator));
}

}  // namespace

std::vector<PlannedStep> restore_steps(const RestoreRecord& record) {
    using enum CoordinatorTask;
    const auto& primary = record.coordinator;
    const auto& name = primary.str();
    std::vector<PlannedStep> steps{
        step_for(
            restore, Kind::restore,
            record.plan ? "restore and recover a copy beside the data of " + name : "tell the standbys of the undo",
            primary),
        step_for(await_copies, Kind::standbys, "wait until the standbys have their copies"),
        step_for(await_holds, Kind::hold, "hold the agents of the standbys: no failover from here on"),
        step_for(hold_agent, Kind::hold, "hold the agent of " + name, primary),
        step_for(await_stops, Kind::stop, "stop the standbys: no commits from here on"),
        step_for(stop_server, Kind::stop, "stop " + name + ", and archive its last WAL", primary)};
    if (!record.plan)
        steps.push_back(step_for(promote, Kind::promote, "promote the kept copy to a new timeline", primary));

    steps.insert(steps.end(),
                 {step_for(swap, Kind::swap, "put the copy in the place of the data directory, and keep that", primary),
                  step_for(start_new, Kind::start, "start " + name, primary),
                  step_for(serve, Kind::serve, "wait until commits are possible", primary),
                  step_for(await_standbys, Kind::standbys, "wait until all standbys stream"),
                  step_for(release_new, Kind::release, "release the agents: failover is on again")});
    return steps;
}

CoordinatorTask task_of(const PlannedStep& step) {
    return from_name<CoordinatorTask>(step.argument).value_or(CoordinatorTask::restore);
}

StepEnd end_step(RestoreRecord& record, const Result<std::string>& outcome, WallTime now) {
    auto& operation = record.operation;
    auto& step = *operation.current_step();
    const auto task = task_of(step);
    if (!outcome && task > CoordinatorTask::stop_server) {
        step.detail = "to be repeated: " + outcome.error().what;
        return StepEnd::repeat;
    }

    step.end(outcome, now);
    if (!outcome) go_back(record, task, outcome.error());
    using enum operation::OperationState;
    if (operation.current_step() == nullptr)
        operation.state = operation.error ? failed : operation.is_cancelled ? cancelled : done;
    return StepEnd::next;
}

bool can_be_cancelled(const RestoreRecord& record) {
    const auto task = current_task(record);
    return task && *task <= CoordinatorTask::await_copies;
}

bool is_void_after_failover(CoordinatorTask task) {
    return task >= CoordinatorTask::start_new && task < CoordinatorTask::release_new;
}

bool is_being_released(const RestoreRecord& record) {
    const auto task = current_task(record);
    return task ? *task == CoordinatorTask::release_new : record.operation.state == operation::OperationState::done;
}

ParticipantTask next_task(const RestoreRecord& record, const Sighting& sighting, bool is_hidden) {
    using enum ParticipantTask;
    const auto phase = record.phase;
    // Rule 4. Only the coordinator's new server shows that it can no longer go back by itself.
    if (sighting.is_new_primary_up) {
        if (phase < Phase::swapping) return swap;
        if (phase == Phase::swapping) return follow;
        if (!sighting.is_new_agent_up) return keep_running;
        return release_new;
    }
    // Rule 6. This copy may have acknowledged commits, so only the operator lets the node go on without that server.
    if (phase >= Phase::swapping) return phase == Phase::following ? keep_running : wait;

    if (sighting.step) {
        if (*sighting.step >= CoordinatorTask::await_stops) return stop;
        if (*sighting.step >= CoordinatorTask::await_holds) return hold;
        return phase == Phase::restoring ? restore : wait;
    }
    // Rule 3. Either the coordinator misses the session, or this node misses the coordinator's agent.
    if (sighting.is_old_agent_up) return is_hidden ? release_old : hide;
    return sighting.is_going_back ? start_old : wait;
}

}  // namespace pgcm::backup
