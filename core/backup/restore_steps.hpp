#pragma once
// The steps of a restore and its undo, which the coordinator runs and the participants read.
#include "backup/record.hpp"

namespace pgcm::backup {

enum class CoordinatorTask {
    restore,       // has the participants begin; restores and promotes the own copy
    await_copies,  // of the participants
    await_holds,   // of the participants' agents
    hold_agent,    // and check those holds again
    await_stops,   // of the participants' servers
    stop_server,   // with a last commit
    promote,       // the kept copy, in an undo
    swap,
    start_new,
    serve,
    await_standbys,
    release_new,
    // On the way back.
    start_old,
    release_old,
    discard,
};

// The argument of a step is the name of its task.
std::vector<operation::PlannedStep> restore_steps(const RestoreRecord& record);
CoordinatorTask task_of(const operation::PlannedStep& step);

// What replaces the remaining steps after a failure.
std::vector<operation::PlannedStep> return_steps(const NodeName& primary, CoordinatorTask failed);

enum class Stage {
    preparing,  // the cluster runs as usual
    holding,
    stopping,
    replacing,  // from here on, a failed step is repeated
    serving,    // the restored data, while the agents are held
    releasing,
    returning,  // to the old data
};
Stage stage_of(CoordinatorTask task);

}  // namespace pgcm::backup
