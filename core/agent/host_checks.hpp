#pragma once
// Periodic checks of the local host for problems that no query shows.
#include "agent/disk_writer.hpp"
#include "config/config.hpp"
#include "model/alert.hpp"

namespace pgcm::agent {

class HostChecks {
  public:
    // The configuration outlives this.
    HostChecks(boost::asio::io_context& io, const config::Config& config) : config_(config), poster_(io) {}

    // Begins the next check if one is due, and returns at once.
    void refresh(BootTime now);
    const Alerts& alerts() const { return alerts_; }

  private:
    const config::Config& config_;
    LoopPoster poster_;
    DiskWriter thread_;  // its own, so that a stalled data directory does not delay the state file
    BootTime due_;
    bool running_ = false;
    Alerts alerts_;
};

}  // namespace pgcm::agent
