#pragma once
// The operator's side of a planned operation: submits it, reports its progress, and cancels it.
#include "operation/steps.hpp"
#include "operation/store.hpp"

namespace pgcm::commands {

struct FollowOptions {
    operation::Progress progress{};  // may be empty
    milliseconds patience{0};        // for one step; 0: ten times timing.command_timeout
    bool cancels_on_signal = false;  // otherwise a signal ends this process, and the operation continues
};

// Returns when the operation has ended in any way. Error: timeout, or it has disappeared.
Result<operation::PlannedOperation> follow_operation(operation::BlockingCluster& cluster, const std::string& id,
                                                     const FollowOptions& options);
// The error of an operation that has failed or was cancelled.
Result<operation::PlannedOperation> outcome_of(operation::PlannedOperation operation);

// Submits it and waits for its end, unless it is scheduled for later.
Result<operation::PlannedOperation> run_operation(operation::BlockingCluster& cluster,
                                                  const operation::PlannedOperation& operation,
                                                  const FollowOptions& options);

// Ends the active operation after its running step. Error: refused, if there is none or it cannot be cancelled.
Result<operation::PlannedOperation> cancel_operation(operation::BlockingCluster& cluster, bool dry_run,
                                                     std::optional<operation::OperationKind> only_kind = {});

}  // namespace pgcm::commands
