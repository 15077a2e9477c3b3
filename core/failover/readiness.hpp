#pragma once
// Alerts for a cluster that serves its clients now, but whose next failover would fail or lock them out.
#include "model/alert.hpp"
#include "model/view.hpp"

namespace pgcm::failover {

Alerts assess_readiness(const View& view, const Policy& policy);

// election_blocked: there is no primary, and none can be elected without a risk to acknowledged commits.
std::optional<Alert> assess_election(const View& view, const Policy& policy);

}  // namespace pgcm::failover
