#pragma once
// A switch of sites as a planned operation (PROTOCOL.md, "Sites"). Pure.
#include "model/view.hpp"
#include "operation/record.hpp"

namespace pgcm::operation {

// Those that are left; the last one verifies the result. Empty: the primary cannot move to that site.
std::vector<PlannedStep> site_switch_steps(const SiteGoal& goal, const NodeName& primary, const View& view,
                                           const Policy& policy);

// Replaces the remaining steps by those that fit the cluster as it is now. It gives up a goal that is out of reach.
void replan_site_switch(PlannedOperation& operation, const NodeName& primary, const View& view, const Policy& policy);

// The running step has failed, and is to be tried again.
bool is_retried(const PlannedStep& step);

}  // namespace pgcm::operation
