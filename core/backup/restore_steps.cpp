#include "backup/restore_steps.hpp"

namespace pgcm::backup {
namespace {

using Kind = operation::PlannedStepKind;
using operation::PlannedStep;

PlannedStep step_for(CoordinatorTask task, Kind kind, std::string what, const NodeName& node = {}) {
    return {kind, std::move(what), node, std::string{name_of(task)}};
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

    steps.insert(
        steps.end(),
        {step_for(swap, Kind::swap, "replace the data directory with the restored copy, and keep the old one", primary),
         step_for(start_new, Kind::start, "start " + name, primary),
         step_for(serve, Kind::serve, "wait until commits are possible", primary),
         step_for(await_standbys, Kind::standbys, "wait until all standbys stream"),
         step_for(release_new, Kind::release, "release the agents: failover is on again")});
    return steps;
}

CoordinatorTask task_of(const PlannedStep& step) {
    return from_name<CoordinatorTask>(step.argument).value_or(CoordinatorTask::restore);
}

std::vector<PlannedStep> return_steps(const NodeName& primary, CoordinatorTask failed) {
    using enum CoordinatorTask;
    const auto removal = step_for(discard, Kind::remove_copy, "remove what was restored", primary);
    if (failed != hold_agent && stage_of(failed) != Stage::stopping) return {removal};
    return {step_for(start_old, Kind::start, "start the servers again", primary),
            step_for(release_old, Kind::release, "release the agents: failover is on again"), removal};
}

Stage stage_of(CoordinatorTask task) {
    using enum CoordinatorTask;
    switch (task) {
        case restore:
        case await_copies: return Stage::preparing;
        case await_holds:
        case hold_agent: return Stage::holding;
        case await_stops:
        case stop_server: return Stage::stopping;
        case promote:
        case swap: return Stage::replacing;
        case start_new:
        case serve:
        case await_standbys: return Stage::serving;
        case release_new: return Stage::releasing;
        case start_old:
        case release_old:
        case discard: break;
    }
    return Stage::returning;
}

}  // namespace pgcm::backup
