#include "agent/route_check.hpp"

#include <algorithm>

#include "agent/virtual_ip/claim.hpp"

namespace pgcm::agent {

void RouteCheck::observe(const View& view) {
    problem_.reset();
    for (const auto& node : view.nodes) {
        if (accepts_as(Role::primary, node))
            primary_address_ = virtual_ip_of(node.node, view).value_or(primary_address_);
        if (node.node == view.local) continue;

        const auto theirs = health_checkers_of(node.node, view);
        for (const auto& checker : theirs) checks_.mark_as_balancer(checker.address);
        if (!problem_) problem_ = missing_balancer(theirs, view.at);
    }
    if (!primary_address_.empty() && primary_address_ != config_.network.virtual_ip)
        problem_ = "its network.virtual_ip is not " + primary_address_;

    // On each host these are another program.
    checkers_ = checks_.steady(view.at);
    std::erase_if(checkers_,
                  [](const auto& checker) { return checker.address == "127.0.0.1" || checker.address == "::1"; });
}

// Compares their number, because one with several networks checks each node from another address.
std::optional<std::string> RouteCheck::missing_balancer(HealthCheckers of_other_node, BootTime now) const {
    std::erase_if(of_other_node, [](const HealthChecker& checker) { return !checker.is_balancer; });
    if (of_other_node.empty()) return std::nullopt;

    // One that has stopped must have left the other node's report before it is missed here.
    const auto interval = std::ranges::max_element(of_other_node, {}, &HealthChecker::interval)->interval;
    const auto seen = checks_.seen_since(now - 3 * interval - 4 * config_.policy.scan_period);
    if (seen.size() >= of_other_node.size()) return std::nullopt;

    for (const auto& balancer : of_other_node)
        if (!std::ranges::contains(seen, balancer.address))
            return "the load balancer at " + balancer.address + " checks other nodes, but not this one";
    return std::nullopt;
}

}  // namespace pgcm::agent
