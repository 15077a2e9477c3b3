#pragma once
// Who has asked lately whether the local node is the primary. The HTTP server writes it, and the agent's loop reads it.
#include <deque>
#include <map>
#include <mutex>

#include "model/load_balancers.hpp"

namespace pgcm::http {

class CheckLog {
  public:
    // Ignores the requests for other paths.
    void record(const std::string& address, std::string_view target, BootTime now);
    // Holds for as long as that address goes on checking.
    void mark_as_balancer(const std::string& address);

    // Those that check at intervals, and are not overdue. Load balancers come first.
    HealthCheckers steady(BootTime now) const;
    std::vector<std::string> seen_since(BootTime since) const;

  private:
    struct Checks {
        std::deque<BootTime> times;  // the last ones
        bool is_balancer = false;
    };

    mutable std::mutex mutex_;
    std::map<std::string, Checks> by_address_;
};

}  // namespace pgcm::http
