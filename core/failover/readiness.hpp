#pragma once
// Alerts for a cluster that serves its clients now, but whose next failover would fail or lock them out.
#include "model/alert.hpp"
#include "model/view.hpp"

namespace pgcm::failover {

Alerts assess_readiness(const View& view, const Policy& policy);

// The membership is an intermediate version, and no command is at work on it.
bool is_change_interrupted(const Observation& primary, const Policy& policy);

// A node that does not answer here, but whose agent still renews its vote on a witness or in etcd: probably a primary
// to which only this host has lost its link.
std::optional<NodeName> cut_off_holder(const View& view, const Policy& policy);

// election_blocked: there is no primary, and none can be elected without a risk to acknowledged commits.
std::optional<Alert> assess_election(const View& view, const Policy& policy);

}  // namespace pgcm::failover
