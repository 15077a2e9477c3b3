#include "virtual_ip.hpp"

#include <boost/asio/ip/tcp.hpp>
#include <set>

#include "agent/virtual_ip/claim.hpp"
#include "failover/soundness.hpp"
#include "node/pooler/files.hpp"
#include "operation/blocking_cluster.hpp"
#include "output/words.hpp"

namespace pgcm::cmd {
namespace {

// An agent restarts to get its capabilities, and checks listen_addresses some seconds later.
constexpr milliseconds address_settle_time = 6s, address_timeout = 40s;

boost::system::error_code try_to_connect(const std::string& address, const config::Node& node) {
    namespace ip = boost::asio::ip;
    boost::asio::io_context io{1};
    ip::tcp::socket socket{io};
    boost::system::error_code result = boost::asio::error::timed_out;
    socket.async_connect({ip::make_address(address), node::client_address(node).port},
                         [&](const boost::system::error_code& error) { result = error; });
    io.run_for(1s);
    return result;
}

std::string address_obstacle(operation::BlockingCluster& cluster) {
    const auto& config = cluster.config();
    const auto& view = cluster.probe();
    for (const auto* node : view.servers()) {
        if (!config.find(node->node)->can_lead()) continue;
        if (const auto reason = failover::missing_route(node->node, view)) return output::words(*reason);
        if (node->reach == Reach::accepting && agent::virtual_ip_of(node->node, view) != config.network.virtual_ip)
            return "the agent of " + node->node.str() + " does not run with it";
    }

    const auto primary = cluster.primary();
    if (!primary) return primary.error().what;
    const auto& leader = *config.find(*primary);
    const auto address = config.virtual_ip_in(leader.site);
    if (address.empty()) return "the site of the primary has none";
    const auto error = try_to_connect(address, leader);
    return error ? "could not connect to it: " + error.message() : "";
}

Result<void> check_address_is_usable(const config::Config& config, const std::string& address, bool is_local) {
    const auto interface = interface_addresses().and_then(
        [&](const auto& assigned) { return agent::interface_for(boost::asio::ip::make_address(address), assigned); });
    if (!interface) return fail(ErrorCode::refused, interface.error().what, interface.error().hint);
    if (is_local && !*interface && config.network.interface.empty())
        return fail(ErrorCode::refused, "no interface of this host has a subnet with " + address,
                    "choose an address of the nodes' subnet, or set network.interface in each pgcm.toml");

    const auto error = try_to_connect(address, config.nodes.front());
    if (error && error != boost::asio::error::connection_refused) return {};
    return fail(ErrorCode::refused, "a host answers at " + address + " already",
                "choose an unused address, or stop keepalived or vip-manager first");
}

}  // namespace

Result<void> check_virtual_ip(const config::Config& config, const config::Config& target) {
    std::set<std::string> checked{""};
    for (const auto& node : config.nodes) checked.insert(config.virtual_ip_in(node.site));

    for (const auto& node : target.nodes) {
        const auto address = target.virtual_ip_in(node.site);
        if (address.empty() && node.needs_routes())
            return fail(ErrorCode::usage, "network.virtual_ip has no address for the site of " + node.name.str(),
                        "write SITE=ADDRESS for each site, with commas between them");
        if (!checked.insert(address).second) continue;
        const bool is_local = config.local && address == target.local_virtual_ip();
        if (auto usable = check_address_is_usable(config, address, is_local); !usable) return usable;
    }
    return {};
}

Result<void> wait_for_virtual_ip(const config::Config& config, OperationReport& report,
                                 const commands::Progress& progress) {
    const auto& address = config.network.virtual_ip;
    const auto wait = [&]() -> Result<void> {
        operation::BlockingCluster cluster{config};
        const auto began = cluster.clock().now();
        for (auto works_since = began; cluster.clock().now() < works_since + address_settle_time;
             cluster.sleep(500ms)) {
            const auto obstacle = address_obstacle(cluster);
            if (obstacle.empty()) continue;

            works_since = cluster.clock().now();
            if (works_since >= began + std::min(address_timeout, config.command_timeout))
                return fail("the address " + address + " is set, but " + obstacle,
                            "correct that, or run: pgcm config unset network.virtual_ip");
        }
        return {};
    };
    return server::run_blocking_step(report, progress, "virtual_ip", "wait until " + address + " leads to the primary",
                                     wait);
}

}  // namespace pgcm::cmd
