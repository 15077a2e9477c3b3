#pragma once
// The load balancers of a cluster, which pgcm knows by their health checks (PROTOCOL.md, "Routes"). Pure.
#include "model/view.hpp"

namespace pgcm {

// A host that keeps asking an agent whether its node is the primary.
struct HealthChecker {
    std::string address;
    std::chrono::seconds interval{};
    bool is_balancer = false;  // it has been seen to check a second node
    bool operator==(const HealthChecker&) const = default;
};
using HealthCheckers = std::vector<HealthChecker>;

// The agent's status message with its checkers, and the inverse.
std::string with_health_checkers(std::string message, const HealthCheckers& checkers);
HealthCheckers health_checkers_of(const NodeName& node, const View& view);

// Their addresses, by all agents: "10.0.0.50, 10.0.0.51".
std::string load_balancers_text(const View& view);

}  // namespace pgcm
