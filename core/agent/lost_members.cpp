#include "agent/lost_members.hpp"

#include <algorithm>
#include "node/blocking_server.hpp"
#include "os/files.hpp"

namespace pgcm::agent {

static bool has_slot_of_unknown_node(const config::Config& config) {
    const auto is_unknown = [&](const std::string& slot) {
        const auto owns = [&](const config::Node& node) { return slot_name(config.server.slot, node.name) == slot; };
        return slot.starts_with("pgcm_") && std::ranges::none_of(config.nodes, owns);
    };
    return std::ranges::any_of(names_in(config.server.data_dir + "/pg_replslot").value_or(std::vector<std::string>{}),
                               is_unknown);
}

Result<bool> demote_if_members_are_lost(const config::Config& config) {
    // `init` and `join` write this key.
    const bool may_have_members = config.server.managed && config.sources.given.contains("cluster.durability");
    if (!may_have_members || config.policy.members != Edition{} || !has_slot_of_unknown_node(config)) return false;

    const auto host = node::on_server(
        config, [&](server::LocalServer& server) { return server.data().inspect(config.command_timeout); });
    if (!host) return fail(host.error());
    if (host->process != Process::stopped || host->directory_role != DataDirectoryRole::primary) return false;
    return node::on_server(config, [](server::LocalServer& server) { return server.data().prepare_waiting_standby(); })
        .transform([] { return true; });
}

}  // namespace pgcm::agent
