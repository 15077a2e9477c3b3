#pragma once
// Reads and writes the planned operation on the primary. The cluster has one at a time; the last one stays readable.
#include "operation/blocking_cluster.hpp"
#include "operation/record.hpp"

namespace pgcm::operation {

using StoredOperation = std::optional<PlannedOperation>;

Result<StoredOperation> read_operation(BlockingCluster& cluster, const NodeName& primary);
// Stores what `change` makes of the stored operation, unless it fails. No other change comes in between.
Result<StoredOperation> change_operation(BlockingCluster& cluster, const NodeName& primary,
                                         const std::function<Result<void>(StoredOperation&)>& change);
// Error: busy, while another operation is active.
Result<void> submit_operation(BlockingCluster& cluster, const NodeName& primary, const PlannedOperation& operation);

// By the last probe. Error: the agents would not carry out a new operation now.
Result<void> check_agents_can_operate(BlockingCluster& cluster);
// Error: an agent or the privileges of pgcm's role are of a release without planned operations.
Result<void> check_operations_supported(BlockingCluster& cluster);

// Writes the step's state into the history of this host.
void record_in_history(const config::Config& config, const PlannedOperation& operation, const PlannedStep& step);

}  // namespace pgcm::operation
