#pragma once
// etcd under observation. One request shows all its votes, each as a witness.
#include "etcd/store.hpp"

namespace pgcm::monitor {

namespace asio = boost::asio;

class EtcdProbe {
  public:
    // `voters` is not empty. The resolver and the clock outlive it.
    EtcdProbe(const asio::any_io_executor& executor, postgres::Resolver& resolver, const Clock& clock,
              const config::Config& config, const std::vector<NodeName>& voters);

    // Never takes longer than timing.probe_timeout, and never fails: what went wrong is the observation.
    asio::awaitable<void> observe();
    // Probes at each moment of `scans`, and after kick(). Runs until cancelled.
    asio::awaitable<void> watch(ScanSchedule scans, std::function<void(bool changed)> probed);
    void kick();

    const std::vector<Observation>& latest() const { return latest_; }

  private:
    asio::awaitable<etcd::Answer<etcd::Snapshot>> read(BootTime deadline);

    const Clock& clock_;
    const milliseconds timeout_;
    const bool uses_lease_;
    std::vector<NodeName> nodes_;
    etcd::Store store_;
    asio::steady_timer tick_;
    bool kicked_ = false;
    std::optional<BootTime> had_no_alarm_at_;
    std::vector<Observation> latest_;
};

}  // namespace pgcm::monitor
