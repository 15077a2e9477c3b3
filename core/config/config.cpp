#include "config/config.hpp"

#include <fmt/format.h>
#include <algorithm>
#include <set>

#include "model/tags.hpp"
#include "postgres/lock_keys.hpp"

namespace pgcm::config {
namespace {

Conninfo named(const Config& config, Conninfo conninfo) {
    conninfo.set_default("dbname", config.dbname);
    return conninfo.set("application_name", config.local ? postgres::session_name(*config.local) : "pgcm");
}

}  // namespace

Conninfo local_reach(const Node& node) {
    if (!node.local_conninfo) return node.conninfo;
    Conninfo reach = node.conninfo;
    const auto& local = *node.local_conninfo;
    if (local.get("host") || local.get("hostaddr")) {
        // Another host: the addresses and the list of ports of the first are not its own.
        const auto port = reach.get("port").value_or("");
        reach.set("host", "").set("hostaddr", "").set("port", port.substr(0, port.find(',')));
    }
    return reach.merge(local);
}

const Node* Config::find(const NodeName& name) const {
    for (const auto& node : nodes)
        if (node.name == name) return &node;
    return nullptr;
}

int Config::synchronous_nodes() const {
    return static_cast<int>(
        std::ranges::count_if(nodes, [](const Node& node) { return !node.is_copy() && node.synchronous; }));
}

int Config::voting_witnesses() const {
    return static_cast<int>(std::ranges::count(witnesses, false, &Witness::passive));
}

bool Config::is_passive_site(const std::string& site) const {
    const auto is_active_there = [&](const Node& node) { return node.site == site && !node.passive; };
    return std::ranges::contains(nodes, site, &Node::site) && std::ranges::none_of(nodes, is_active_there);
}

std::string Config::virtual_ip_in(const std::string& site) const {
    if (!network.virtual_ip.contains('=')) return network.virtual_ip;
    auto addresses = parse_tags(network.virtual_ip).value_or(Tags{});
    return addresses[site];
}

std::string Config::local_virtual_ip() const {
    const auto* node = local ? find(*local) : nullptr;
    return virtual_ip_in(node != nullptr ? node->site : "");
}

Result<void> check_site_exists(const Config& config, const std::string& site) {
    std::set<std::string> sites;
    for (const auto& node : config.nodes)
        if (!node.site.empty()) sites.insert(node.site);
    if (sites.contains(site)) return {};
    return fail(ErrorCode::usage, fmt::format("--site: no node is in site {:?}", site),
                sites.empty() ? "pgcm alter NODE site=NAME" : fmt::format("the sites are {}", fmt::join(sites, ", ")));
}

int Config::leaders() const {
    return static_cast<int>(
        std::count_if(nodes.begin(), nodes.end(), [](const Node& node) { return !node.is_copy(); }));
}

Conninfo Config::reach(const Node& node) const {
    return named(*this, local && *local == node.name ? local_reach(node) : node.conninfo);
}

Conninfo Config::reach(const Witness& witness) const {
    return named(*this, witness.conninfo);
}

}  // namespace pgcm::config
