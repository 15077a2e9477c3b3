#include "agent/virtual_ip/claim.hpp"

#include <algorithm>
#include <boost/asio/ip/network_v4.hpp>
#include <boost/asio/ip/network_v6.hpp>

#include "failover/client_route.hpp"
#include "failover/lease_validity.hpp"
#include "model/agent_status.hpp"

namespace pgcm::agent {
namespace {

constexpr std::string_view virtual_ip_key = "ip";

bool is_in_subnet(const IpAddress& address, const InterfaceAddress& assigned) {
    namespace ip = boost::asio::ip;
    if (address.is_v4() != assigned.address.is_v4()) return false;

    const auto length = static_cast<unsigned short>(assigned.prefix_length);
    if (address.is_v4())
        return ip::network_v4{address.to_v4(), length}.network() ==
               ip::network_v4{assigned.address.to_v4(), length}.network();
    return ip::network_v6{address.to_v6(), length}.network() ==
           ip::network_v6{assigned.address.to_v6(), length}.network();
}

}  // namespace

AddressClaim claim_address(const View& view, const Policy& policy) {
    using enum AddressClaim::Kind;
    const auto route = failover::client_route(view, policy);
    if (route ? route->primary != view.local : accepts_as(Role::standby, *view.local_node())) return {release};

    if (policy.quorum == Quorum::any) {
        if (!route) return {};
        return {assign, route->seen_at + std::max(policy.lease_ttl, 3 * (policy.scan_period + policy.probe_timeout))};
    }

    if (view.lease && failover::is_valid(*view.lease, policy, view.at))
        return {route ? assign : extend, *view.lease->valid_until};
    // A restarted agent has the votes of a majority long before they count as its lease.
    if (route) return {assign, route->confirmed_at + policy.lease_ttl};
    return {};
}

Result<std::optional<unsigned>> interface_for(const IpAddress& address, const std::vector<InterfaceAddress>& assigned) {
    std::optional<unsigned> interface;
    for (const auto& entry : assigned) {
        const bool is_ours = !entry.is_permanent && entry.prefix_length == (address.is_v4() ? 32 : 128);
        if (entry.address == address && !is_ours)
            return fail(address.to_string() + " was assigned to this host by something else",
                        "stop keepalived or the address hook and delete the address, or choose an unused one");
        if (entry.address != address && !interface && is_in_subnet(address, entry)) interface = entry.interface;
    }
    return interface;
}

std::string with_virtual_ip(std::string message, const std::string& address) {
    return with_status_value(std::move(message), virtual_ip_key, address);
}

std::optional<std::string> virtual_ip_of(const NodeName& node, const View& view) {
    const auto messages = status_messages(node, view);
    if (messages.empty()) return std::nullopt;
    return std::string{status_value(messages.front(), virtual_ip_key)};
}

std::optional<NodeName> node_without_virtual_ip(const std::string& address, const View& view) {
    const auto has_address = [&](std::string_view message) { return status_value(message, virtual_ip_key) == address; };
    for (const auto& node : view.nodes) {
        const auto messages = status_messages(node.node, view);
        if (node.node != view.local && !messages.empty() && std::ranges::none_of(messages, has_address))
            return node.node;
    }
    return std::nullopt;
}

}  // namespace pgcm::agent
