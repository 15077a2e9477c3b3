#pragma once
// What `pgcm serve` publishes for a directory of configurations.
#include <mutex>

#include "output/fleet.hpp"

namespace pgcm::http {

// The probing loop writes, and the HTTP server reads.
class FleetBoard {
  public:
    // Rows that are still there keep their latest result.
    void replace(const output::Fleet& rows, BootTime now);
    void publish(const std::string& name, output::ProbedCluster probed, BootTime valid_until);
    // The loop runs.
    void beat(BootTime now);

    // Worst first, and without results that have expired.
    output::Fleet read(BootTime now) const;
    bool is_alive(BootTime now) const;

  private:
    struct Entry {
        output::FleetRow row;
        BootTime valid_until;
    };
    mutable std::mutex mutex_;
    std::map<std::string, Entry> entries_;  // by name
    BootTime last_beat_;
};

// Complete without a script; page/fleet.js refreshes it.
std::string fleet_page(const output::Fleet& fleet);

}  // namespace pgcm::http
