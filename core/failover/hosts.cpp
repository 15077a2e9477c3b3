#include "failover/hosts.hpp"

#include <algorithm>

namespace pgcm::failover {
namespace {

bool is_vote_of_members(const Observation& voter, const View& view) {
    return !view.placement.etcd.empty() && host_of(voter, view) == first_etcd_voter;
}

// It needs a majority of its members, and the agents need one of their endpoints.
bool etcd_outlives(const Hosts& lost, const View& view) {
    const auto is_left = [&](const EtcdMember& member) {
        const auto shows_host_down = [&](const Observation* voter) {
            return voter->node.str() == member.host && voter->reach == Reach::silent;
        };
        return !member.is_down && !lost.contains(member.host) && std::ranges::none_of(view.voters(), shows_host_down);
    };
    const auto& members = view.placement.etcd;
    const bool has_proxy = std::ranges::none_of(members, &EtcdMember::is_endpoint);
    const auto is_usable = [&](const EtcdMember& member) {
        return is_left(member) && (has_proxy || member.is_endpoint);
    };
    return std::ranges::count_if(members, is_left) >= majority_of(members.size()) &&
           std::ranges::any_of(members, is_usable);
}

}  // namespace

std::string host_of(const Observation& voter, const View& view) {
    const auto& shared = view.placement.hosts;
    if (const auto host = shared.find(voter.node.str()); host != shared.end()) return host->second;

    for (const auto* other : view.voters())
        if (!voter.host.empty() && other->host == voter.host && other->port == voter.port) return other->node.str();
    return voter.node.str();
}

Hosts all_hosts(const View& view) {
    Hosts hosts;
    for (const auto* voter : view.voters())
        if (!is_vote_of_members(*voter, view)) hosts.insert(host_of(*voter, view));
    for (const auto& member : view.placement.etcd) hosts.insert(member.host);
    return hosts;
}

bool has_shared_host(const View& view) {
    return !view.placement.hosts.empty() || std::ranges::any_of(view.voters(), [&](const Observation* voter) {
        return std::ranges::contains(view.placement.etcd, voter->node.str(), &EtcdMember::host);
    });
}

std::map<std::string, Hosts> hosts_by_site(const View& view, const Policy& policy) {
    std::map<std::string, Hosts> sites;
    for (const auto* server : view.servers())
        if (const auto* node = policy.find(server->node); node != nullptr && !node->site.empty())
            sites[node->site].insert(host_of(*server, view));
    return sites;
}

bool outlives(const Observation& voter, const Hosts& lost, const View& view) {
    return !lost.contains(host_of(voter, view)) && (!is_vote_of_members(voter, view) || etcd_outlives(lost, view));
}

}  // namespace pgcm::failover
