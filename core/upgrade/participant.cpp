#include "upgrade/participant.hpp"
#include "failover/promises.hpp"
#include "failover/sync_names.hpp"

namespace pgcm::upgrade {

// Null until the coordinator has completed the start of one.
const Copy* UpgradeParticipant::served_copy() const {
    if (!operation::has_acting_agent(coordinator()) &&
        !has_session(coordinator(), std::string{postgres::serving_session}))
        return nullptr;
    return major_version_of(coordinator()) == record_.new_copy.version ? &record_.new_copy : &record_.old_copy;
}

// For a session whose absence the others take for a complete copy.
Result<void> UpgradeParticipant::show_or_fail(std::string_view prefix) {
    if (coordinator().reach != Reach::accepting) return {};
    return cluster_.open_session(record_.coordinator, operation::session_of(prefix, *config().local));
}

Result<void> UpgradeParticipant::show_whether_copying(bool is_copying) {
    if (is_copying) return show_or_fail(copying_session);
    if (has_session(coordinator(), operation::session_of(copying_session, *config().local))) hide(copying_session);
    return {};
}

// Time for each standby before this one to show that it has begun. Those that commits wait for come first.
milliseconds UpgradeParticipant::head_start_of_others() const {
    const auto& policy = config().policy;
    const auto rank_of = [&](const NodeName& node) {
        return std::pair{!failover::may_be_waited_for(node, record_.coordinator, policy), node};
    };
    const auto is_earlier = [&](const Observation& node) {
        return node.node != record_.coordinator && rank_of(node.node) < rank_of(local().node);
    };
    return 5s * std::ranges::count_if(cluster_.view().nodes, is_earlier);
}

// If all standbys deleted their new copies at once, the loss of the primary's host would leave no data at all.
bool UpgradeParticipant::is_turn_to_delete() const {
    const auto& nodes = cluster_.view().nodes;
    const auto has_old_data = [this](const Observation& node) {
        return major_version_of(node) == record_.old_copy.version;
    };
    const auto has_no_data = [this](const Observation& node) {
        return has_session(coordinator(), operation::session_of(postgres::unseeded_session, node.node));
    };
    if (std::ranges::count_if(nodes, has_old_data) >= 2) return true;
    return cluster_.clock().now() >= *lacks_space_since_ + head_start_of_others() &&
           std::ranges::none_of(nodes, has_no_data);
}

Result<void> UpgradeParticipant::restore_in_turn(const NodeName& primary) {
    if (!lacks_space_since_) {
        if (!must_delete_new_copy()) return restore_old_copy(primary);
        lacks_space_since_ = cluster_.clock().now();
    }
    if (!is_turn_to_delete()) return {};

    // Only for one attempt, so that a clone that always fails does not keep the others, and the commits, waiting.
    if (auto shown = show_or_fail(postgres::unseeded_session); !shown) return shown;
    auto restored = restore_old_copy(primary);
    hide(postgres::unseeded_session);
    return restored;
}

Result<void> UpgradeParticipant::follow_coordinator() {
    const auto* served = served_copy();
    const bool needs_new_copy = served == &record_.new_copy && !record_.is_cloned;
    const bool needs_old_copy = served == &record_.old_copy && record_.is_old_copy_spent;
    // Before the session of the hold, which alone tells the coordinator that this copy is complete.
    if (auto shown = show_whether_copying(needs_new_copy || needs_old_copy || !is_complete()); !shown)
        return host_.hold_agent().and_then([&] { return shown; });
    if (auto held = hold(); !held) return held;

    if (needs_new_copy) return clone();
    // A majority may have been released without this node, and have replaced the coordinator since.
    if (needs_old_copy)
        return cluster_.primary().and_then([this](const NodeName& primary) { return restore_in_turn(primary); });
    if (served != nullptr) return select(*served).and_then([this] { return start(); });

    // Without a running server, the keeper could not be asked for its old copy.
    const bool is_old_copy_wanted =
        (!is_complete() && !host_.is_running()) || has_session(local(), std::string{postgres::old_copy_session});
    if (config().local == record_.keeper && is_old_copy_wanted)
        return select(record_.old_copy).and_then([this] { return host_.start(false); });
    return is_complete() ? start() : Result<void>{};
}

bool UpgradeParticipant::may_leave() const {
    using Kind = operation::PlannedStepKind;
    const auto planned = coordinator().planned.value_or(PlannedSummary{});
    const bool is_about_to_stop = accepts_as(Role::primary, coordinator()) && planned.id == record_.operation.id &&
                                  (planned.step == name_of(Kind::hold) || planned.step == name_of(Kind::stop));
    const bool has_its_version = served_copy() == (is_on_new_copy() ? &record_.new_copy : &record_.old_copy);
    return operation::has_acting_agent(coordinator()) && has_its_version && is_complete() && !is_about_to_stop;
}

const Observation* source_of_old_data(const View& view, const UpgradeRecord& record) {
    const Observation* source = nullptr;
    for (const auto& node : view.nodes) {
        if (major_version_of(node) != record.old_copy.version) continue;
        if (node.node == record.keeper) return &node;
        if (operation::has_acting_agent(node)) source = &node;  // one that is still held may yet link its files
    }
    return source;
}

void Abandonment::apply_to(State& state) const {
    state.asked = std::max(state.asked, term);
    if (needs_no_comparison && !keeps_new_copy) state.memory_lost = false;
}

Abandonment plan_abandonment(operation::Host& host, const UpgradeRecord& record, bool is_on_new_copy,
                             bool has_new_files) {
    const auto& view = host.cluster().probe();
    const auto primary = host.cluster().primary();
    const bool is_coordinator = view.local == record.coordinator;
    Abandonment plan;

    // The coordinator may have promoted its old copy, in a term that no other node has seen. On its return that would
    // overrule a primary of a lower term, and lose its commits. No agent uses up this many terms while the hold begins.
    constexpr Term margin = 1000;
    if (!is_coordinator && !primary)
        plan.term = std::max(record.term, failover::highest_term(view, State{}, host.config().policy)) + margin;
    // Of two nodes, no second standby will come. The old copy had all WAL before the new one was made.
    plan.needs_no_comparison = !is_coordinator && host.config().nodes.size() == 2 && record.has_new_data;
    if (host.request() == LocalRequest::abandon_to_old || !has_new_files) return plan;

    const auto runs_new_version = [&](const NodeName& name) {
        return major_version_of(*view.find(name)) == record.new_copy.version;
    };
    // A standby confirms commits a moment before its record says that it is complete.
    const bool is_complete = is_coordinator ? record.has_new_data : record.is_cloned || runs_new_version(*view.local);
    // The others may have abandoned a rollback that had reached only this node.
    const bool is_in_use = is_on_new_copy || (primary && runs_new_version(*primary));
    // The keeper may be lost, and the new copy is then all that a node with a spent one has.
    plan.keeps_new_copy = record.is_old_copy_spent || (is_complete && is_in_use);
    return plan;
}

}  // namespace pgcm::upgrade
