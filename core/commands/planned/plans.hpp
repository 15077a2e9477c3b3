#pragma once
// Plans the steps of each operation. These functions probe the cluster and change nothing. Error: refused, with the
// rule that speaks against the operation.
#include "operation/store.hpp"

namespace pgcm::commands {

// `only_pending`: of the servers with a changed setting or a replaced binary. It may have no steps then.
Result<operation::PlannedOperation> plan_rolling_restart(operation::BlockingCluster& cluster, bool only_pending);
Result<operation::PlannedOperation> plan_scheduled_switchover(operation::BlockingCluster& cluster,
                                                              const std::optional<NodeName>& to, WallTime at);
// By the cluster's last view. `accepts_losses`: although members other than the new primary are down or have defects.
Result<void> check_site_switch(operation::BlockingCluster& cluster, const operation::SiteGoal& goal,
                               bool accepts_losses);
Result<operation::PlannedOperation> plan_site_switch(operation::BlockingCluster& cluster,
                                                     const operation::SiteGoal& goal, bool accepts_losses);
Result<operation::PlannedOperation> plan_maintenance(operation::BlockingCluster& cluster, const NodeName& node,
                                                     const std::string& why);

}  // namespace pgcm::commands
