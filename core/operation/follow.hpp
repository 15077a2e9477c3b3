#pragma once
// The operator's side of a planned operation: submits it, reports its progress, and cancels it.
#include "operation/store.hpp"
#include "server/steps.hpp"

namespace pgcm::operation {

struct FollowOptions {
    server::StepProgress progress{};  // may be empty
    milliseconds patience{0};         // for one step; 0: ten times timing.command_timeout
    bool cancels_on_signal = false;   // otherwise a signal ends this process, and the operation continues
};

// Returns when the operation has ended in any way. Error: timeout, or it has disappeared.
Result<PlannedOperation> follow_operation(BlockingCluster& cluster, const std::string& id,
                                          const FollowOptions& options);
// The error of an operation that has failed or was cancelled.
Result<PlannedOperation> outcome_of(PlannedOperation operation);

// Submits it and waits for its end, unless it is scheduled for later.
Result<PlannedOperation> run_operation(BlockingCluster& cluster, const PlannedOperation& operation,
                                       const FollowOptions& options);

// Ends the active operation after its running step. Error: refused, if there is none or it cannot be cancelled.
Result<PlannedOperation> cancel_operation(Cluster& cluster, bool dry_run, std::optional<OperationKind> only_kind = {});

}  // namespace pgcm::operation
