#include "commands/recovery_plan.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "config/load.hpp"
#include "failover/membership/site_switch.hpp"
#include "output/units.hpp"

namespace pgcm::commands {
namespace {

using Changes = std::vector<std::string>;

void make_promotable(config::Node& node, Changes& changes) {
    node.maintenance.clear();
    if (!node.is_copy() && !node.nofailover) return;

    changes.push_back(node.name.str() + " gets a vote, and loses nofailover, follows and delay");
    node.votes = true;
    node.nofailover = false;
    node.follows.clear();
    node.delay = 0ms;
}

// The third voters that both sites use leave, because the lost site may still hold their votes.
config::Config with_other_sites_passive(config::Config config, const failover::RecoveryPlan& plan, Changes& changes) {
    const auto is_active = [&](const NodeName& name) { return std::ranges::contains(plan.active, name); };
    std::erase_if(config.witnesses, [&](const config::Witness& witness) {
        return failover::is_shared(*config.policy.find_site_member(witness.name), config.policy);
    });
    config.lease.etcd.endpoints.clear();
    config.lease.etcd.votes = 0;

    for (auto& witness : config.witnesses) witness.passive = !is_active(witness.name);
    for (auto& node : config.nodes) {
        node.passive = !is_active(node.name);
        if (node.name == config.local) make_promotable(node, changes);
    }
    return config;
}

// What a takeover adds to the summary.
void describe_takeover(RecoverySummary& summary, const config::Config& next, const View& view) {
    std::erase_if(summary.witnesses,
                  [&](const NodeName& name) { return next.policy.find_site_member(name) != nullptr; });
    for (const auto& member : next.policy.site_members)
        if (member.is_passive) summary.passive.push_back(member.name);
    summary.last_contact = failover::last_contact(summary.primary, view);

    const auto& site = next.find(summary.primary)->site;
    const auto is_here = [&](const config::Node& node) { return node.site == site && node.delay == 0ms; };
    const auto survives = [&](const config::Node& node) {
        return is_here(node) && std::ranges::contains(summary.plan.survivors, node.name);
    };
    if (2 * std::ranges::count_if(next.nodes, survives) < std::ranges::count_if(next.nodes, is_here))
        summary.changes.push_back("most nodes of site " + site +
                                  " miss this takeover; a site that boots and reaches only those would not notice it");
    if (std::ranges::any_of(next.nodes, [&](const config::Node& node) { return node.site == site && node.passive; }))
        summary.changes.push_back("when the other nodes of this site are back, run `pgcm switchover --site " +
                                  shell_quoted(site) + "` to give them their votes");
}

// Witnesses leave even if they answer: they store no membership, so they would vote for the lost hosts as well.
config::Config only_survivors(config::Config config, const failover::RecoveryPlan& plan, Changes& changes) {
    const auto is_lost = [&](const std::string& name) {
        return std::ranges::any_of(plan.lost, [&](const NodeName& lost) { return lost.str() == name; });
    };
    config.witnesses.clear();
    config.lease.etcd.endpoints.clear();
    config.lease.etcd.votes = 0;
    std::erase_if(config.nodes, [&](const config::Node& node) { return is_lost(node.name.str()); });

    for (auto& node : config.nodes) {
        if (node.name == config.local) {
            make_promotable(node, changes);
        } else if (is_lost(node.follows)) {
            changes.push_back(fmt::format("{} follows the primary instead of {}", node.name.str(), node.follows));
            node.follows.clear();
        }
    }
    return config;
}

Result<RecoveredCluster> load_with_keys(config::Config wanted, Edition version, const config::ClusterKeys& keys) {
    for (const auto& [key, value] : keys) wanted.cluster_keys[key] = value;
    const auto members = config::members_of(wanted, version);
    if (!members) return fail(members.error());
    auto loaded = config::load(wanted.path, config::host_identity(), *members);
    if (!loaded) return fail(loaded.error());
    loaded->command_timeout = wanted.command_timeout;
    return RecoveredCluster{*members, std::move(*loaded), {}};
}

// Explicit keys may ask for more standbys than are left. Only those are overridden.
config::ClusterKeys keys_to_lower(const config::Config& wanted, Edition version) {
    const auto count = std::clamp(wanted.leaders() - 1, 1, wanted.policy.sync_count);
    const config::ClusterKeys lowest{
        {"sync.count", std::to_string(count)}, {"sync.elsewhere", "false"}, {"sync.mode", "\"auto\""}};

    auto needed = lowest;
    for (const char* key : {"sync.mode", "sync.elsewhere", "sync.count"}) {
        auto fewer = needed;
        fewer.erase(key);
        if (load_with_keys(wanted, version, fewer)) needed = std::move(fewer);
    }
    return needed;
}

void list_policy_changes(const Policy& before, const Policy& after, const Observation& local, Changes& changes) {
    if (before.quorum != after.quorum)
        changes.push_back(fmt::format("failover.quorum is \"{}\" until there are three voters", name_of(after.quorum)));
    if (before.sync_strict && !after.sync_strict) changes.emplace_back("sync.strict is off until more nodes join");
    if (after.nodes.size() == 1) changes.emplace_back("commits wait for no standby until one joins");
    if (after.sync_mode == SyncMode::off && !local.synchronous_standby_names.value_or("").empty())
        changes.push_back(
            fmt::format("synchronous_standby_names is cleared; it is '{}'", *local.synchronous_standby_names));
    if (before.members == Edition{})
        changes.emplace_back("the cluster stores its membership, which replaces [[node]] and [[witness]] in pgcm.toml");
    if (local.pause) changes.emplace_back("the pause ends");
}

}  // namespace

Result<RecoveredCluster> recovered_cluster(const config::Config& config, const failover::RecoveryPlan& plan,
                                           const View& view, const State& state) {
    const auto& local = *view.local_node();
    RecoverySummary summary{local.node, plan, config.policy.witnesses, *local.timeline, *position(local), {}, {}, {}};
    if (local.server_time && local.replay_age) summary.last_commit = *local.server_time - *local.replay_age;
    if (state.last_lsn > summary.lsn) summary.missing_bytes = bytes_between(summary.lsn, *state.last_lsn);

    const auto wanted = (plan.is_takeover() ? with_other_sites_passive : only_survivors)(config, plan, summary.changes);
    const auto lowered = keys_to_lower(wanted, plan.version);
    auto cluster = load_with_keys(wanted, plan.version, lowered);
    if (!cluster) return cluster;

    for (const auto& [key, value] : lowered) {
        const auto before = config.cluster_keys.find(key);
        const auto undo = before == config.cluster_keys.end() ? "unset " + key : "set " + key + "=" + before->second;
        summary.changes.push_back(
            fmt::format("{} is set to {}; when nodes have joined, run `pgcm config {}`", key, value, undo));
    }
    list_policy_changes(config.policy, cluster->config.policy, local, summary.changes);
    if (plan.is_takeover()) describe_takeover(summary, cluster->config, view);
    cluster->summary = std::move(summary);
    return cluster;
}

std::string recovery_text(const RecoverySummary& summary) {
    const auto names = [](const std::vector<NodeName>& nodes) {
        return output::joined(nodes, [](const NodeName& node) { return node.str(); });
    };
    auto text =
        fmt::format("Survivors: {}. The primary will be {}.\n", names(summary.plan.survivors), summary.primary.str());
    if (summary.plan.is_takeover())
        text +=
            fmt::format("Active from now on: {}. Passive: {}.\n", names(summary.plan.active), names(summary.passive));
    else if (!summary.plan.lost.empty())
        text += fmt::format("Nodes to remove: {}.\n", names(summary.plan.lost));
    if (!summary.witnesses.empty()) text += fmt::format("Witnesses to remove: {}.\n", names(summary.witnesses));

    text += fmt::format("May be lost: every commit after {} on timeline {}, even if it was acknowledged.\n",
                        to_string(summary.lsn), to_string(summary.timeline));
    if (summary.last_commit)
        text += fmt::format("  The last replayed commit is from {}.\n", output::time(*summary.last_commit));
    if (summary.missing_bytes)
        text += fmt::format("  The last primary had at least {} more WAL.\n", output::size(*summary.missing_bytes));
    if (const auto& contact = summary.last_contact) {
        text += fmt::format("  The last contact with the primary was at {}.\n", output::time(contact->at));
        if (contact->logical_slots > 0)
            text += fmt::format("  Its logical slots ({}) are lost; their consumers must begin anew.\n",
                                contact->logical_slots);
    }

    if (!summary.changes.empty()) text += "Changes:\n";
    for (const auto& change : summary.changes) text += "  " + output::printable(change) + "\n";
    return text + fmt::format("You must guarantee that {}", recovery_guarantee);
}

Error recovery_error(const failover::RecoveryRefusal& refusal, const View& view) {
    using enum failover::RecoveryObstacle;
    const auto& node = refusal.node.str();
    const auto& message = view.find(refusal.node)->message;
    const auto error = [](const std::string& cause, std::string hint) {
        return Error{ErrorCode::refused, "cannot recover the cluster: " + cause, std::move(hint)};
    };
    const std::string start_agent = "systemctl start pgcm-watch";

    switch (refusal.obstacle) {
        case local_down:
            return error("the local server accepts no connections: " + message,
                         "let the agent start it: `" + start_agent + "`, and `pgcm resume` after a pause");
        case membership_outdated: return error(node + " has a newer membership than the local agent", start_agent);
        case fence_pending: return error(node + " is still a primary, and its agent must fence it first", start_agent);
        case host_alive:
            return error(fmt::format("the host of {} is alive, but its server cannot be queried: {}", node, message),
                         "repair that server or power its host off, then run `pgcm recover` again");
        case position_unknown:
            return error("the WAL position of " + node + " is unknown", "retry when `pgcm status` shows it");
        case agent_missing: return error("the agent of " + node + " is not running", "run there: " + start_agent);
        case primary_reachable:
            return error(node + " is a running primary",
                         "run `pgcm remove NODE` for a lost node; without a majority, `pgcm recover` on " + node);
        case already_recovered:
        case majority_reachable:
            return error("a majority of the voters is reachable",
                         "run `pgcm remove NODE` for a lost node; `pgcm elect` explains a missing primary");
        case better_survivor: return error(node + " has better WAL than this node", "run `pgcm recover` on " + node);
        case terms_exhausted: break;
    }
    return error("no higher term is available", "copy the data to a new cluster with pg_dumpall");
}

}  // namespace pgcm::commands
