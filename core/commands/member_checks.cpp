#include "commands/member_checks.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "config/cluster_keys.hpp"
#include "config/sources.hpp"
#include "failover/membership/change_plan.hpp"
#include "model/agent_status.hpp"
#include "server/server_connection.hpp"

namespace pgcm::commands {

asio::awaitable<Result<void>> test_new_addresses(const config::Config& config, config::Config next, NodeName node,
                                                 const View& view) {
    const auto executor = co_await asio::this_coro::executor;
    postgres::Resolver resolver;
    const auto *before = config.find(node), *after = next.find(node);
    if (before == nullptr || after == nullptr) co_return Result<void>{};
    const bool moves = after->conninfo.str() != before->conninfo.str();
    const bool moves_here = config::local_reach(*after).str() != config::local_reach(*before).str();
    if (moves_here && !moves && config.local != node)
        co_return fail(ErrorCode::refused, "local_conninfo can be verified only on the host of " + node.str(),
                       "run this command there");
    server::ServerConnection known{executor, resolver, config.reach(*before), node.str(), config.command_timeout};
    const auto old = co_await server::facts_of(known);
    for (const bool here : {false, true}) {
        if (here ? !moves_here || config.local != node : !moves) continue;
        next.local = here ? std::optional(node) : std::nullopt;
        server::ServerConnection there{executor, resolver, next.reach(*next.find(node)),
                                       "the new address of " + node.str(), config.command_timeout};
        const auto found = co_await server::facts_of(there);
        if (!found) co_return fail(found.error());
        const bool is_it =
            old ? found->started == old->started : found->system_identifier == cluster_system(view).value_or(0);
        if (!is_it) co_return fail(ErrorCode::refused, "the new address of " + node.str() + " leads to another server");
    }
    co_return Result<void>{};
}

int protocol_needed_by(const config::Config& config) {
    const auto is_new = [](const auto& key) {
        return key.first == "network.virtual_ip" || key.first == "failover.await_passive" ||
               config::is_derived(key.second);
    };
    const auto has_site = [](const auto& server) { return !server.site.empty(); };
    if (std::ranges::any_of(config.cluster_keys, is_new) || config.policy.has_passive_members() ||
        std::ranges::any_of(config.witnesses, has_site) || std::ranges::any_of(config.poolers, has_site))
        return failover::protocol_with_sites;

    const bool has_tags = std::ranges::any_of(config.nodes, [](const auto& node) { return !node.tags.empty(); });
    return has_tags || config.durability == config::Durability::adaptive ? failover::protocol_with_adaptive
                                                                         : failover::protocol_with_cluster_keys;
}

std::string against_absent_agents(const config::Config& current, const config::Config& target, const View& view) {
    if (protocol_needed_by(target) <= protocol_needed_by(current)) return {};
    for (const auto& node : target.nodes)
        if (agent_version(node.name, view).empty())
            return "the agent of " + node.name.str() + " is not connected, and may be of an earlier release of pgcm";
    return {};
}

// By "sync.mode" or "node.p2.priority", because a member's position may change.
static std::map<std::string, std::string> values_by_key(const config::Config& config) {
    std::map<std::string, std::string> values;
    std::string member;
    for (auto [key, index, value] : config::entries_of(config)) {
        if (value.size() >= 2 && (value.front() == '"' || value.front() == '\''))
            value = value.substr(1, value.size() - 2);
        if (index && key.ends_with(".name")) member = value;
        if (index) key.insert(key.find('.'), "." + member);
        values[key] = value;
    }
    return values;
}

ValueChanges changed_values(const config::Config& before, const config::Config& after) {
    std::map<std::string, ValueChange> all;
    for (const auto& [key, value] : values_by_key(before)) all[key].before = value;
    for (const auto& [key, value] : values_by_key(after)) all[key].after = value;

    ValueChanges changes;
    for (const auto& [key, change] : all) {
        const bool is_in_both = change.before && change.after;
        if (change.before != change.after && (is_in_both || key.ends_with(".conninfo")))
            changes.push_back({key, change.before, change.after});
    }
    return changes;
}

std::string consequences(const Policy& before, const Policy& after) {
    std::string text;
    if (after.quorum != before.quorum) {
        text += fmt::format("\nfailover.quorum will be \"{}\", and is \"{}\" now.", name_of(after.quorum),
                            name_of(before.quorum));
        if (after.quorum == Quorum::any) text += " A network partition can then lead to two primaries.";
    }

    const auto old_count = failover::guaranteed_standbys(SyncRules::of(before));
    const auto new_count = failover::guaranteed_standbys(SyncRules::of(after));
    if (after.sync_adaptive && !before.sync_adaptive)
        text += "\nEvery commit will wait for the standby, unless the third voter has recorded that it is out of sync.";
    else if (new_count > old_count || (new_count > 0 && before.sync_adaptive && !after.sync_adaptive))
        text += fmt::format("\nEvery commit will wait for {} of the standbys, and block while fewer are available.",
                            new_count);
    else if (new_count == 0 && old_count > 0)
        text += "\nsync.strict will no longer apply: a failover can then lose acknowledged commits.";
    else if (new_count < old_count)
        text += fmt::format(
            "\nCommits will wait for {} of the standbys instead of {}, once all nodes are up and have the change.",
            new_count, old_count);

    if (after.sync_mode == SyncMode::off && before.sync_mode != SyncMode::off)
        text += "\nsynchronous_standby_names will keep its present value, and pgcm will no longer change it.";
    return text;
}

}  // namespace pgcm::commands
