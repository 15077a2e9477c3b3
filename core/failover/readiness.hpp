#pragma once
// Alerts for a cluster that serves its clients now, but whose next failover would fail or lock them out.
#include "model/alert.hpp"
#include "model/view.hpp"

namespace pgcm::failover {

Alerts assess_readiness(const View& view, const Policy& policy);

// election_blocked: there is no primary, and none can be elected without a risk to acknowledged commits.
std::optional<Alert> assess_election(const View& view, const Policy& policy);

// Some problems are visible only on their host. This appends their codes to the status message of its agent, from
// which assess_readiness() raises them on every other host. Older agents ignore the addition.
std::string with_host_alerts(std::string message, const Alerts& alerts);
bool is_host_alert(AlertCode code);

}  // namespace pgcm::failover
