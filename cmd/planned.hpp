#pragma once
// What the commands with a planned operation share.
#include "operation/follow.hpp"
#include "options.hpp"

namespace pgcm::cmd {

Result<int> tell_operation(const Result<operation::PlannedOperation>& operation, bool dry_run, const Options& options);

// The plan says what may be lost, so it is shown with --yes too: as text, or as a step among those in JSON.
Result<void> agree_to_plan(const std::string& plan, const ChangeOptions& flags, const Options& options);

// Shows the plan and asks, submits the operation, and reports its progress until it ends.
Result<int> run_planned(operation::BlockingCluster& cluster, const Result<operation::PlannedOperation>& planned,
                        const ChangeOptions& flags, const Options& options);
Result<int> cancel_planned(const ChangeOptions& flags, const Options& options,
                           std::optional<operation::OperationKind> only_kind = {});

}  // namespace pgcm::cmd
