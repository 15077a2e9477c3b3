#pragma once
// Hands an operation to the agents.
#include "operation/blocking_cluster.hpp"

namespace pgcm::operation {

// Error: busy, while another operation is active.
Result<void> submit_operation(BlockingCluster& cluster, const NodeName& primary, const PlannedOperation& operation);

// By the last probe. Error: the agents would not carry out a new operation now.
Result<void> check_agents_can_operate(BlockingCluster& cluster);
// Error: an agent or the privileges of pgcm's role are of a release without planned operations.
Result<void> check_operations_supported(BlockingCluster& cluster);

}  // namespace pgcm::operation
