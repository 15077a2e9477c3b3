#include "monitor/placement_probe.hpp"

#include <algorithm>
#include <boost/asio/experimental/awaitable_operators.hpp>
#include <boost/asio/ip/udp.hpp>
#include <boost/asio/this_coro.hpp>

namespace pgcm::monitor {
namespace {

constexpr milliseconds names_period = 60s;
// Among the names of this host. Its own name may resolve to a loopback address here.
constexpr const char* this_host = "";

// Every host has these, so they tell nothing. A cluster that uses them is a trial on one machine.
bool is_anywhere(const std::string& host) {
    constexpr std::array<std::string_view, 6> names{"", "localhost", "127.0.0.1", "::1", "0.0.0.0", "::"};
    return host.starts_with('/') || host.starts_with('@') || std::ranges::contains(names, host);
}

bool is_own_address(const asio::any_io_executor& executor, const std::string& text) {
    boost::system::error_code error;
    const auto address = asio::ip::make_address(text, error);
    if (error || address.is_loopback()) return false;

    asio::ip::udp::socket socket(executor);
    socket.connect({address, 1}, error);  // only selects a route
    return !error && socket.local_endpoint(error).address() == address;
}

std::vector<Address> addresses_of(std::vector<std::string> urls, const std::vector<std::string>& more = {}) {
    urls.insert(urls.end(), more.begin(), more.end());
    std::vector<Address> addresses;
    for (const auto& url : urls)
        if (const auto endpoint = config::parse_etcd_endpoint(url))
            addresses.push_back({endpoint->host, endpoint->port});
    return addresses;
}

bool overlap(const std::set<std::string>& one, const std::set<std::string>& other) {
    return std::ranges::find_first_of(one, other) != one.end();
}

// Side by side. A cancellation reaches each of them.
asio::awaitable<void> all_of(std::vector<asio::awaitable<void>> tasks) {
    using namespace asio::experimental::awaitable_operators;
    if (tasks.empty()) co_return;
    auto last = std::move(tasks.back());
    tasks.pop_back();
    co_await (std::move(last) && all_of(std::move(tasks)));
}

// Calls each host as the first one that was added there.
class HostList {
  public:
    std::string add(const std::string& called, const std::set<std::string>& names) {
        for (auto& [host, known] : hosts_) {
            if (!overlap(known, names)) continue;
            known.insert(names.begin(), names.end());
            return host;
        }
        return hosts_.emplace_back(called, names).first;
    }

  private:
    std::vector<std::pair<std::string, std::set<std::string>>> hosts_;
};

}  // namespace

asio::awaitable<void> PlacementProbe::observe() {
    if (clock_.now() < due_at_) co_return;
    due_at_ = clock_.now() + period;
    const bool are_names_due = clock_.now() >= names_due_at_;
    const auto known = members_;
    if (config_.lease.etcd.votes > 0 && (are_names_due || is_shared_)) co_await list_members();
    if (are_names_due || members_ != known) {
        names_due_at_ = clock_.now() + names_period;
        co_await resolve_hosts();
    }

    Placement found;
    HostList hosts;
    const auto place = [&](const auto& voter) {
        auto names = names_of(voter.conninfo.addresses());
        if (voter.name == config_.local) names.insert(this_host);
        if (const auto host = hosts.add(voter.name.str(), names); host != voter.name.str())
            found.hosts[voter.name.str()] = host;
    };
    std::ranges::for_each(config_.nodes, place);
    std::ranges::for_each(config_.witnesses, place);

    is_shared_ = false;
    for (const auto& member : members_) {
        const bool has_started = !member.client_urls.empty();
        const auto& url = (has_started ? member.client_urls : member.peer_urls).front();
        const auto host = hosts.add(url, names_of(addresses_of(member.client_urls, member.peer_urls)));
        is_shared_ = is_shared_ || std::ranges::contains(config_.policy.voter_names(), host, &NodeName::str);
        found.etcd.push_back({host, !endpoint_of(member).empty(), !has_started});
    }
    // Elsewhere no member is lost together with a voter, and one that is silent would only delay each command.
    std::vector<asio::awaitable<void>> probes;
    for (std::size_t i = 0; is_shared_ && i < members_.size(); ++i)
        if (found.etcd[i].is_endpoint) probes.push_back(probe_member(endpoint_of(members_[i]), found.etcd[i]));
    co_await all_of(std::move(probes));
    latest_ = std::move(found);
}

// If etcd does not tell, each endpoint is taken for one.
asio::awaitable<void> PlacementProbe::list_members() {
    auto& store = store_for("");
    auto listed = co_await store.members(clock_.now() + config_.policy.probe_timeout);
    if (listed) members_ = std::move(*listed);
    std::erase_if(members_, [](const etcd::Member& member) { return member == etcd::Member{}; });
    if (!members_.empty()) co_return;
    for (const auto& url : config_.lease.etcd.endpoints) members_.emplace_back().client_urls.push_back(url);
}

asio::awaitable<void> PlacementProbe::resolve_hosts() {
    Names hosts;
    const auto add = [&](const std::vector<Address>& addresses) {
        for (const auto& address : addresses)
            if (!is_anywhere(address.host)) hosts.insert(address.host);
    };
    for (const auto& node : config_.nodes) add(node.conninfo.addresses());
    for (const auto& witness : config_.witnesses) add(witness.conninfo.addresses());
    for (const auto& member : members_) add(addresses_of(member.client_urls, member.peer_urls));
    add(addresses_of(config_.lease.etcd.endpoints));

    std::vector<asio::awaitable<void>> lookups;
    for (const auto& host : hosts) lookups.push_back(resolve(host));
    co_await all_of(std::move(lookups));
}

asio::awaitable<void> PlacementProbe::resolve(std::string host) {
    const auto executor = co_await asio::this_coro::executor;
    const auto addresses = co_await resolver_.resolve_all(host, config_.policy.probe_timeout);
    Names names;
    for (const auto& address : addresses.value_or(std::vector<std::string>(1, host))) {
        if (is_anywhere(address)) continue;
        names.insert(address);
        if (is_own_address(executor, address)) names.insert(this_host);
    }
    names_[host] = std::move(names);
}

asio::awaitable<void> PlacementProbe::probe_member(std::string endpoint, EtcdMember& member) {
    const auto snapshot = co_await store_for(endpoint).read(clock_.now() + config_.policy.probe_timeout);
    member.is_down = !snapshot;
    if (!snapshot) co_return;

    // One that has lost its data may have returned as an etcd of its own.
    const auto theirs = co_await store_for(endpoint).members(clock_.now() + config_.policy.probe_timeout);
    member.is_down = theirs && theirs->size() < members_.size();
}

PlacementProbe::Names PlacementProbe::names_of(const std::vector<Address>& addresses) const {
    Names names;
    for (const auto& address : addresses)
        if (const auto known = names_.find(address.host); known != names_.end())
            names.insert(known->second.begin(), known->second.end());
    return names;
}

// Empty: lease.etcd has none for it.
std::string PlacementProbe::endpoint_of(const etcd::Member& member) const {
    const auto advertised = addresses_of(member.client_urls, member.peer_urls);
    for (const auto& url : config_.lease.etcd.endpoints) {
        const auto listed = addresses_of({url});
        if (overlap(names_of(listed), names_of(advertised)) &&
            std::ranges::contains(advertised, listed.front().port, &Address::port))
            return url;
    }
    return {};
}

etcd::Store& PlacementProbe::store_for(const std::string& endpoint) {
    return stores_.try_emplace(endpoint, config_.lease.etcd, config_.cluster, resolver_, clock_, endpoint)
        .first->second;
}

}  // namespace pgcm::monitor
