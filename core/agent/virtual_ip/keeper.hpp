#pragma once
// Keeps network.virtual_ip on the host of the primary. The address expires with the lease, so a host whose agent is
// dead or hangs loses it. A thread does the system calls, which must not delay a renewal of the lease.
#include <condition_variable>
#include <mutex>
#include <thread>

#include "agent/virtual_ip/claim.hpp"
#include "config/config.hpp"
#include "node/log.hpp"

namespace pgcm::agent {

class VirtualIpKeeper {
  public:
    // The references outlive it. The configuration has a virtual_ip.
    VirtualIpKeeper(const config::Config& config, const Clock& clock, node::Log& log);
    // Leaves the address to the next agent.
    ~VirtualIpKeeper();
    VirtualIpKeeper(const VirtualIpKeeper&) = delete;
    VirtualIpKeeper& operator=(const VirtualIpKeeper&) = delete;

    void observe(const View& view);
    // Why the address would not follow the primary.
    std::optional<std::string> problem() const;
    // Why this host cannot take it.
    const std::optional<Error>& failure() const { return logged_.failure; }

  private:
    // What the thread reports.
    struct Status {
        bool is_assigned = false;
        std::optional<Error> failure;
    };

    void work();
    Result<void> apply(const AddressClaim& claim, bool& is_assigned);
    Result<unsigned> choose_interface(const std::vector<InterfaceAddress>& assigned) const;
    void log_changes(const Status& status);

    const config::Config& config_;
    const Clock& clock_;
    node::Log& log_;
    const IpAddress address_;
    Status logged_;
    std::optional<NodeName> differing_node_;
    BootTime announce_until_{};  // of the thread

    std::mutex mutex_;  // for the next four
    AddressClaim claim_;
    bool is_due_ = false;
    bool is_stopping_ = false;
    Status status_;
    std::condition_variable wake_;
    std::thread thread_;
};

}  // namespace pgcm::agent
