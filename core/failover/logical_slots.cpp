#include "failover/logical_slots.hpp"

#include <algorithm>

#include "failover/decision_context.hpp"

namespace pgcm::failover {
namespace {

void add_name(std::string& list, const std::string& name) {
    list += (list.empty() ? "" : ", ") + name;
}

// Those that the server itself serves, or served when it was primary. On a primary `synced` is only a trace of earlier.
std::vector<std::string> own_slots(const Observation& node) {
    std::vector<std::string> names;
    for (const auto& slot : node.failover_slots)
        if (!slot.synced || node.role == Role::primary) names.push_back(slot.name);
    return names;
}

}  // namespace

std::string slots_missed(const Observation& primary, const Observation& standby) {
    std::string missed;
    for (const auto& original : primary.failover_slots) {
        if (!original.ready) continue;  // invalidated: no copy of it will ever be usable
        const auto copy = std::ranges::find(standby.failover_slots, original.name, &FailoverSlot::name);
        if (copy == standby.failover_slots.end() || !copy->synced || !copy->ready) add_name(missed, original.name);
    }
    return missed;
}

void keep_standby_slots(DecisionContext& context) {
    const auto& [view, state, policy, local, serving, decision] = context;
    if (!local.synchronized_standby_slots || own_slots(local).empty() || policy.slot.empty()) return;
    std::string wanted;
    for (const auto& node : policy.nodes) {
        const auto* standby = node.name == local.node ? nullptr : view.find(node.name);
        const auto slot = slot_name(policy.slot, node.name);
        if (standby != nullptr && standby->primary_slot_name == slot && streams(*standby, local, policy))
            add_name(wanted, slot);
    }
    const auto& current = *local.synchronized_standby_slots;
    if (wanted == current) return;
    // Subscribers wait for the last standby like commits do.
    const auto give_up_at = state.unsynced_since.value_or(view.at) + policy.sync_degrade_after;
    const bool commits_alone = policy.sync_adaptive && local.synchronous_standby_names.value_or("").empty();
    if (wanted.empty() && policy.sync_strict && !commits_alone) return;
    if (wanted.empty() && view.at < give_up_at) return context.look_again(give_up_at);
    context.say(Rule::standby_slots_change, local.node, {{"from", current}, {"to", wanted}});
    context.act(ActionKind::set_standby_slots, local.node, wanted);
}

void keep_slots_synced(DecisionContext& context, const Observation& primary) {
    const auto& local = context.local;
    const auto theirs = own_slots(primary);
    if (!local.syncs_slots || theirs.empty()) return;
    // Of a former primary: in their place no copy can be made.
    std::string stale;
    for (const auto& name : own_slots(local))
        if (std::ranges::find(theirs, name) != theirs.end()) add_name(stale, name);
    if (!*local.syncs_slots || !stale.empty()) {
        context.say(Rule::slots_not_synced, local.node, stale.empty() ? Facts{} : Facts{{"slots", stale}});
        context.act(ActionKind::sync_slots, local.node, stale);
    } else if (local.primary_conninfo && local.primary_conninfo->find("dbname=") == std::string::npos) {
        context.say(Rule::slots_not_synced, local.node, {{"missing", "dbname"}});
        context.act(ActionKind::follow, primary.node);
    }
}

}  // namespace pgcm::failover
