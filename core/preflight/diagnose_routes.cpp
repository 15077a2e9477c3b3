#include "preflight/diagnose_routes.hpp"

#include <algorithm>
#include <boost/algorithm/string/trim.hpp>

#include "failover/soundness.hpp"

namespace pgcm::preflight {
namespace {

bool listens_on(const std::string& listen_addresses, const std::string& address) {
    const auto* wildcard = address.contains(':') ? "::" : "0.0.0.0";
    return std::ranges::any_of(postgres::split(listen_addresses, ','), [&](const std::string& item) {
        const auto listed = boost::trim_copy_if(item, [](char c) { return c == ' ' || c == '"'; });
        return listed == "*" || listed == wildcard || listed == address;
    });
}

}  // namespace

void diagnose_listeners(const config::Config& config, const Checkup& checkup, CheckResults& found) {
    for (const auto& node : config.nodes) {
        const auto address = config.virtual_ip_in(node.site);
        const auto* server = node.needs_routes() && !address.empty() ? checkup.find(node.name) : nullptr;
        const auto* listed = server != nullptr ? server->setting("listen_addresses") : nullptr;
        if (listed == nullptr || listens_on(*listed, address)) continue;
        found.push_back({FindingCode::not_routed,
                         Severity::critical,
                         node.name,
                         {{"message", "its server needs listen_addresses = '*' to listen on " + address}}});
    }
}

void diagnose_reported_routes(const View& view, CheckResults& found) {
    for (const auto* server : view.servers()) {
        const auto& node = *server;
        const auto is_known = [&](const CheckResult& result) {
            return result.code == FindingCode::not_routed && result.node == node.node;
        };
        const auto reason = failover::missing_route(node.node, view);
        if (reason && std::ranges::none_of(found, is_known))
            found.push_back({FindingCode::not_routed, Severity::critical, node.node, reason->facts});
    }
}

}  // namespace pgcm::preflight
