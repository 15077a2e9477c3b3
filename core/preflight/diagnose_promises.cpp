// What an acknowledged commit is worth, whether commits can block, and whether there is somebody to take over.
#include <algorithm>
#include <cctype>

#include "model/sync_set.hpp"
#include "preflight/preflight_context.hpp"

namespace pgcm::preflight {
namespace {

std::string lower(std::string text) {
    std::transform(text.begin(), text.end(), text.begin(),
                   [](unsigned char c) { return static_cast<char>(std::tolower(c)); });
    return text;
}

bool is_standby(const PreflightContext& context, const std::string& name) {
    return std::any_of(context.policy.nodes.begin(), context.policy.nodes.end(), [&](const NodePolicy& node) {
        return !context.serves(node.name) && lower(application_name(node.name)) == lower(name);
    });
}

// As pg_basebackup -R leaves it.
bool is_misnamed(const PreflightContext& context, const Observation& node, const Observation& primary) {
    return node.node != primary.node && streams(node, primary, context.policy) && !is_named(node, primary);
}

void check_own_names(PreflightContext& context, const Observation& primary) {
    if (context.policy.sync_mode == SyncMode::off || !primary.replicas) return;
    for (const auto& node : context.view.nodes)
        if (is_misnamed(context, node, primary))
            context.raise(standby_misnamed, notice, node.node, {{"application_name", application_name(node.node)}});
}

void check_names(PreflightContext& context, const Observation& primary) {
    const auto names = primary.synchronous_standby_names.value_or("");
    const auto set = read_sync_names(names);
    if (!set) return;
    // The agent sets them right, unless it is told to leave them alone.
    const auto severity = context.policy.sync_mode == SyncMode::off ? critical : warning;
    const auto known = static_cast<int>(std::count_if(
        set->names.begin(), set->names.end(), [&](const std::string& name) { return is_standby(context, name); }));
    const int standbys = set->all ? context.standbys() : known;
    if (standbys < set->count)
        context.raise(sync_count_high, severity, primary.node,
                      {{"names", names}, {"count", std::int64_t{set->count}}, {"standbys", std::int64_t{standbys}}});
    else if (known < static_cast<int>(set->names.size()))
        context.raise(sync_name_unknown, warning, primary.node, {{"names", names}});
    // FACTS.md 19: pg_receivewal, a backup, anybody who streams.
    const bool misnamed = std::any_of(context.view.nodes.begin(), context.view.nodes.end(),
                                      [&](const Observation& node) { return is_misnamed(context, node, primary); });
    if (!set->all || misnamed) return;
    for (const auto& replica : primary.replicas.value_or(std::vector<Replica>{}))
        if (replica.state == "streaming" && !is_standby(context, replica.application_name) &&
            !is_own_session(replica, context.policy))
            context.raise(sync_star_stranger, warning, primary.node, {{"name", replica.application_name}});
}

void check_strictness(PreflightContext& context) {
    const auto& policy = context.policy;
    if (policy.sync_mode == SyncMode::off || !policy.sync_strict) return;
    const int least = policy.sync_mode == SyncMode::automatic ? 1 : policy.sync_count;
    const auto nodes = std::ssize(policy.nodes);
    const std::int64_t minority = (std::ranges::count_if(policy.nodes, &NodePolicy::synchronous) - 1) / 2;
    if (least < minority)
        context.raise(
            sync_count_low, warning, {},
            {{"count", std::int64_t{least}}, {"needed", nodes - least}, {"nodes", nodes}, {"wanted", minority}});
    if (context.standbys() > least || policy.sync_adaptive) return;
    context.raise(sync_strict_short, context.standbys() < least ? critical : warning, {},
                  {{"standbys", std::int64_t{context.standbys()}}, {"wanted", std::int64_t{least}}});
}

void check_candidates(PreflightContext& context) {
    if (context.standbys() < 1) return;
    const auto able = std::count_if(context.policy.nodes.begin(), context.policy.nodes.end(),
                                    [](const NodePolicy& node) { return !node.nofailover; });
    if (able == 0) context.raise(no_candidate, critical);
    if (able != 1) return;
    const auto only = std::find_if(context.policy.nodes.begin(), context.policy.nodes.end(),
                                   [](const NodePolicy& node) { return !node.nofailover; });
    context.raise(one_candidate, warning, only->name);
}

// With remote_apply a commit waits until a standby shows it.
void check_delay(PreflightContext& context, const ServerAudit& primary) {
    if (!is(primary, "synchronous_commit", "remote_apply")) return;
    for (const auto& server : context.checkup.servers)
        if (const auto delay = number(server, "recovery_min_apply_delay").value_or(0); delay > 0 && &server != &primary)
            context.raise(apply_delayed, warning, server.node, {{"delay_ms", delay}});
}

void check_disk_promises(PreflightContext& context, const ServerAudit& server) {
    if (is(server, "fsync", "off")) context.raise(fsync_off, critical, server.node);
    const bool waits = context.policy.sync_mode == SyncMode::quorum || context.policy.sync_mode == SyncMode::priority ||
                       context.policy.sync_strict;
    const auto* commit = server.setting("synchronous_commit");
    if (waits && commit != nullptr && (*commit == "off" || *commit == "local"))
        context.raise(synchronous_commit_low, warning, server.node, {{"value", *commit}});
    if (server.file_errors && !server.file_errors->empty())
        context.raise(settings_broken, critical, server.node,
                      {{"error", server.file_errors->front()},
                       {"errors", static_cast<std::int64_t>(server.file_errors->size())}});
    if (server.restart_pending.empty()) return;
    std::string names;
    for (const auto& name : server.restart_pending) names += (names.empty() ? "" : ", ") + name;
    context.raise(restart_pending, notice, server.node, {{"settings", names}});
}

}  // namespace

void check_promises(PreflightContext& context) {
    for (const auto& server : context.checkup.servers)
        if (!server.witness) check_disk_promises(context, server);
    if (context.primary != nullptr) {
        check_names(context, *context.primary);
        check_own_names(context, *context.primary);
        if (const auto* server = context.checkup.find(context.primary->node)) check_delay(context, *server);
    }
    check_strictness(context);
    check_candidates(context);
    if (context.policy.voters() < 3 && context.policy.quorum == Quorum::any && context.standbys() > 0)
        context.raise(voters_few, notice, {}, {{"voters", static_cast<std::int64_t>(context.policy.voters())}});
}

}  // namespace pgcm::preflight
