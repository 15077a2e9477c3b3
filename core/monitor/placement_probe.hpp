#pragma once
// Finds the voters and the members of etcd that share a host, by their names and addresses.
#include <set>
#include "etcd/store.hpp"
#include "model/placement.hpp"

namespace pgcm::monitor {

namespace asio = boost::asio;

class PlacementProbe {
  public:
    static constexpr milliseconds period = 5s;

    // The references outlive it.
    PlacementProbe(const config::Config& config, postgres::Resolver& resolver, const Clock& clock)
        : config_(config), resolver_(resolver), clock_(clock) {}

    // Does nothing within a period of the last time, and never fails.
    asio::awaitable<void> observe();
    const Placement& latest() const { return latest_; }

  private:
    using Names = std::set<std::string>;
    asio::awaitable<void> list_members();
    asio::awaitable<void> resolve_hosts();
    asio::awaitable<void> resolve(std::string host);
    asio::awaitable<void> probe_member(std::string endpoint, EtcdMember& member);
    Names names_of(const std::vector<Address>& addresses) const;
    std::string endpoint_of(const etcd::Member& member) const;
    etcd::Store& store_for(const std::string& endpoint);

    const config::Config& config_;
    postgres::Resolver& resolver_;
    const Clock& clock_;
    BootTime due_at_{}, names_due_at_{};
    bool is_shared_ = false;  // a member is on the host of a voter
    std::vector<etcd::Member> members_;
    std::map<std::string, Names> names_;         // by host, with its addresses
    std::map<std::string, etcd::Store> stores_;  // by endpoint; "" has all
    Placement latest_;
};

}  // namespace pgcm::monitor
