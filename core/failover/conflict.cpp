#include "failover/conflict.hpp"

#include <algorithm>

#include "failover/elect.hpp"
#include "failover/promises.hpp"

namespace pgcm::failover {
namespace {

// A standby that is started without standby.signal has a marker too: the one it replayed from its primary.
bool has_own_marker(const Observation& node, const std::vector<const Observation*>& serving) {
    return term_of(node) && std::ranges::count(serving, node.mark, &Observation::mark) == 1;
}

// The primaries that conflict.keep chooses from.
std::vector<const Observation*> contenders(const DecisionContext& context) {
    auto elected = context.serving;
    std::erase_if(elected, [&](const Observation* node) {
        if (node == &context.local) return context.decision.says.unelected;
        const auto status = word_of(node->node, context.view, context.policy);
        // An agent that has never seen a single primary knows as little of the others as of its own node.
        return status ? status->unelected : context.decision.says.unelected && !context.state.last_primary;
    });
    return elected.empty() ? context.serving : elected;
}

// Without a marker, only the node's agent can tell a manual failover from a standby that promoted itself.
bool has_unknown_origin(const Observation& node, const DecisionContext& context) {
    const bool agent_missing = node.sessions && !has_session(node, agent_session(node.node));
    return (agent_missing || context.local.hides_agent_status) && !has_own_marker(node, context.serving);
}

}  // namespace

bool is_unelected(const View& view, const State& state, const std::vector<const Observation*>& serving) {
    const auto* local = view.local_node();
    if (serving.size() < 2 || !accepts_as(Role::primary, *local)) return false;

    const bool was_sole_primary = state.last_primary == local->node && state.last_timeline == local->timeline;
    const bool marker_pending = view.operation && view.operation->operation == name_of(ActionKind::promote);
    return !was_sole_primary && !marker_pending && !has_own_marker(*local, serving);
}

void track_self_promotion(State& state, const View& view, const Policy& policy,
                          const std::vector<const Observation*>& serving) {
    const auto* local = view.local_node();
    if (local == nullptr) return;

    if (is_unelected(view, state, serving)) {
        // After an outage, or while this agent was stopped, an operator may have moved the clients to this node.
        const auto recently = view.at - 2 * (policy.scan_period + policy.probe_timeout);
        if (state.sole_primary_seen_at >= recently) state.promoted_itself = local->timeline;
    } else if (accepts_as(Role::primary, *local) || local->wal_receiver) {
        state.promoted_itself.reset();
    }

    if (serving.empty()) state.sole_primary_seen_at.reset();
    if (serving.size() == 1) state.sole_primary_seen_at = view.at;
}

ConflictOutcome resolve_conflict(DecisionContext& context) {
    const auto& [view, state, policy, local, serving, decision] = context;
    const auto stay = [&](Rule rule, std::optional<NodeName> node = {}, Facts facts = {}) {
        context.say(rule, std::move(node), std::move(facts));
        return ConflictOutcome::stay;
    };
    if (serving.size() < 2) return ConflictOutcome::stay;
    if (policy.keep == ConflictKeep::manual) return stay(Rule::conflict_manual);

    // A primary that somebody promoted by hand beside it has no lease, and is stopped by its own agent.
    const auto eligible = contenders(context);
    const auto stays = has_lease(context) ? local.node : keeper(eligible, policy);
    if (!stays) return stay(Rule::conflict_undecided, {}, {{"keep", std::string(name_of(policy.keep))}});
    if (*stays == local.node) return stay(Rule::conflict_keeps, local.node);

    // Where the agents cannot know which primary has the clients, the operator decides.
    if (!state.promoted_itself) {
        if (!std::ranges::contains(eligible, &local)) return stay(Rule::conflict_unelected, local.node);
        if (has_unknown_origin(*view.find(*stays), context)) return stay(Rule::conflict_unelected, stays);
    }

    // Sizes are measured at different moments: with two that are nearly equal each may take itself for the loser. They
    // step down one after the other, and the second one then sees that there is no conflict any more.
    const auto in_turn = place_of(local.node, policy) * (2 * policy.scan_period + policy.probe_timeout);
    const auto until = state.conflict_since.value_or(view.at) + policy.conflict_after + in_turn;
    if (view.at < until) {
        context.wait(Rule::conflict_wait, until, {{"keeps", stays->str()}});
        return ConflictOutcome::stay;
    }

    context.say(Rule::conflict_loses, local.node, {{"keeps", stays->str()}});
    if (!policy.managed) return stay(Rule::not_managed, local.node);
    context.act(ActionKind::rejoin, stays);
    return ConflictOutcome::step_down;
}

}  // namespace pgcm::failover
