// Whether standbys can stream from every node, and find their slots there.
#include <algorithm>

#include "model/slot_copies.hpp"
#include "preflight/hba.hpp"
#include "preflight/preflight_context.hpp"

namespace pgcm::preflight {
namespace {

constexpr std::int64_t short_retry_interval_ms = 100;
constexpr std::int64_t long_retry_interval_ms = 1000;
constexpr int senders_of_a_clone = 2;  // pg_basebackup and its WAL stream

void check_trial(PreflightContext& context, const ServerAudit& server) {
    if (!server.replication_test || server.replication_test->reach == Reach::accepting) return;
    const auto& replication_test = *server.replication_test;
    context.raise(replication_refused, critical, server.node,
                  {{"user", replication_test.user},
                   {"message", replication_test.message},
                   {"sqlstate", replication_test.sqlstate}});
}

// The agent's way to its own server; what is above a line takes its place.
void check_order(PreflightContext& context, const ServerAudit& server) {
    const auto* node = context.policy.find(server.node);
    const auto local = [](const HbaRule& rule) { return rule.type == "local"; };
    if (!server.hba || std::none_of(server.hba->begin(), server.hba->end(), local)) return;
    const bool by_socket =
        node != nullptr && std::any_of(node->addresses.begin(), node->addresses.end(),
                                       [](const Address& address) { return address.host[0] == '/'; });
    const auto owner = context.server.run_as.empty() ? std::string{"postgres"} : context.server.run_as;
    if (by_socket && admits(*server.hba, {server.database, server.role, "", owner}) == false)
        context.raise(hba_order, critical, server.node, {{"user", server.role}, {"database", server.database}});
}

// On Debian a host's own name leads to 127.0.1.1 there, and to its address everywhere else.
bool is_own_loopback(const PreflightContext& context, const NodeName& node, const std::string& address) {
    const auto loops = [](const std::string& one) { return one.starts_with("127."); };
    return node == context.view.local && loops(address) &&
           std::any_of(context.checkup.addresses.begin(), context.checkup.addresses.end(), [&](const auto& other) {
               return !std::all_of(other.second.begin(), other.second.end(), loops);
           });
}

// From where this host is not, only the rules themselves tell.
void check_rules(PreflightContext& context, const ServerAudit& server) {
    if (!server.hba) return;
    for (const auto& [from, addresses] : context.checkup.addresses) {
        if (from == server.node) continue;
        for (const auto& address : addresses) {
            if (is_own_loopback(context, from, address)) continue;
            const Caller callers[] = {{"replication", context.checkup.replication_user, address},
                                      {server.database, server.role, address}};
            for (const auto& caller : callers)
                if (!caller.user.empty() && admits(*server.hba, caller) == false)
                    context.raise(hba_refuses, critical, server.node,
                                  {{"from", from.str()},
                                   {"user", caller.user},
                                   {"database", caller.database},
                                   {"address", address}});
        }
    }
}

void check_senders(PreflightContext& context, const ServerAudit& server) {
    if (is(server, "wal_level", "minimal")) context.raise(wal_level_low, critical, server.node, {{"value", "minimal"}});
    if (is(server, "hot_standby", "off")) context.raise(hot_standby_off, critical, server.node);
    const auto senders = number(server, "max_wal_senders");
    const auto wanted = context.standbys() + (context.clones() ? senders_of_a_clone : 0);
    if (senders && *senders < wanted)
        context.raise(wal_senders_few, *senders < context.standbys() ? critical : warning, server.node,
                      {{"value", *senders}, {"wanted", std::int64_t{wanted}}});
}

// A standby stops replaying, or does not start, where it has less than the primary (the manual's "Hot Standby").
void compare_with_primary(PreflightContext& context, const ServerAudit& server) {
    const auto* primary = context.primary != nullptr ? context.checkup.find(context.primary->node) : nullptr;
    if (primary == nullptr || primary == &server) return;
    for (const auto* name : {"max_connections", "max_worker_processes", "max_wal_senders", "max_prepared_transactions",
                             "max_locks_per_transaction"}) {
        const auto ours = number(server, name);
        const auto theirs = number(*primary, name);
        if (ours && theirs && *ours < *theirs)
            context.raise(standby_setting_low, critical, server.node,
                          {{"setting", name}, {"value", *ours}, {"wanted", *theirs}});
    }
    const auto retry = number(server, "wal_retrieve_retry_interval");
    if (retry && *retry > short_retry_interval_ms)
        context.raise(retry_interval_long, *retry > long_retry_interval_ms ? warning : notice, server.node,
                      {{"value_ms", *retry}});
}

// Somebody whom a rule lets in; empty where that is no client, or where the rule alone does not tell.
std::optional<Caller> client_of(const HbaRule& rule) {
    const auto& database = rule.databases.front();
    const auto& user = rule.users.front();
    const bool is_vague = rule.address.starts_with("same") || rule.address.starts_with("127.") ||
                          rule.address == "::1" || database.starts_with("same") || user.starts_with("+") ||
                          (database + user).find('/') != std::string::npos;
    if (!rule.type.starts_with("host") || rule.method == "reject" || database == "replication" || is_vague)
        return std::nullopt;
    const bool everywhere = rule.address == "all" || rule.address == "0.0.0.0" || rule.address == "::";
    return Caller{database == "all" ? "any database" : database, user == "all" ? "any role" : user,
                  everywhere ? "203.0.113.1" : rule.address};  // an address that nobody has
}

void compare_clients(PreflightContext& context, const ServerAudit& server) {
    const auto* primary = context.primary != nullptr ? context.checkup.find(context.primary->node) : nullptr;
    if (primary == nullptr || primary == &server || !primary->hba || !server.hba) return;
    for (const auto& rule : *primary->hba) {
        const auto client = client_of(rule);
        if (!client || client->user == server.role || client->user == context.checkup.replication_user) continue;
        if (client->user == "pgcm_join") continue;  // the agents add and remove its entry, each in its own time
        if (admits(*primary->hba, *client) == false || admits(*server.hba, *client) != false) continue;
        const auto address = rule.netmask.empty() ? rule.address : rule.address + "/" + rule.netmask;
        return context.raise(hba_clients, warning, server.node,
                             {{"user", client->user},
                              {"database", client->database},
                              {"address", address},
                              {"primary", primary->node.str()}});
    }
}

bool ours(const PreflightContext& context, const std::string& slot) {
    return std::any_of(context.policy.nodes.begin(), context.policy.nodes.end(),
                       [&](const NodePolicy& node) { return slot_name(context.policy.slot, node.name) == slot; });
}

void check_each_slot(PreflightContext& context, const Observation& node) {
    for (const auto& slot : node.inventory->slots.value_or(std::vector<Slot>{})) {
        if (is_current_slot_copy(slot, node, context.view, context.policy, context.limits.retained_bytes)) continue;
        if (slot.wal_status == "lost")
            context.raise(slot_lost, warning, node.node, {{"slot", slot.name}, {"ours", ours(context, slot.name)}});
        else if (const bool much = !slot.active && slot.retained_bytes.value_or(0) > context.limits.retained_bytes;
                 much || failover::is_left_behind(slot, node, context.view, context.policy))
            context.raise(slot_retains_wal, much ? warning : notice, node.node,
                          {{"slot", slot.name}, {"retained_bytes", static_cast<std::int64_t>(*slot.retained_bytes)}});
    }
}

// The primary's physical slots for consumers outside the cluster of which this node has no copy yet.
std::int64_t missing_slot_copies(const PreflightContext& context, const Observation& node) {
    const auto serving = primaries(context.view, cluster_system(context.view));
    if (serving.size() != 1 || context.policy.find(node.node)->nofailover) return 0;
    return std::ranges::count_if(serving.front()->slots, [&](const Slot& slot) {
        const bool is_copied = slot.physical && !slot.temporary && slot.wal_status != "lost";
        return is_copied && !ours(context, slot.name) && !std::ranges::contains(node.slots, slot.name, &Slot::name);
    });
}

void count_slots(PreflightContext& context, const Observation& node, const ServerAudit& server) {
    const auto most = number(server, "max_replication_slots");
    if (!most) return;
    const auto others = std::ranges::count_if(node.slots, [&](const Slot& slot) { return !ours(context, slot.name); });
    const auto needed = std::int64_t{others} + context.standbys();
    const auto wanted = needed + missing_slot_copies(context, node);
    if (*most < wanted)
        context.raise(slots_few, *most < needed ? critical : warning, node.node,
                      {{"value", *most}, {"wanted", wanted}});
}

}  // namespace

void check_replication(PreflightContext& context) {
    bool seen = false;
    for (const auto& server : context.checkup.servers) {
        if (server.witness) continue;
        check_trial(context, server);
        check_rules(context, server);
        check_order(context, server);
        check_senders(context, server);
        compare_with_primary(context, server);
        compare_clients(context, server);
        seen = seen || (server.hba && server.file_errors);
    }
    if (!seen && context.reference != nullptr && context.standbys() > 0)
        context.raise(hba_unseen, notice, context.reference->node, {{"role", context.reference->role}});
}

void check_slots(PreflightContext& context) {
    for (const auto& node : context.view.nodes) {
        const auto* server = context.checkup.find(node.node);
        if (server == nullptr || !node.inventory) continue;
        check_each_slot(context, node);
        if (context.policy.slot.empty()) continue;
        count_slots(context, node, *server);
        if (number(*server, "max_slot_wal_keep_size") == -1) context.raise(slot_wal_unlimited, warning, node.node);
    }
    if (auto alert = failover::assess_logical_slots(context.view))
        context.raise(logical_slots_missing, warning, alert->node, std::move(alert->facts));
}

}  // namespace pgcm::preflight
