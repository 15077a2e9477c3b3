#include "failover/manual_checks.hpp"

#include "failover/agent_reports.hpp"
#include "failover/elect.hpp"
#include "failover/forgotten_promise.hpp"
#include "failover/logical_slots.hpp"
#include "failover/promises.hpp"
#include "failover/proxy_vote.hpp"
#include "failover/soundness.hpp"
#include "failover/sync_record.hpp"

namespace pgcm::failover {
namespace {

std::int64_t ms_between(WallTime from, WallTime to) {
    return std::chrono::duration_cast<milliseconds>(to - from).count();
}

Reason unreachable(const Observation& node) {
    return {Rule::not_accepting, node.node, {{"reach", std::string(name_of(node.reach))}, {"message", node.message}}};
}

// A candidate relies on this node to acknowledge nothing more for an earlier primary, and would lack those commits.
Reasons against_breaking_promise(const Observation& primary, const View& view, const State& state,
                                 const Policy& policy) {
    if (const auto& promise = state.promise; promise && state.by_promises) {
        const bool is_released = !state.promise_is_final && is_free(*promise, view, policy);
        if (!is_released && term_of(primary).value_or(0) < promise->term)
            return {{Rule::promises_to_candidate, promise->to, {{"term", std::int64_t{promise->term}}}}};
    }

    // A silent node does not count, because a host that joins has no state file either.
    for (const auto* candidate : possible_candidates(primary, view, state, policy))
        if (status_on_own_server(*candidate, policy)) return {{Rule::memory_lost, view.local, {}}};
    return {};
}

// No election ranks it, because its server cannot be asked.
bool may_hide_commits(const Observation& node, const View& view, const Policy& policy) {
    const auto word = word_of(node.node, view, policy).value_or(Word{});
    return node.reach != Reach::accepting && (word.abstains || (word.starting && !word.reached));
}

// What must hold of the node that is to be followed.
Reasons against_upstream(const View& view, const State& state, const Policy& policy, const NodeName& to) {
    const auto* upstream = view.find(to);
    if (policy.find(to) == nullptr || upstream == nullptr) return {{Rule::no_primary, to, {}}};
    if (upstream->reach != Reach::accepting) return {unreachable(*upstream)};
    if (upstream->role != Role::primary) return {{Rule::not_primary, to, {}}};
    if (const auto system = cluster_system(view); other_system(*upstream, system))
        return {{Rule::system_differs, to, system_facts(*upstream->system_identifier, *system)}};
    // Then `to` is about to be stopped, and what its successor has acknowledged is not thrown away for it.
    const auto holder = policy.quorum == Quorum::majority ? lease_holder(view, policy) : std::nullopt;
    if (holder && holder != to) return {{Rule::lease_held_elsewhere, holder, {}}};
    // Another one was elected after it, and the local node may have the only copy of what that one acknowledged.
    auto latest = bound_by_wal(state);
    for (const auto& node : view.nodes) latest = std::max(latest, term_of(node).value_or(0));
    if (!state.by_promises || term_of(*upstream).value_or(0) >= latest)
        return against_breaking_promise(*upstream, view, state, policy);

    Facts facts;
    if (upstream->timeline) facts.push_back({"timeline", to_string(*upstream->timeline)});
    if (state.last_timeline) facts.push_back({"last_timeline", to_string(*state.last_timeline)});
    return {{Rule::older_than_last_seen, to, std::move(facts)}};
}

constexpr std::int64_t largest_lag = 16 << 20;

// What speaks against one standby, whatever the primary's state is.
Reasons against_target(const Policy& policy, const Observation& primary, const Observation& target) {
    const auto no = [&](Rule rule, Facts facts = {}) { return Reasons{{rule, target.node, std::move(facts)}}; };
    if (target.reach != Reach::accepting) return {unreachable(target)};
    if (target.role != Role::standby) return no(Rule::not_standby, {{"role", std::string(name_of(target.role))}});
    if (other_system(target, primary.system_identifier))
        return no(Rule::system_differs, system_facts(*target.system_identifier, *primary.system_identifier));
    Reasons against;
    const auto also = [&](Rule rule, Facts facts = {}) { against.push_back({rule, target.node, std::move(facts)}); };
    if (const auto* own = policy.find(target.node); own != nullptr && own->nofailover) also(Rule::nofailover);
    if (other_mark(target.mark, primary.mark)) also(Rule::other_mark);
    if (diverged(target, primary).value_or(false)) also(Rule::diverged);
    if (!streams(target, primary, policy)) also(Rule::not_streaming, {{"primary", primary.node.str()}});
    if (auto missed = slots_missed(primary, target); !missed.empty())
        also(Rule::slots_behind, {{"slots", std::move(missed)}});
    const auto reached = position(target);
    if (!reached || !primary.written)
        also(Rule::position_unknown);
    else if (const auto lag = static_cast<std::int64_t>(bytes_between(*reached, *primary.written)); lag > largest_lag)
        also(Rule::target_lags, {{"lag_bytes", lag}, {"most_bytes", largest_lag}});
    return against;
}

// The target adopts a streaming standby that has no agent.
std::int64_t able_to_promise(const Observation& primary, const View& view, const Policy& policy) {
    return std::ranges::count_if(view.nodes, [&](const Observation& node) {
        if (!accepts_as(Role::standby, node)) return is_repairing(node, view, policy);
        return has_agent(node, view, policy) || streams(node, primary, policy);
    });
}

// The primary gives no promise while it is stopped, so the standbys must suffice.
std::optional<Reason> lacks_promises(const Observation& primary, const Observation& target, const View& view,
                                     const State& state, const Policy& policy) {
    if (policy.sync_adaptive) return lacks_second_promise(target, view, state, policy);
    // A command on another host has no state, and learns it from the target's agent.
    if (!state.by_promises && !word_of(target.node, view, policy).value_or(Word{}).promises) return std::nullopt;

    const auto able = able_to_promise(primary, view, policy);
    const auto needed = promises_needed(view, state, policy);
    if (able >= needed) return std::nullopt;
    return Reason{Rule::promises_out_of_reach, target.node, {{"within_reach", able}, {"needed", needed}}};
}

bool is_synchronous(const Observation& primary, const NodeName& standby) {
    for (const auto& replica : primary.replicas.value_or(std::vector<Replica>{}))
        if (replica.application_name == application_name(standby))
            return replica.sync_state == "sync" || replica.sync_state == "quorum";
    return false;
}

}  // namespace

std::optional<Reason> paused(const View& view, const State& state) {
    const auto pause = pause_of(view, state.pause);
    if (!pause || !holds(*pause, view)) return std::nullopt;
    Facts facts{{"by", pause->by}, {"since_ms", ms_between(pause->since, view.taken_at)}};
    if (pause->until) facts.push_back({"left_ms", ms_between(view.taken_at, *pause->until)});
    if (!pause->why.empty()) facts.push_back({"why", pause->why});
    return Reason{Rule::paused, std::nullopt, std::move(facts)};
}

const SwitchoverRequest* asked_of_the_lost(const View& view, const State& state) {
    for (const auto& node : view.nodes) {
        if (!accepts_as(Role::standby, node) || !node.switchover) continue;
        const auto& request = *node.switchover;
        // Its time is over by the clock of whoever looks. Once the old primary has stopped for it, that is too late.
        const bool heeded = stands(request, view) || (request.declined.empty() && handed_over(view, request));
        if (heeded && request.from == state.last_primary && request.timeline == state.last_timeline) return &request;
    }
    return nullptr;
}

bool handed_over(const View& view, const SwitchoverRequest& request) {
    const auto* target = view.find(request.to);
    return target != nullptr && accepts_as(Role::standby, *target) &&
           has_session(*target, handover_session(request.id));
}

// Without votes the others elect when failover_after is over: the primary is back, or given up, well before.
milliseconds switchover_patience(const Policy& policy) {
    constexpr milliseconds shortest = 1s, longest = 10s;
    if (policy.quorum != Quorum::any) return longest;
    const auto until_others = policy.failover_after - policy.probe_timeout - 2 * policy.scan_period;
    return std::clamp(until_others / 2, shortest, longest);
}

milliseconds promotion_patience(const Policy& policy) {
    const auto patience = switchover_patience(policy);
    constexpr milliseconds shortest = 1s;
    return policy.quorum == Quorum::any ? patience * 3 / 2 : std::clamp(policy.lease_ttl, shortest, patience / 2);
}

std::optional<NodeName> lease_holder(const View& view, const Policy& policy) {
    std::map<NodeName, int> votes;
    for (const auto* voter : view.voters()) {
        if (!voter->vote || !voter->vote->holder) continue;
        const int count = ++votes[*voter->vote->holder];
        if (count >= majority_of(policy.voters())) return voter->vote->holder;
    }
    return std::nullopt;
}

bool was_given_lease(const View& view, const Policy& policy) {
    if (!view.lease || !view.lease->locked_since || view.lease->slept) return false;
    const auto given = [&](const OwnVote& vote) {
        return vote.held && vote.counts_from && *vote.counts_from <= *view.lease->locked_since;
    };
    return std::ranges::count_if(view.lease->votes, given) >= majority_of(policy.voters());
}

std::int64_t voters_in_reach_beside(const View& view, const NodeName& node) {
    return std::ranges::count_if(view.voters(), [&](const Observation* voter) {
        return voter->reach == Reach::accepting && voter->node != node;
    });
}

std::optional<NodeName> other_primary(const View& view) {
    auto serving = primaries(view, std::nullopt);  // one of another system shall be named as such
    std::erase_if(serving, [&](const Observation* node) { return node->node == view.local; });
    return serving.size() == 1 ? std::optional(serving.front()->node) : std::nullopt;
}

// Under promises a primary with a lower term than its predecessor counts as superseded, and is fenced. The agent may
// begin to use them only after this promotion, so it is enough that nothing excludes them.
Term forced_term(const View& view, const State& state, const Policy& policy) {
    auto promising = state;
    promising.by_promises = true;
    if (other_primary(view) || !(state.by_promises || elects_by_promises(promising, view, policy))) return 0;

    // After `pg_ctl promote` the agent may have taken a term already.
    const auto highest = highest_term(view, promising, policy);
    const auto& local = *view.local_node();
    const auto vote = local.vote.value_or(Vote{});
    return local.role == Role::primary && vote.holder == local.node && vote.term == highest ? highest : highest + 1;
}

Reasons against_promotion(const View& view, const State& state, const Policy& policy) {
    const auto* local = view.local_node();
    if (local == nullptr) return {{Rule::no_local_node, {}, {}}};
    // All were asked a moment ago: that the primary was lost since, or is, is of no matter to them.
    auto known = state;
    known.no_primary_since.reset();
    const auto election = elect(view, known, policy);
    Reasons against;
    if (election.primary || !election.winner) against = election.reasons;
    std::erase_if(against, [](const Reason& reason) { return reason.rule == Rule::no_primary; });
    if (view.host && view.host->network == Network::down)
        against.push_back({Rule::network_down, local->node, {{"message", view.host->network_message}}});
    if (policy.quorum == Quorum::majority) {
        Facts facts;
        if (const auto holder = lease_holder(view, policy)) facts.push_back({"holder", holder->str()});
        against.push_back({Rule::promotes_without_lease, local->node, std::move(facts)});
    }
    for (const auto& node : view.nodes)
        if (may_hide_commits(node, view, policy)) against.push_back({Rule::candidate_lacks_wal, node.node, {}});
    for (const auto& candidate : election.candidates)
        if (candidate.node == local->node && (!candidate.eligible || candidate.rank != 0))
            against.insert(against.end(), candidate.reasons.begin(), candidate.reasons.end());
    return against;
}

Reasons against_switchover(const View& view, const State& state, const Policy& policy, const NodeName& to) {
    const auto serving = primaries(view, cluster_system(view));
    if (serving.empty()) return {{Rule::no_primary, {}, {}}};
    if (serving.size() > 1) return {{Rule::many_primaries, {}, {{"count", std::ssize(serving)}}}};
    const auto& primary = *serving.front();
    const auto* target = view.find(to);
    if (target == nullptr || policy.find(to) == nullptr) return {{Rule::not_standby, to, {}}};
    if (to == primary.node) return {{Rule::primary_healthy, to, {}}};
    auto against = against_target(policy, primary, *target);
    if (against.empty())
        if (auto refusal = lacks_promises(primary, *target, view, state, policy))
            against.push_back(std::move(*refusal));
    if (auto pause = paused(view, state)) against.push_back(std::move(*pause));
    if (!policy.managed) against.push_back({Rule::not_managed, primary.node, {}});
    // The primary's own server gives no vote while it is stopped.
    const auto rejects_target = [&](const Observation& witness) {
        return witness.reach == Reach::accepting && !is_logged_in(*target, witness, view);
    };
    const auto votes =
        voters_in_reach_beside(view, primary.node) - std::ranges::count_if(view.witnesses, rejects_target);
    if (const auto needed = majority_of(policy.voters()); policy.quorum == Quorum::majority && votes < needed)
        against.push_back({Rule::lease_out_of_reach, to, {{"within_reach", votes}, {"needed", needed}}});
    for (const auto& node : {primary.node, to})
        if (!has_session(primary, agent_session(node))) against.push_back({Rule::agent_missing, node, {}});
    return against;
}

NeededAgents agents_for_switchover(const View& view, const State& state, const Policy& policy, const NodeName& to) {
    if (!state.by_promises) return {};

    const auto& primary = *view.local_node();
    NeededAgents agents{{to}, able_to_promise(primary, view, policy) - promises_needed(view, state, policy)};
    for (const auto& node : view.nodes)
        if (node.node != to && accepts_as(Role::standby, node) && has_session(primary, agent_session(node.node)))
            agents.nodes.push_back(node.node);
    return agents;
}

std::optional<NodeName> switchover_target(const View& view, const State& state, const Policy& policy) {
    const auto serving = primaries(view, cluster_system(view));
    if (serving.size() != 1) return std::nullopt;
    const Observation* best = nullptr;
    for (const auto& node : view.nodes) {
        if (!against_switchover(view, state, policy, node.node).empty()) continue;
        if (needs_forced_switchover(node, *serving.front(), view)) continue;
        const auto fitness = [&](const Observation& standby) {
            return std::pair{is_sound(standby.node, view, policy) || has_other_libraries(serving.front()->node, view),
                             policy.sync_strict && is_synchronous(*serving.front(), standby.node)};
        };
        const bool before =
            best != nullptr && (fitness(node) != fitness(*best) ? std::greater{}(fitness(node), fitness(*best))
                                                                : better(node, *best, policy));
        if (best == nullptr || before) best = &node;
    }
    return best != nullptr ? std::optional(best->node) : std::nullopt;
}

Reasons against_follow(const View& view, const State& state, const Policy& policy, const NodeName& to) {
    if (auto pause = paused(view, state)) return {std::move(*pause)};
    const auto* local = view.local_node();
    if (local == nullptr) return {{Rule::no_local_node, {}, {}}};
    if (local->reach != Reach::accepting) return {unreachable(*local)};
    if (local->role != Role::standby)
        return {{Rule::not_standby, local->node, {{"role", std::string(name_of(local->role))}}}};
    return against_upstream(view, state, policy, to);
}

Reasons against_demotion(const View& view, const State& state, const Policy& policy, const NodeName& to) {
    // A pause cannot be ended while there are two primaries.
    const auto* local = view.local_node();
    const bool ends_conflict = local != nullptr && accepts_as(Role::primary, *local) && to != local->node;
    if (auto pause = paused(view, state); pause && !ends_conflict) return {std::move(*pause)};
    if (local == nullptr) return {{Rule::no_local_node, {}, {}}};
    if (to == local->node) return {{Rule::primary_healthy, local->node, {}}};
    return against_upstream(view, state, policy, to);
}

bool is_impossible(Rule rule) {
    return rule == Rule::no_local_node || rule == Rule::not_standby || rule == Rule::not_accepting ||
           rule == Rule::not_primary || rule == Rule::system_differs;
}

}  // namespace pgcm::failover
