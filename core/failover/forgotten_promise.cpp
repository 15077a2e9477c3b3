#include "failover/forgotten_promise.hpp"

#include <algorithm>

#include "failover/promises.hpp"
#include "model/lease.hpp"

namespace pgcm::failover {
namespace {

bool starts_stream(const Action& action) {
    return action.kind == ActionKind::follow || action.kind == ActionKind::rejoin;
}

bool may_have_been_elected(const Observation& candidate, const DecisionContext& context) {
    const auto& [view, state, policy, local, serving, decision] = context;
    const auto& primary = *serving.front();
    const auto may_have_promised = [&](const Observation& node) {
        return &node == &candidate || (&node != &primary && !points_at(node, *context.policy.find(primary.node)));
    };
    if (std::ranges::count_if(view.nodes, may_have_promised) < promises_needed(view, state, policy)) return false;

    // It still claims its term, or the local server has left this very primary.
    return status_on_own_server(candidate, policy) || local.mark == primary.mark;
}

}  // namespace

std::vector<const Observation*> possible_candidates(const Observation& primary, const View& view, const State& state,
                                                    const Policy& policy) {
    const auto* local = view.local_node();
    const auto term = term_of(primary);
    if (!state.memory_lost || state.promise || !term || can_promise(view, policy) == false) return {};
    if (local == nullptr || local == &primary || policy.find_copy(local->node) != nullptr) return {};

    std::vector<const Observation*> candidates;
    for (const auto& node : view.nodes) {
        if (&node == local || &node == &primary) continue;
        // A promise has counted only if the server points at its candidate, or at nobody.
        if (local->upstream && !points_at(*local, *policy.find(node.node))) continue;

        // After a partition, another server may still show what the agent published before it became a candidate.
        const auto status = status_on_own_server(node, policy);
        if (!status || status->above > std::max(*term, status->free)) candidates.push_back(&node);
    }
    return candidates;
}

bool waits_for_forgotten_promise(DecisionContext& context, BootTime since) {
    const auto until = since + ripening(context.policy.lease_ttl);
    if (!context.state.memory_lost || context.view.at >= until) return false;

    context.wait(Rule::memory_lost, until);
    return true;
}

void keep_forgotten_promise(DecisionContext& context) {
    auto& [view, state, policy, local, serving, decision] = context;
    if (serving.size() != 1 || std::ranges::none_of(decision.actions, starts_stream)) return;
    const auto candidates = possible_candidates(*serving.front(), view, state, policy);
    if (candidates.empty()) return;

    if (!waits_for_forgotten_promise(context, state.not_following_since.value_or(context.down_since()))) {
        const auto elected = std::ranges::find_if(
            candidates, [&](const Observation* candidate) { return may_have_been_elected(*candidate, context); });
        if (!state.by_promises || elected == candidates.end()) return;

        // This ends the primary's term, so further commits get one that outranks the candidate's WAL.
        const Promise promise{highest_term(view, state, policy) + 1, (*elected)->node};
        context.say(Rule::promises_to_candidate, promise.to, {{"term", std::int64_t{promise.term}}});
        decision.promises = promise;
    }
    std::erase_if(decision.actions, starts_stream);
}

}  // namespace pgcm::failover
