#include "failover/switchover_cascade.hpp"

#include <algorithm>

#include "failover/decide.hpp"
#include "failover/decision_context.hpp"
#include "failover/manual_checks.hpp"
#include "failover/sync_names.hpp"
#include "model/sync_set.hpp"

namespace pgcm::failover {
namespace {

// The target, and as many more as commits wait for, in the order of the membership.
std::vector<NodeName> staying_standbys(const Observation& primary, const NodeName& target, const Policy& policy) {
    const auto names = read_sync_names(primary.synchronous_standby_names.value_or(""));
    int missing = names.value_or(SyncSet{}).count;
    if (may_be_waited_for(target, primary.node, policy)) missing -= 1;

    std::vector<NodeName> staying{target};
    for (const auto& node : policy.nodes) {
        if (missing == 0 || node.name == target || !may_be_waited_for(node.name, primary.node, policy)) continue;
        staying.push_back(node.name);
        missing -= 1;
    }
    return staying;
}

}  // namespace

std::vector<NodeName> cascading_standbys(const Observation& primary, const View& view, const State& state,
                                         const Policy& policy) {
    const auto& request = primary.switchover;
    if (!state.by_promises || !request || !stands(*request, view)) return {};
    // By the clock of the primary too: its agent ignores an expired request, and the standbys would never return.
    if (primary.server_time >= request->until) return {};
    if (request->from != primary.node || request->timeline != primary.timeline) return {};
    if (!against_switchover(view, state, policy, request->to).empty()) return {};
    // Subscribers would wait for the inactive slot of a standby that has left, and hold up the shutdown.
    if (!primary.failover_slots.empty() && !primary.synchronized_standby_slots.value_or("").empty()) return {};

    const auto staying = staying_standbys(primary, request->to, policy);
    std::vector<NodeName> cascading;
    for (const auto& node : view.nodes) {
        if (std::ranges::contains(staying, node.node)) {
            if (!can_be_synchronous(node, primary, policy)) return {};  // commits would block
            continue;
        }
        const bool has_moved = accepts_as(Role::standby, node) && points_at(node, *policy.find(request->to));
        if (has_moved || streams(node, primary, policy)) cascading.push_back(node.node);
    }
    return cascading;
}

void cascade_from_target(DecisionContext& context, const SwitchoverRequest& request) {
    context.say(Rule::switchover_asked, request.to, {{"from", request.from.str()}, {"by", request.by}});
    // Commits depend on the target now, so its loss must be noticed soon.
    context.look_again(context.view.at + soon);

    // Both stream from one primary, so their WAL needs no comparison.
    if (!points_at(context.local, *context.policy.find(request.to)))
        context.act(ActionKind::follow, request.to, std::string(has_no_less));
}

}  // namespace pgcm::failover
