#include "agent/slot_plan.hpp"
#include "model/relay.hpp"
#include "model/reserved_slot.hpp"
#include "model/slot_names.hpp"

#include <algorithm>
#include <utility>

namespace pgcm::agent {
namespace {

// WAL is removed by the segment, so a smaller step than its usual size would cost a login and free nothing.
constexpr std::uint64_t slot_step_bytes = 16U << 20U;

bool is_permanent_physical(const Slot& slot) {
    return slot.physical && !slot.temporary && slot.name != reserved_slot;
}

bool is_invalidated(const Slot& slot) {
    return slot.wal_status == "lost";
}

const Slot* find_physical_slot(const Observation* node, const std::string& name) {
    if (node == nullptr) return nullptr;
    const auto found = std::ranges::find(node->slots, name, &Slot::name);
    return found != node->slots.end() && is_permanent_physical(*found) ? &*found : nullptr;
}

bool is_slot_active(const Observation* node, const std::string& name) {
    const auto* slot = find_physical_slot(node, name);
    return slot != nullptr && slot->active;
}

// A copy that was made while its consumer was behind begins beyond the original. The archive slot has no consumer.
bool keeps_wal_of(const Slot& copy, const Slot& original) {
    if (original.name == archive_slot || !original.restart_lsn || is_invalidated(original)) return true;
    return copy.restart_lsn && !is_invalidated(copy) && *copy.restart_lsn <= *original.restart_lsn;
}

// A consumer that has moved may have left a dead connection behind, but that slot stands still. If both advance, there
// are two consumers, and the local slot must not follow the other one.
SlotHistory history_while_both_are_active(const SlotHistory& before, const Slot& local, const Slot& on_primary) {
    const SlotPositions now{local.restart_lsn.value_or(Lsn{}), on_primary.restart_lsn.value_or(Lsn{})};
    const auto first = before.both_active_at.value_or(now);
    if (now.local > first.local && now.on_primary > first.on_primary) return {SlotOrigin::site};
    return {.origin = SlotOrigin::used, .both_active_at = first};
}

// By a consumer that no probe finds connected, or by pg_replication_slot_advance().
bool has_advanced(const std::optional<IdleOnPrimary>& before, const std::optional<IdleOnPrimary>& now) {
    return before && now && now->timeline == before->timeline && now->position > before->position;
}

class SlotPlanner {
  public:
    SlotPlanner(const View& view, const Policy& policy, SlotChanges allowed)
        : view_(view), policy_(policy), allowed_(allowed), local_(*view.local_node()) {
        const auto serving = primaries(view, cluster_system(view));
        if (serving.size() == 1) primary_ = serving.front();
        if (policy.slot.empty()) return;

        for (const auto* group : {&policy.nodes, &policy.copies})
            for (const auto& node : *group) members_[slot_name(policy.slot, node.name)] = &node;
        is_promotable_ = policy.find_copy(local_.node) == nullptr && !policy.find(local_.node)->nofailover;
    }

    SlotPlan run(const SlotLedger& before) {
        for (const auto& slot : local_.slots) {
            if (!slot.physical && before.contains(slot.name)) drop_logical_copy(slot, before.at(slot.name));
            if (!is_permanent_physical(slot)) continue;
            plan_.ledger[slot.name] = history_of(slot, before);
            if (primary_ == nullptr || slot.active) continue;
            if (primary_ == &local_)
                maintain_on_primary(slot);
            else
                maintain_on_standby(slot);
        }
        if (primary_ != nullptr && primary_ != &local_ && is_promotable_) create_missing();
        return std::move(plan_);
    }

  private:
    // Only a session in its database could advance it. After a failover it would repeat all changes since the takeover.
    void drop_logical_copy(const Slot& slot, const SlotHistory& history) {
        const bool is_synchronized = std::ranges::contains(local_.failover_slots, slot.name, &FailoverSlot::name);
        if (history.origin != SlotOrigin::copy || local_.role != Role::standby || slot.active || is_synchronized)
            return;

        plan_.ledger[slot.name] = history;
        if (primary_ != nullptr && std::ranges::contains(primary_->slots, slot.name, &Slot::name))
            add(SlotStepKind::drop_logical, slot.name);
    }

    SlotHistory history_of(const Slot& slot, const SlotLedger& before) const {
        using enum SlotOrigin;
        if (members_.contains(slot.name)) return {member};

        const bool on_primary = local_.role == Role::primary;
        const auto known = before.find(slot.name);
        if (known == before.end()) return {on_primary ? original : site};

        auto history = known->second;
        if (history.origin == site) return history;
        // pgcm cannot have taken the reservation away: somebody has replaced the copy.
        if (history.left_at && !slot.restart_lsn && !is_invalidated(slot)) return {on_primary ? original : site};

        const auto* there = on_primary ? nullptr : find_physical_slot(primary_, slot.name);
        if (slot.active && there != nullptr && there->active)
            return history_while_both_are_active(history, slot, *there);
        history.both_active_at.reset();

        const bool was_consumed = slot.active || (history.left_at && slot.restart_lsn > history.left_at);
        if (on_primary && (was_consumed || history.origin == used)) return {original};
        if (was_consumed) return {used};
        if (history.origin == member) return history;

        // An original may hold the only WAL from which its consumer can continue.
        const auto last_seen =
            std::exchange(history.successor, history.origin == original ? seen(there) : std::nullopt);
        const bool is_consumed_there =
            there != nullptr && (there->active || has_advanced(last_seen, history.successor));
        if (is_consumed_there || (there != nullptr && history.origin == original && keeps_wal_of(*there, slot))) {
            history.consumer_node = (is_consumed_there ? primary_->node : local_.node).str();
            history.origin = copy;
        }
        if (history.origin == copy && !history.left_at) history.left_at = slot.restart_lsn;
        history.from_standby =
            history.origin == copy && (!on_primary || (history.from_standby && is_invalidated(slot)));
        return history;
    }

    std::optional<IdleOnPrimary> seen(const Slot* on_primary) const {
        if (on_primary == nullptr || !on_primary->restart_lsn || !primary_->timeline) return std::nullopt;
        return IdleOnPrimary{*primary_->timeline, *on_primary->restart_lsn};
    }

    // The standby from which a cascaded node is configured to stream, while it is one. For a passive node, the one from
    // which it streams.
    const Observation* relay_of(const NodePolicy& node) const {
        const auto slot = slot_name(policy_.slot, node.name);
        const Observation* found = nullptr;
        for (const auto* relay : view_.servers()) {
            if (!may_relay_to(relay->node, node, policy_) || !accepts_as(Role::standby, *relay)) continue;
            if (is_slot_active(relay, slot)) return relay;
            if (node.follows) found = relay;
        }
        return found;
    }

    // A passive node that is down will return to this relay, unless it streams from elsewhere by then.
    bool waits_here_for(const NodePolicy& node, const std::string& slot) const {
        if (!may_relay_to(local_.node, node, policy_)) return false;
        return node.follows || (!is_slot_active(primary_, slot) && relay_of(node) == nullptr);
    }

    // The slot that the local one is to follow. Empty: a standby needs none of this name.
    std::optional<Slot> source_slot(const std::string& name) const {
        const auto* source = find_physical_slot(primary_, name);
        if (const auto member = members_.find(name); member != members_.end()) {
            const auto& node = *member->second;
            if (!is_promotable_ || node.name == local_.node) return std::nullopt;
            // The primary has no slot for itself, but needs one on its successor to rejoin.
            if (node.name == primary_->node) return Slot{name, true, true, local_.replayed, {}, {}};

            const auto* relayed = find_physical_slot(relay_of(node), name);
            if (relayed != nullptr && (source == nullptr || !source->active)) source = relayed;
        }
        const auto valid = source == nullptr || is_invalidated(*source) ? std::nullopt : std::optional{*source};
        return name == archive_slot ? at_unarchived_wal(valid) : valid;
    }

    // The primary's slot may have been invalidated, and then created anew beyond WAL that is not archived yet.
    std::optional<Slot> at_unarchived_wal(std::optional<Slot> source) const {
        if (!primary_->archives || policy_.slot.empty()) return source;

        const auto unarchived = primary_->unarchived.value_or(Lsn{});
        if (!source) source = Slot{std::string{archive_slot}, true, false, unarchived, {}, {}};
        source->restart_lsn = std::min(source->restart_lsn.value_or(unarchived), unarchived);
        return source;
    }

    // What a promotion has left here that no consumer comes for.
    void maintain_on_primary(const Slot& slot) {
        const auto& history = plan_.ledger.at(slot.name);
        if (slot.name == archive_slot) hold(slot);
        if (history.origin == SlotOrigin::member) {
            const auto member = members_.find(slot.name);
            if (member == members_.end() || is_slot_active(relay_of(*member->second), slot.name))
                add(SlotStepKind::expire, slot.name);
        } else if (history.from_standby && slot.name != archive_slot) {
            // From PostgreSQL 18 on it would reject its consumer, even if the WAL is still there. One that is
            // invalidated on the primary stays so, as the site's limits intend.
            recreate(slot);
        } else if (history.origin == SlotOrigin::copy) {
            // A consumer that is tied to a host goes on streaming from the former primary.
            const auto stayed_on = NodeName::make(history.consumer_node);
            const auto* source = stayed_on ? find_physical_slot(view_.find(*stayed_on), slot.name) : nullptr;
            if (source != nullptr && source->active && !is_invalidated(slot)) advance(slot, *source);
        }
    }

    void maintain_on_standby(const Slot& slot) {
        const auto member = members_.find(slot.name);
        if (member != members_.end() && waits_here_for(*member->second, slot.name)) return;

        const auto origin = plan_.ledger.at(slot.name).origin;
        const bool is_of_a_node = origin == SlotOrigin::member || has_own_prefix(policy_.slot, slot.name);
        if (!is_of_a_node && origin != SlotOrigin::copy) return;

        const auto source = source_slot(slot.name);
        if (!source) return add(is_of_a_node ? SlotStepKind::expire : SlotStepKind::drop, slot.name);

        const bool cannot_advance = is_invalidated(slot) || (!slot.restart_lsn && source->restart_lsn);
        // hot_standby_feedback passes a slot's xmin on to the primary, where it would hold back VACUUM for ever. A new
        // slot begins at the last restartpoint, so the old one stays while its consumer is away and needs older WAL.
        const bool has_stale_xmin = slot.holds_xmin && source->active;
        if (allowed_ == SlotChanges::all && (cannot_advance || has_stale_xmin)) {
            recreate(slot);
        } else if (!cannot_advance) {
            hold(slot);
            advance(slot, *source);
        }
    }

    void recreate(const Slot& slot) {
        if (allowed_ == SlotChanges::all) plan_.ledger.at(slot.name).left_at.reset();
        add(SlotStepKind::recreate, slot.name);
    }

    void hold(const Slot& slot) {
        if (allowed_ != SlotChanges::none && slot.restart_lsn && !is_invalidated(slot)) plan_.held.push_back(slot.name);
    }

    void advance(const Slot& slot, const Slot& source) {
        const auto limit = local_.role == Role::primary ? local_.written : local_.replayed;
        if (allowed_ == SlotChanges::none || !slot.restart_lsn || !source.restart_lsn || !limit) return;

        const Lsn to{std::min(*source.restart_lsn, *limit).value / slot_step_bytes * slot_step_bytes};
        if (to <= *slot.restart_lsn) return;

        // A running node may be ahead of this one at a failover. After pg_rewind it replays from the last checkpoint
        // that both have in common.
        auto& history = plan_.ledger.at(slot.name);
        const bool may_need_rewind = history.origin == SlotOrigin::member && source.active;
        if (history.origin == SlotOrigin::copy) history.left_at = to;
        plan_.steps.push_back(
            {may_need_rewind ? SlotStepKind::advance_to_restartpoint : SlotStepKind::advance, slot.name, to});
    }

    bool is_name_taken(const std::string& name) const { return std::ranges::contains(local_.slots, name, &Slot::name); }

    // The nodes come first: without their slots a new primary has no standby, and commits block.
    void create_missing() {
        if (allowed_ != SlotChanges::all) return;

        auto room = local_.max_replication_slots - std::ssize(local_.slots);
        for (const auto& [name, node] : members_) {
            if (node->name == local_.node || is_name_taken(name)) continue;
            if (room > 0 && node->follows != local_.node && source_slot(name)) add(SlotStepKind::create, name);
            --room;
        }
        if (room < 0) return make_room(-room);

        // PostgreSQL copies these itself, and fails if there is no room.
        room -= std::ranges::count_if(primary_->failover_slots,
                                      [this](const FailoverSlot& slot) { return !is_name_taken(slot.name); });
        for (const auto& slot : primary_->slots) {
            // The server of a removed node may still point here, and would keep a copy of its slot active for ever.
            const bool is_of_a_node = members_.contains(slot.name) || has_own_prefix(policy_.slot, slot.name);
            const bool is_wanted = is_permanent_physical(slot) && !is_invalidated(slot) && !is_of_a_node;
            if (room <= 0 || !is_wanted || is_name_taken(slot.name)) continue;

            plan_.ledger[slot.name] = {SlotOrigin::copy, std::nullopt, primary_->node.str()};
            add(slot.restart_lsn ? SlotStepKind::create : SlotStepKind::create_unreserved, slot.name);
            --room;
        }
    }

    void make_room(std::ptrdiff_t needed) {
        for (const auto& [name, history] : plan_.ledger) {
            if (needed == 0 || history.origin != SlotOrigin::copy) continue;
            std::erase_if(plan_.steps, [&dropped = name](const SlotStep& step) { return step.slot == dropped; });
            add(SlotStepKind::drop, name);
            --needed;
        }
    }

    void add(SlotStepKind kind, const std::string& slot) {
        if (allowed_ == SlotChanges::all) plan_.steps.push_back({kind, slot});
    }

    const View& view_;
    const Policy& policy_;
    SlotChanges allowed_;
    const Observation& local_;
    const Observation* primary_ = nullptr;              // null unless there is exactly one
    std::map<std::string, const NodePolicy*> members_;  // by the name of their slot
    bool is_promotable_ = false;                        // and pgcm manages slots at all
    SlotPlan plan_;
};

}  // namespace

SlotPlan plan_slots(const View& view, const Policy& policy, const SlotLedger& ledger, SlotChanges allowed) {
    return SlotPlanner{view, policy, allowed}.run(ledger);
}

}  // namespace pgcm::agent
