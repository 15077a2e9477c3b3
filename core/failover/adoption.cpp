#include "failover/adoption.hpp"

#include <algorithm>

#include "failover/promises.hpp"
#include "model/promise_tag.hpp"

namespace pgcm::failover {
namespace {

bool has_no_more_wal(const Observation& standby, const Observation& local) {
    return position(standby) && position(standby) <= position(local);
}

// An agent that has only lost its session is back by then, and may be about to promote or repoint its server.
bool has_lost_agent(const Observation& standby, const DecisionContext& context) {
    const auto& [view, state, policy, local, serving, decision] = context;
    const auto& name = standby.node.str();
    return state.agentless_since.contains(name) &&
           view.at >= state.agentless_since.at(name) + policy.scan_period + policy.probe_timeout;
}

bool can_adopt(const Observation& standby, Term term, const DecisionContext& context) {
    const auto& [view, state, policy, local, serving, decision] = context;
    if (standby.node == local.node || !accepts_as(Role::standby, standby) || standby.detached) return false;
    if (!has_lost_agent(standby, context) || is_adopted(standby, term, view, policy)) return false;

    const bool has_same_history = receives_from(standby, *policy.find(local.node)) ||
                                  (standby.timeline == local.timeline && standby.mark == local.mark);
    return has_same_history && has_no_more_wal(standby, local);
}

}  // namespace

std::optional<Promise> tagged_promise(const Observation& standby, const Policy& policy) {
    const auto* upstream = upstream_of(standby, policy);
    if (!accepts_as(Role::standby, standby) || upstream == nullptr || !standby.primary_conninfo) return std::nullopt;

    // An agent of an earlier release leaves the tag in place when it follows another node.
    Promise promise{tagged_term(*standby.primary_conninfo), upstream->name};
    if (!standby.primary_conninfo->contains(promise_tag(promise))) return std::nullopt;
    return promise;
}

bool is_adopted(const Observation& standby, Term term, const View& view, const Policy& policy) {
    const auto& local = *view.local_node();
    return standby.sessions && !has_session(standby, agent_session(standby.node)) &&
           tagged_promise(standby, policy) == Promise{term, local.node} &&
           receives_from(standby, *policy.find(local.node)) && has_no_more_wal(standby, local);
}

void adopt_standby(DecisionContext& context, Term term) {
    const auto& nodes = context.view.nodes;
    const auto standby =
        std::ranges::find_if(nodes, [&](const Observation& node) { return can_adopt(node, term, context); });
    if (standby == nodes.end()) return;

    context.say(Rule::agent_missing, standby->node);
    context.act(ActionKind::adopt, standby->node, promise_tag({term, context.local.node}));
}

void keep_tagged_promise(DecisionContext& context) {
    auto& [view, state, policy, local, serving, decision] = context;
    const auto promise = tagged_promise(local, policy);
    if (!state.by_promises || !promise || promise->term <= bound_by(state) || is_free(*promise, view, policy)) return;
    if (may_be_promoted_yet(view, state)) return;

    context.say(Rule::promises_to_candidate, promise->to, {{"term", std::int64_t{promise->term}}});
    decision.promises = promise;
    decision.actions.clear();
}

}  // namespace pgcm::failover
