#pragma once
// Recognizes the slots that a standby keeps for its promotion (agent/slot_plan.hpp). They are inactive by design, and
// the WAL that they retain is reported for the primary's slot.
#include <algorithm>

#include "model/relay.hpp"

namespace pgcm {

// Whether that slot of the node's inventory is such a copy, and at most `tolerance` bytes behind the primary's.
inline bool is_current_slot_copy(const Slot& slot, const Observation& node, const View& view, const Policy& policy,
                                 std::uint64_t tolerance) {
    if (!slot.physical || slot.active || !accepts_as(Role::standby, node)) return false;

    // Those of running nodes stay at the last restartpoint, which may be any distance behind.
    for (const auto* group : {&policy.nodes, &policy.copies})
        for (const auto& member : *group)
            if (slot_name(policy.slot, member.name) == slot.name)
                return !may_relay_to(node.node, member, policy) && has_session(node, agent_session(node.node));

    const auto serving = primaries(view, cluster_system(view));
    if (serving.size() != 1 || node.max_replication_slots == 0) return false;

    const auto here = std::ranges::find(node.slots, slot.name, &Slot::name);
    if (here == node.slots.end()) return true;  // dropped since the inventory

    const auto& originals = serving.front()->slots;
    const auto there = std::ranges::find(originals, slot.name, &Slot::name);
    if (there == originals.end() || !there->restart_lsn || !here->restart_lsn || here->wal_status == "lost")
        return false;
    return bytes_between(*here->restart_lsn, std::min(*there->restart_lsn, node.replayed.value_or(Lsn{}))) <= tolerance;
}

}  // namespace pgcm
