#include "failover/logical_slots.hpp"

#include <algorithm>
#include <sstream>

#include "failover/decision_context.hpp"
#include "model/slot_names.hpp"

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

bool has_slot(const Observation& node, const std::string& name) {
    return std::ranges::contains(node.slots, name, &Slot::name);
}

// Of the other nodes that stream from the primary.
std::vector<std::string> streaming_slots(const DecisionContext& context, const Observation& primary) {
    const auto& [view, state, policy, local, serving, decision] = context;
    std::vector<std::string> slots;
    for (const auto& node : policy.nodes) {
        const auto* standby = node.name == local.node ? nullptr : view.find(node.name);
        const auto slot = slot_name(policy.slot, node.name);
        if (standby != nullptr && standby->primary_slot_name == slot && streams(*standby, primary, policy))
            slots.push_back(slot);
    }
    return slots;
}

bool manages_standby_slots(const DecisionContext& context) {
    return context.local.synchronized_standby_slots && !context.policy.slot.empty();
}

void change_standby_slots(DecisionContext& context, const std::string& wanted) {
    const auto& current = *context.local.synchronized_standby_slots;
    if (wanted == current) return;
    context.say(Rule::standby_slots_change, context.local.node, {{"from", current}, {"to", wanted}});
    context.act(ActionKind::set_standby_slots, context.local.node, wanted);
}

// It takes effect with the promotion, so that from then on no subscriber gets what strict commits still wait for.
void prepare_standby_slots(DecisionContext& context, const Observation& primary) {
    const auto& policy = context.policy;
    if (!manages_standby_slots(context) || !policy.sync_strict || own_slots(primary).empty())
        return forget_missing_standby_slots(context);

    auto slots = streaming_slots(context, primary);
    if (slots.empty()) slots.push_back(slot_name(policy.slot, primary.node));
    std::string wanted;
    for (const auto& slot : slots)
        if (has_slot(context.local, slot)) add_name(wanted, slot);
    change_standby_slots(context, wanted);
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

// A clone inherits the setting, and a node may be removed. Before 17.7 and 18.1, parallel queries then fail.
void forget_missing_standby_slots(DecisionContext& context) {
    const auto& [view, state, policy, local, serving, decision] = context;
    if (!manages_standby_slots(context)) return;

    std::istringstream names{*local.synchronized_standby_slots};
    std::string name;
    while (std::getline(names >> std::ws, name, ',')) {
        bool is_ours = has_own_prefix(policy.slot, name);
        for (const auto* group : {&policy.nodes, &policy.copies})
            for (const auto& node : *group) is_ours = is_ours || name == slot_name(policy.slot, node.name);
        if (is_ours && !has_slot(local, name)) return change_standby_slots(context, "");
    }
}

void keep_standby_slots(DecisionContext& context) {
    const auto& [view, state, policy, local, serving, decision] = context;
    if (!manages_standby_slots(context) || own_slots(local).empty()) return forget_missing_standby_slots(context);
    std::string wanted;
    for (const auto& slot : streaming_slots(context, local)) add_name(wanted, slot);
    if (wanted == *local.synchronized_standby_slots) return;
    // Subscribers wait for the last standby like commits do.
    const auto give_up_at = state.unsynced_since.value_or(view.at) + policy.sync_degrade_after;
    const bool commits_alone = policy.sync_adaptive && local.synchronous_standby_names.value_or("").empty();
    if (wanted.empty() && policy.sync_strict && !commits_alone) return;
    if (wanted.empty() && !commits_alone && view.at < give_up_at) return context.look_again(give_up_at);
    change_standby_slots(context, wanted);
}

void keep_slots_synced(DecisionContext& context, const Observation& primary) {
    const auto& local = context.local;
    prepare_standby_slots(context, primary);
    const auto theirs = own_slots(primary);
    if (!local.syncs_slots || theirs.empty()) return;
    // Of a former primary: in their place no copy can be made.
    std::string stale;
    for (const auto& name : own_slots(local))
        if (std::ranges::contains(theirs, name)) add_name(stale, name);
    if (!*local.syncs_slots || !stale.empty()) {
        context.say(Rule::slots_not_synced, local.node, stale.empty() ? Facts{} : Facts{{"slots", stale}});
        context.act(ActionKind::sync_slots, local.node, stale);
    } else if (local.primary_conninfo && !local.primary_conninfo->contains("dbname=")) {
        context.say(Rule::slots_not_synced, local.node, {{"missing", "dbname"}});
        context.act(ActionKind::follow, primary.node);
    }
}

}  // namespace pgcm::failover
