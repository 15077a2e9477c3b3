#include "failover/repair.hpp"

#include <algorithm>

#include "failover/decision_context.hpp"

namespace pgcm::failover {

// The directory is inspected only while the server is down, so an older inspection may show a repair that is long over.
static bool has_unusable_directory(const View& view, const State& state) {
    const auto* local = view.local_node();
    if (local == nullptr || local->reach == Reach::accepting || !view.host) return false;
    return view.host->rewinding && view.host->looked_at >= state.local_down_since.value_or(local->asked_at);
}

bool is_under_repair(const View& view, const State& state) {
    return state.operation == name_of(ActionKind::rejoin) || has_unusable_directory(view, state);
}

bool awaits_new_source(const View& view, const State& state) {
    return !state.operation && has_unusable_directory(view, state) && view.host->process == Process::stopped;
}

bool is_to_be_replaced(const NodeName& node, const View& view) {
    return node == view.local && view.operation && is_being_rebuilt(*view.operation) &&
           (!view.operation->has_all_commits || !view.operation->why.starts_with(unusable_clone_prefix));
}

// The source was elected with every commit of the earlier terms, so all of those lie before its promotion.
std::optional<Progress> acknowledged_limit(const PromotionMark& source, const std::vector<TimelineSwitch>& history,
                                           const OverwrittenWal& own) {
    const bool is_current_marker = !history.empty() && history.back().timeline < source.timeline;
    if (!is_current_marker || own.term.value_or(0) >= source.term) return std::nullopt;

    // A promotion that had been superseded completed late, after the node had streamed from the source.
    const auto left = std::ranges::find(own.history, source.timeline, &TimelineSwitch::timeline);
    if (left != own.history.end()) return Progress{source.term, left->end};

    const bool skips_source = own.timeline > source.timeline && !own.history.empty();
    if (own.timeline >= source.timeline && !own.number_reused && !skips_source) return std::nullopt;
    return Progress{own.term.value_or(source.term - 1), history.back().end};
}

// pg_rewind and pg_basebackup notice a lost host only after half a minute, and a frozen one after many. Until then the
// node could give no promise. A source that is back within lease.ttl spares it a clone.
void abandon_hopeless_rejoin(DecisionContext& context) {
    const auto& [view, state, policy, local, serving, decision] = context;
    if (!state.rejoin_source || !context.under_lease()) return;

    const bool is_replaced = serving.size() == 1 && serving.front()->node != state.rejoin_source &&
                             leads_by_lease(context, *serving.front());
    // The local server counts too: it runs while a clone is made beside it.
    const bool has_candidate =
        std::ranges::any_of(view.nodes, [](const Observation& node) { return accepts_as(Role::standby, node); });
    const auto* source = view.find(*state.rejoin_source);
    const bool is_catching_up =
        source != nullptr && accepts_as(Role::standby, *source) && policy.find(source->node)->nofailover;
    const bool is_lost =
        !is_catching_up && state.no_primary_since && view.at >= *state.no_primary_since + policy.lease_ttl;
    if (!is_replaced && !(is_lost && has_candidate)) return;

    context.say(Rule::rejoin_source_lost, state.rejoin_source);
    context.act(ActionKind::fence, local.node);
    context.decision.fence_at = view.at;
}

}  // namespace pgcm::failover
