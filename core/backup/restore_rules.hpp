#pragma once
// The state machines of a restore and its undo (PROTOCOL.md, "Restores"). Pure: the workers and the simulator carry out
// what they return. Each task can be repeated, and after a kill they continue from the record as it was saved last.
#include "backup/record.hpp"

namespace pgcm::backup {

// --- the coordinator, on the primary's host. Its progress is in the steps of the operation.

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

enum class StepEnd { next, repeat };
// Ends the running step. A failure leads back to the old data until the data directory is about to change; from then on
// the step is repeated.
StepEnd end_step(RestoreRecord& record, const Result<std::string>& outcome, WallTime now);
// Before the step begins. Until the agents are held, `pgcm operation --cancel` is heeded.
bool can_be_cancelled(const RestoreRecord& record);
// Rule 7. Whether the task is skipped once another node is the primary of the restored data.
bool is_void_after_failover(CoordinatorTask task);
// From then on the agents may have the new membership, so `--abandon` is ignored.
bool is_being_released(const RestoreRecord& record);

// --- a participant, on each other host

// What a participant sees with one probe.
struct Sighting {
    bool is_new_primary_up = false;  // a primary has the restore's term
    bool is_new_agent_up = false;    // and its agent acts
    // The coordinator's step, if it is a primary with the old data and its operation goes forward.
    std::optional<CoordinatorTask> step{};
    bool is_going_back = false;    // it is such a primary, and has given the restore up
    bool is_old_agent_up = false;  // an agent acts on the coordinator or on a primary, with the old data
};

enum class ParticipantTask {
    wait,
    restore,
    hold,  // the agent, and show that to the coordinator
    stop,  // the same with the server
    swap,  // after both
    follow,
    keep_running,
    start_old,
    hide,         // stop showing anything to the coordinator
    release_new,  // the worker ends after these two
    release_old,
};

// `is_hidden`: no session has shown a hold since before the probe.
ParticipantTask next_task(const RestoreRecord& record, const Sighting& sighting, bool is_hidden);

}  // namespace pgcm::backup
