#pragma once
// Periodic checks of the local host for problems that no query shows.
#include "config/config.hpp"
#include "model/alert.hpp"
#include "node/disk_writer.hpp"

namespace pgcm::agent {

class HostChecks {
  public:
    // The configuration outlives this.
    HostChecks(boost::asio::io_context& io, const config::Config& config) : config_(config), poster_(io) {}

    // Begins the next check if one is due, and returns at once.
    void refresh(BootTime now);
    const Alerts& alerts() const { return alerts_; }
    // Why the configuration file is invalid; empty: it is valid.
    const std::string& configuration_error() const { return file_.error; }

  private:
    struct CheckedFile {
        std::string text, error;
    };
    static CheckedFile check_file(const std::string& path, const CheckedFile& before);

    const config::Config& config_;
    node::LoopPoster poster_;
    node::DiskWriter thread_;  // its own, so that a stalled data directory does not delay the state file
    BootTime due_;
    bool running_ = false;
    Alerts alerts_;
    CheckedFile file_;
};

}  // namespace pgcm::agent
