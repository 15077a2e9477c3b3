#pragma once
// Compares the routes that lead to the local node with those that lead to the others (PROTOCOL.md, "Routes").
#include "config/config.hpp"
#include "http/check_log.hpp"

namespace pgcm::agent {

class RouteCheck {
  public:
    // The references outlive it.
    RouteCheck(const config::Config& config, http::CheckLog& checks) : config_(config), checks_(checks) {}

    void observe(const View& view);

    // The virtual IP address or the load balancer that would not follow the primary to this node.
    const std::optional<std::string>& problem() const { return problem_; }
    // For the status message.
    const HealthCheckers& checkers() const { return checkers_; }

  private:
    std::optional<std::string> missing_balancer(HealthCheckers of_other_node, BootTime now) const;

    const config::Config& config_;
    http::CheckLog& checks_;
    HealthCheckers checkers_;
    std::string primary_address_;  // the virtual one of the last primary; an election needs it when that is gone
    std::optional<std::string> problem_;
};

}  // namespace pgcm::agent
