// How a candidate gets the WAL that only a standby has which is never promoted (PROTOCOL.md, "Failover by promises",
// Catching up).
#include <algorithm>

#include "failover/contact.hpp"
#include "failover/decide.hpp"
#include "failover/decision_context.hpp"
#include "failover/elect.hpp"
#include "failover/promises.hpp"
#include "failover/soundness.hpp"
#include "failover/sync_names.hpp"

namespace pgcm::failover {
namespace {

bool is_unpromotable_standby(const Observation& node, const Policy& policy) {
    return accepts_as(Role::standby, node) && policy.find(node.node)->nofailover;
}

// It will not win this election, however much WAL it has.
bool stays_standby(const Observation& node, const DecisionContext& context) {
    const auto& [view, state, policy, local, serving, decision] = context;
    if (!accepts_as(Role::standby, node)) return false;

    return policy.find(node.node)->nofailover || yields_to_sound_standby(node, view, state, policy) ||
           reports_no_majority(node, view, policy);
}

// Such a standby with more WAL of the same promotion. It promises only to a candidate that has caught up with it.
const Observation* unpromotable_ahead(const DecisionContext& context, std::optional<Term> own_term) {
    const auto& [view, state, policy, local, serving, decision] = context;
    const Observation* ahead = &local;
    for (const auto& node : view.nodes) {
        const bool same_history = node.timeline == local.timeline && term_of(node) == own_term;
        if (stays_standby(node, context) && same_history && position(node) > position(*ahead)) ahead = &node;
    }
    return ahead == &local ? nullptr : ahead;
}

// The nofailover standby with the latest marker. That promotion had every commit of the earlier terms, so WAL of
// those may be overwritten from there as from a primary.
const Observation* latest_source(const DecisionContext& context) {
    const auto& [view, state, policy, local, serving, decision] = context;
    const auto progress = [](const Observation& node) { return std::pair{term_of(node), position(node)}; };
    const Observation* source = nullptr;
    for (const auto& node : view.nodes)
        if (is_unpromotable_standby(node, policy) && (source == nullptr || progress(node) > progress(*source)))
            source = &node;
    return source != nullptr && term_of(*source) ? source : nullptr;
}

// Until its marker arrives, the agent would take the source's timeline for that of the promotion that it expects.
bool expects_later_promotion(const State& state, Term source) {
    return (state.follows && state.follows->term > source) || (state.promotes && state.promotes->term > source);
}

// The source may have dropped the slot of this node, or the WAL that it needs.
bool is_stream_overdue(const DecisionContext& context, const Observation& source) {
    const auto& [view, state, policy, local, serving, decision] = context;
    return !receives_from(local, *policy.find(source.node)) &&
           view.at >= state.no_primary_since.value_or(view.at) + policy.follow_check_after;
}

bool decide_to_follow(DecisionContext& context, const Observation& source) {
    if (points_at(context.local, *context.policy.find(source.node)) && !is_stream_overdue(context, source))
        return false;
    if (waits_after_failure(context, ActionKind::follow)) return false;

    context.act(ActionKind::follow, source.node);
    return true;
}

void decide_to_rejoin(DecisionContext& context, const Observation& source) {
    context.say(Rule::repair_from_standby, source.node);
    context.act(ActionKind::rejoin, source.node, std::string(from_standby));
}

bool decide_to_join_history(DecisionContext& context, const Observation& source) {
    const auto& [view, state, policy, local, serving, decision] = context;
    const bool has_diverged = state.parted_from == source.node || diverged(local, source).value_or(false);
    const bool cannot_stream =
        is_stream_overdue(context, source) && state.not_before.contains(std::string(name_of(ActionKind::follow)));
    if (!has_diverged && !cannot_stream) return decide_to_follow(context, source);

    context.decision.says.abstains = !context.policy.managed;
    if (context.policy.managed) decide_to_rejoin(context, source);
    return true;
}

// Without promises a term does not prove which history has the acknowledged commits, so a strict candidate stays on its
// timeline. It does not turn away while the primary may live, or another candidate counts on it.
void stream_missing_wal(DecisionContext& context) {
    const auto& [view, state, policy, local, serving, decision] = context;
    const bool nobody_is_eligible = elect(view, state, policy).reasons.back().rule == Rule::no_primary;
    if (!nobody_is_eligible) return;

    const auto holder = local.vote.value_or(Vote{}).holder;
    if (holder && holder != state.last_primary) return;

    const auto* ahead = unpromotable_ahead(context, term_of(local));
    if (ahead != nullptr && state.parted_from != ahead->node) decide_to_follow(context, *ahead);
}

}  // namespace

bool follows_unpromotable(const DecisionContext& context) {
    const auto* upstream = upstream_of(context.local, context.policy);
    const auto* seen = upstream != nullptr ? context.view.find(upstream->name) : nullptr;
    return seen != nullptr && is_unpromotable_standby(*seen, context.policy);
}

bool catch_up_before_asking(DecisionContext& context, const Progress& own) {
    // A clone has only what its source has replayed, and this node may have acknowledged all of its own WAL.
    if (const auto* ahead = unpromotable_ahead(context, own.term)) {
        const bool may_clone = ahead->replayed >= own.lsn && is_unpromotable_standby(*ahead, context.policy);
        return may_clone ? decide_to_join_history(context, *ahead) : decide_to_follow(context, *ahead);
    }

    const auto* source = latest_source(context);
    if (source == nullptr || term_of(*source) <= own.term) return false;
    return !expects_later_promotion(context.state, *term_of(*source)) && decide_to_join_history(context, *source);
}

bool catch_up_without_promises(DecisionContext& context) {
    const auto& [view, state, policy, local, serving, decision] = context;
    if (!context.under_lease() || policy.find(local.node)->nofailover) return false;
    if (counts_nodes(policy)) {
        stream_missing_wal(context);
        return false;
    }

    if (const auto* source = latest_source(context); source != nullptr && source->timeline > local.timeline) {
        context.decision.says.abstains = false;
        decide_to_join_history(context, *source);
        // Doing without that timeline would lose its commits, so a repair that keeps failing needs the operator.
        if (view.at >= state.no_primary_since.value_or(view.at) + policy.primary_start_timeout)
            context.decision.says.abstains = true;
        return true;
    }

    const auto* ahead = unpromotable_ahead(context, term_of(local));
    if (ahead == nullptr || state.parted_from == ahead->node) return false;

    // Without sync.strict, writes must not wait for ever for WAL that does not arrive.
    const auto elected_at = view.lease.value_or(LeaseSeen{}).locked_since.value_or(view.at) + policy.lease_ttl;
    if (view.at >= elected_at + policy.primary_start_timeout) return false;

    context.say(Rule::better_standby, local.node, {{"best", ahead->node.str()}});
    context.look_again(view.at + soon);
    decide_to_follow(context, *ahead);
    return true;
}

bool is_source_without_marker(const DecisionContext& context, const Progress& own) {
    const auto& [view, state, policy, local, serving, decision] = context;
    if (!policy.find(local.node)->nofailover || term_of(local)) return false;

    // Only a candidate that asks for promises publishes the term of its WAL.
    std::optional<Term> newest;
    for (const auto& node : view.nodes)
        if (const auto status = word_of(node.node, view, policy); status && status->reached && node.node != local.node)
            newest = std::max(newest, std::optional{status->reached->term});
    return newest && *newest < own.term;
}

bool continue_repair_from_standby(DecisionContext& context) {
    const auto& [view, state, policy, local, serving, decision] = context;
    const auto* source = latest_source(context);
    if (source == nullptr || policy.find(local.node)->nofailover) return false;

    // Another candidate may need the promise of this node.
    const auto election = elect(view, state, policy);
    if (election.winner || election.reasons.back().rule != Rule::no_primary) return false;

    const auto& limit = view.host->acknowledged;
    const bool has_all = limit && Progress{*term_of(*source), source->replayed.value_or(Lsn{})} >= *limit;
    if (state.by_promises && (!has_all || expects_later_promotion(state, *term_of(*source)))) return false;

    decide_to_rejoin(context, *source);
    return true;
}

}  // namespace pgcm::failover
