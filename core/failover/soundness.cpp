#include "failover/soundness.hpp"

#include <algorithm>
#include "failover/agent_reports.hpp"
#include "failover/manual_checks.hpp"
#include "failover/promises.hpp"
#include "failover/repair.hpp"
#include "model/agent_status.hpp"
#include "model/alert.hpp"

namespace pgcm::failover {

static bool reports_alert(AlertCode code, const NodeName& node, const View& view) {
    const auto item = " alert=" + std::string{name_of(code)};
    return std::ranges::any_of(status_messages(node, view),
                               [&](std::string_view message) { return message.contains(item); });
}

bool has_other_libraries(const NodeName& node, const View& view) {
    return reports_alert(AlertCode::libraries_differ, node, view);
}

bool reports_damage(const NodeName& node, const View& view) {
    return reports_alert(AlertCode::not_serving, node, view);
}

std::optional<Reason> missing_route(const NodeName& node, const View& view) {
    for (const auto& alert : host_alerts_of(*view.find(node), view))
        if (alert.code == AlertCode::not_routed) return Reason{Rule::not_routed, node, alert.facts};
    return std::nullopt;
}

// Rewinds and clones would spread the damage of one that would not start.
bool is_sound(const NodeName& node, const View& view, const Policy& policy) {
    return !has_other_libraries(node, view) && !reports_damage(node, view) && !is_to_be_replaced(node, view) &&
           !reports_alert(AlertCode::start_would_fail, node, view) &&
           !reports_alert(AlertCode::not_routed, node, view) &&
           word_of(node, view, policy).value_or(Word{}).sick != Sickness::not_serving;
}

Reason defect_of(const NodeName& node, const View& view) {
    if (has_other_libraries(node, view)) return {Rule::libraries_differ, node, {}};
    return missing_route(node, view).value_or(Reason{Rule::not_serving, node, {}});
}

bool yields_to_sound_standby(const Observation& node, const View& view, const State& state, const Policy& policy) {
    // Without a lease, agents that disagree about this could promote two nodes.
    if (policy.quorum != Quorum::majority || is_sound(node.node, view, policy)) return false;
    if (const auto* asked = asked_of_the_lost(view, state); asked != nullptr && asked->to == node.node) return false;

    const auto timeout = policy.failover_after + policy.lease_ttl + policy.follow_check_after;
    if (view.at >= state.no_primary_since.value_or(view.at) + timeout) return false;
    return std::ranges::any_of(view.nodes, [&](const Observation& other) {
        return accepts_as(Role::standby, other) && other.timeline == node.timeline &&
               word_of(other.node, view, policy) && !policy.find(other.node)->nofailover &&
               is_sound(other.node, view, policy);
    });
}

bool needs_forced_switchover(const Observation& target, const Observation& primary, const View& view) {
    const auto only_target = [&](auto has_defect) {
        return has_defect(target.node, view) && !has_defect(primary.node, view);
    };
    return only_target(has_other_libraries) || only_target(reports_damage) || only_target(missing_route);
}

}  // namespace pgcm::failover
