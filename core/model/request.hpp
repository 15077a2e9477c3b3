#pragma once
// What a person asked of the whole cluster. Each is kept as a setting of pgcm's own role in the database: only that
// role or a superuser can write it, and it replicates by itself.

#include "model/lsn.hpp"
#include "model/node_name.hpp"
#include "model/time.hpp"

namespace pgcm {

// Agents observe, publish and renew the lease, but start, stop, promote and demote nothing.
struct Pause {
    std::string by;                 // "alice@db1"
    std::string why;                // may be empty
    WallTime since;                 // in whole milliseconds; tells one pause from another
    std::optional<WallTime> until;  // by the wall clock of whoever judges it
    bool operator==(const Pause&) const = default;
};

// A planned change of primary.
struct SwitchoverRequest {
    std::string id;  // random
    NodeName from;
    NodeName to;
    Timeline timeline;  // of `from` when it was asked: after any promotion the request means nothing
    std::string by;
    WallTime at, until;    // in whole milliseconds
    std::string declined;  // why it was not done; empty: not answered
    bool operator==(const SwitchoverRequest&) const = default;
};

// A standby is to be copied anew from the primary, or a server is to be restarted. Its agent takes the request back.
struct RebuildRequest {
    NodeName node;
    std::string by;
    WallTime at;            // in whole milliseconds
    bool restarts = false;  // no more than that
    bool operator==(const RebuildRequest&) const = default;
};

// Begins the detail of a step that has failed, and cannot be undone.
inline constexpr std::string_view repeated_step_prefix = "to be repeated: ";

// The planned operation that the agents carry out, or will. operation/record.hpp has all its steps.
struct PlannedSummary {
    std::string id;
    std::string title;  // "rolling restart"
    std::string by;
    std::optional<WallTime> not_before;
    std::string step;                       // the name of the step that runs; empty: none has begun
    std::string kind{};                     // the name of its operation::OperationKind
    std::optional<NodeName> coordinator{};  // of an upgrade or a restore
    std::string obstacle{};                 // why the step is being repeated
    bool can_go_back = true;                // a restore can be cancelled only until its agents are held
    bool operator==(const PlannedSummary&) const = default;
};

}  // namespace pgcm
