#include <algorithm>

#include "failover/contact.hpp"
#include "failover/decide.hpp"
#include "failover/decision_context.hpp"
#include "failover/elect.hpp"
#include "failover/lease_validity.hpp"
#include "failover/manual_checks.hpp"
#include "failover/promises.hpp"
#include "failover/proxy_vote.hpp"
#include "failover/service.hpp"
#include "failover/stuck_server.hpp"
#include "failover/sync_names.hpp"
#include "failover/sync_record.hpp"
#include "model/agent_status.hpp"

namespace pgcm::failover {
namespace {

// Another node that holds a majority of the locks, as far as this node sees.
std::optional<NodeName> holder_elsewhere(const DecisionContext& context) {
    const auto holder = lease_holder(context.view, context.policy);
    return holder == context.view.local ? std::nullopt : holder;
}

// A holder that nobody reaches loses its locks. A worse candidate without a majority gives them up; if both did, they
// could take and release their own locks in lockstep for ever.
bool may_become_free(const Vote& vote, const View& view, const Policy& policy) {
    const auto* holder = view.find(*vote.holder);
    if (holder == nullptr) return false;
    if (holder->reach != Reach::accepting) return true;
    return holder->role == Role::standby && vote.term == 0 && better(*view.local_node(), *holder, policy);
}

// The voters that could give their vote to this node now.
int within_reach(const View& view, const Policy& policy) {
    int count = 0;
    for (const auto* voter : view.voters()) {
        if (!can_vote(*voter, view, policy)) continue;
        const bool open = !voter->vote || !voter->vote->holder || voter->vote->holder == view.local;
        if (open || may_become_free(*voter->vote, view, policy)) ++count;
    }
    return count;
}

Facts vote_facts(const DecisionContext& context) {
    const auto& lease = context.view.lease;
    return {{"votes", lease ? std::ranges::count(lease->votes, true, &OwnVote::held) : 0},
            {"needed", context.needed()}};
}

// When the local server must be fenced unless the lease is renewed.
BootTime fence_time(const DecisionContext& context) {
    return fence_deadline(*context.view.lease, context.policy);
}

bool fence(DecisionContext& context, Rule rule, std::optional<NodeName> node = {}, Facts facts = {}) {
    context.say(rule, std::move(node), std::move(facts));
    context.act(ActionKind::fence, context.local.node);
    wish(context, LeaseWishKind::none);
    const auto& lease = context.view.lease;
    context.decision.fence_at = context.view.at;
    if (lease && lease->valid_until) context.decision.fence_at = std::min(context.view.at, fence_time(context));
    // Another one may write already: a shutdown gets a moment, and no more.
    constexpr milliseconds moment{50};
    if (rule == Rule::higher_term || rule == Rule::lease_held_elsewhere)
        context.decision.fence_at = context.view.at + moment - context.policy.fence_margin / 2;
    context.decision.look_again_at.reset();
    return true;
}

// A fence begins before the lease ends. Until then no other agent can count its votes, so they may still be renewed.
bool fence_for_expiry(DecisionContext& context, Facts facts = {}) {
    fence(context, Rule::lease_expires, context.local.node, std::move(facts));
    if (can_renew_lease(context)) wish(context, LeaseWishKind::keep);
    return true;
}

// A term above ours that another agent promised, which takes a majority of locks; 0: none.
Term higher_term(const DecisionContext& context) {
    const auto& lease = *context.view.lease;
    Term higher = lease.higher_term;
    for (const auto* voter : context.view.voters()) {
        const auto& vote = voter->vote;
        if (vote && vote->holder && vote->holder != context.view.local && vote->term > lease.term)
            higher = std::max(higher, vote->term);
    }
    return higher;
}

Facts terms(Term theirs, const LeaseSeen& ours) {
    return {{"term", std::int64_t{theirs}}, {"ours", std::int64_t{ours.term}}};
}

// Until the lease ends, less the time that a fence needs.
void keep_lease(DecisionContext& context) {
    const auto until = fence_time(context);
    context.look_again(until);
    context.decision.fence_at = until;
    wish(context, LeaseWishKind::keep);
}

// How long a server that this agent found as a primary goes on while the voters are asked for the first time. Another
// node may be about to have the lease: without a majority of locks there is no more time than that.
milliseconds first_round(const Policy& policy) {
    return std::min(policy.probe_timeout + 2 * policy.scan_period, policy.lease_ttl - policy.fence_margin);
}

// Another node was promoted after the local primary, which a person or the host's own services must have started.
std::optional<Timeline> promoted_since(const DecisionContext& context) {
    const auto& [view, state, policy, local, serving, decision] = context;
    if (!local.timeline) return std::nullopt;
    std::optional<Timeline> newest;
    const auto compare = [&](const std::optional<Timeline>& timeline, const std::optional<PromotionMark>& mark) {
        const bool later = mark && mark->term > (context.local.mark ? context.local.mark->term : 0);
        if (timeline && (timeline > context.local.timeline || later)) newest = std::max(newest, timeline);
    };
    compare(state.last_timeline, state.last_mark);
    for (const auto& node : view.nodes)
        if (node.reach == Reach::accepting && !other_system(node, local.system_identifier))
            compare(node.timeline, node.mark);
    return newest;
}

// All other nodes are seen to be paused, so that none of them can come to lead beside this primary. One that is out of
// reach may have been cut off before the pause, and know nothing of it. A catalog still has the pause after
// `pgcm resume` has ended it through the agents.
bool others_are_paused(const DecisionContext& context) {
    const auto pause = pause_of(context.view, context.state.pause);
    return pause && holds(*pause, context.view) && !any_agent_reports_resumed(*pause, context.view) &&
           std::ranges::all_of(context.view.nodes, [&](const Observation& node) {
               return node.node == context.local.node || (node.reach == Reach::accepting && node.pause == pause);
           });
}

bool fences_unleased(DecisionContext& context) {
    const auto& [view, state, policy, local, serving, decision] = context;
    if (const auto leader = holder_elsewhere(context)) return fence(context, Rule::lease_held_elsewhere, leader);
    if (const auto newest = promoted_since(context))
        return fence(context, Rule::older_than_last_seen, local.node,
                     {{"timeline", to_string(*local.timeline)}, {"last_timeline", to_string(*newest)}});
    // What a predecessor left, or locks in hand, tell exactly how long nobody else can lead. That also holds if the
    // predecessor's lease was over before the first decision: `unleased_since` is then its end.
    const auto since = state.unleased_since.value_or(view.at);
    const auto& withheld = view.lease->withheld_until;
    // What this agent has started itself under a lease is no find.
    const auto patience = state.local_started_at ? 0ms : first_round(policy);
    const auto until = withheld && *withheld >= since ? *withheld - policy.fence_margin : since + patience;
    if (others_are_paused(context)) {
        // An agent that is stopped does not hear that the pause has ended.
        context.decision.fence_at = view.at + policy.lease_ttl - policy.fence_margin;
        wish(context, LeaseWishKind::keep);
        context.say(Rule::lease_sought, {}, vote_facts(context));
        return false;
    }
    if (view.at >= until) {
        fence(context, Rule::lease_never_held, local.node, vote_facts(context));
        // An agent that stood with its host comes late: another one may write already, and no shutdown is waited for.
        context.decision.fence_at = until;
        return true;
    }
    context.wait(Rule::lease_sought, until, vote_facts(context));
    wish(context, waits_for_other_site(context) ? LeaseWishKind::none : LeaseWishKind::keep);
    context.decision.fence_at = until;
    return false;
}

// A frozen or half-started server under a living agent would keep the cluster from having a primary. One that is only
// full is alive, unless its disk hangs: then those who fill it are our own looks.
bool gave_up_on(const DecisionContext& context) {
    const auto& [view, state, policy, local, serving, decision] = context;
    const bool hangs = view.host && view.host->disk_stalled;
    const bool opens = local.sqlstate != cannot_connect_now && local.sqlstate != waits_for_clients;
    const bool alive = local.reach == Reach::rejecting && opens && !hangs;
    if (local.reach == Reach::accepting || alive || !state.local_down_since) return false;
    const auto since = *std::max({state.local_down_since, state.local_started_at, state.committed_at});
    // What does not even stop, after it gave way, is not waited for.
    if (state.gave_way && hangs) return true;
    // An agent that cannot inspect its server will not start it either.
    const bool is_blind = policy.managed && local.reach == Reach::refused && view.host &&
                          view.host->process == Process::unknown && !hangs;
    return view.at >= since + (is_blind ? failed_start_timeout(policy) : policy.primary_start_timeout);
}

// From when on each voter beside the local server has a vote that counts for the primary, in order.
std::vector<BootTime> others_count_from(const View& view, const State& state, const Policy& policy) {
    // Hosts may have different values of lease.ttl for a while: the longest one holds.
    auto ttl = policy.lease_ttl;
    for (const auto* voter : view.voters())
        if (voter->vote) ttl = std::max(ttl, voter->vote->ttl);
    std::vector<BootTime> count_from;
    for (const auto* voter : view.voters()) {
        const auto backed = state.backed_since.find(voter->node.str());
        // What an agent that was suspended with its host remembers of the others may be long over.
        const bool known = backed != state.backed_since.end() && !is_outdated(*voter, view, policy);
        // A lock that the primary took a moment ago, from a voter that was away, may be no vote yet.
        if (known && voter->node != view.local) count_from.push_back(backed->second + ripening(ttl));
    }
    std::ranges::sort(count_from);
    return count_from;
}

// A strict candidate waits until enough standbys have left the old primary, whether or not their agents are strict.
bool votes_under_strict(const DecisionContext& context) {
    const auto& vote = context.local.vote;
    const bool backs_strict_agent = vote && vote->holder && reports_strict(*vote->holder, context.view);
    return context.under_lease() && (context.policy.sync_strict || backs_strict_agent);
}

}  // namespace

void wish(DecisionContext& context, LeaseWishKind kind, std::optional<NodeName> to) {
    context.decision.wish = {kind, highest_term(context.view, context.state, context.policy), std::move(to)};
    // Without a lease to keep, the local server does not lead, and is nothing to guard.
    if (kind == LeaseWishKind::none || kind == LeaseWishKind::hand_over) context.decision.fence_at.reset();
}

bool has_lease(const DecisionContext& context) {
    auto lease = context.view.lease;
    if (!lease) return false;

    lease->higher_term = higher_term(context);  // the probes may show one before the next renewal does
    return is_valid(*lease, context.policy, context.view.at);
}

bool can_renew_lease(const DecisionContext& context) {
    const auto& lease = context.view.lease;
    return lease && lease->valid_until > context.view.at && !lease->slept && higher_term(context) == 0;
}

bool fences(DecisionContext& context) {
    const auto& [view, state, policy, local, serving, decision] = context;
    if (!context.under_lease() || !state.serving_since || !view.lease || state.hands_over_to) return false;
    const auto& lease = *view.lease;
    if (state.fencing_since) return fence_for_expiry(context);
    if (lease.slept) return fence(context, Rule::host_slept, local.node);
    if (const auto term = higher_term(context); term > 0 && lease.term > 0)
        return fence(context, Rule::higher_term, {}, terms(term, lease));
    if (state.found_since && may_have_successor(local, view, policy))
        return fence(context, Rule::standbys_parted, local.node);
    if (is_superseded(context)) return fence(context, Rule::standbys_parted, local.node);
    if (!lease.valid_until) return fences_unleased(context);
    const Fact left{"left_ms", to_ms(*lease.valid_until - view.at).count()};
    if (view.at >= fence_time(context)) return fence_for_expiry(context, {left});
    const bool fails_after_restart = is_system_error(local.sqlstate) && state.local_started_at;
    if (fails_after_restart && !state.remedies.failover)
        return fence(context, Rule::not_serving, local.node,
                     {{"message", local.message}, {"sqlstate", local.sqlstate}});
    if (gave_up_on(context)) return fence(context, Rule::start_timed_out, local.node);
    auto facts = vote_facts(context);
    facts.push_back(left);
    context.say(Rule::lease_held, local.node, std::move(facts));
    keep_lease(context);
    return false;
}

void keep_what_is_held(DecisionContext& context) {
    // A server that is down goes on with the lease that it died with, or with none: another one may have led since.
    const bool seeks = context.local.reach == Reach::accepting;
    const bool locked = seeks && context.view.lease && context.view.lease->locked_since && !context.view.lease->slept;
    const bool keeps = seeks ? has_lease(context) : can_renew_lease(context);
    if (!context.under_lease() || !(locked || keeps)) return;
    wish(context, keeps ? LeaseWishKind::keep : LeaseWishKind::seek);
    if (has_lease(context)) context.decision.fence_at = fence_time(context);
}

void wish_during(DecisionContext& context, const std::string& operation) {
    if (!context.under_lease()) return;
    if (context.state.hands_over_to) return wish(context, LeaseWishKind::hand_over, context.state.hands_over_to);
    if (context.state.serving_since) return;  // fences() has spoken
    const auto runs = [&](ActionKind kind) { return operation == name_of(kind); };
    if (runs(ActionKind::set_sync_names) && will_lead_alone(context.state)) return wish_promised(context);
    // A server that is asked to promote itself, or started as a primary, becomes one when its replay ends, and asks
    // nobody.
    const bool was_primary = context.view.host && context.view.host->directory_role == DataDirectoryRole::primary;
    const bool will_serve = runs(ActionKind::promote) || (runs(ActionKind::start) && was_primary);
    if (context.view.lease && will_serve && !has_lease(context)) {
        fence(context, Rule::lease_expires, context.local.node);
        return;
    }
    // A switchover may come back until it hands over. Who gives way has a successor to choose first.
    const bool keeps = runs(ActionKind::promote) || runs(ActionKind::start) || runs(ActionKind::switchover) ||
                       runs(ActionKind::give_way) || runs(ActionKind::restart) || runs(ActionKind::stop);
    if (keeps && has_lease(context)) return keep_lease(context);
    wish(context, LeaseWishKind::none);
}

bool may_lead(DecisionContext& context) {
    if (!context.under_lease()) return true;
    const auto& [view, state, policy, local, serving, decision] = context;
    const auto gives_up = [&](Rule rule, std::optional<NodeName> node, Facts facts = {}) {
        context.say(rule, std::move(node), std::move(facts));
        wish(context, LeaseWishKind::none);
        return false;
    };
    if (state.by_promises) {
        if (view.lease && view.lease->slept) return gives_up(Rule::host_slept, local.node);
        if (waits_after_failure(context, ActionKind::promote)) return wish(context, LeaseWishKind::none), false;
        wish_promised(context);
        if (!has_lease(context)) return context.say(Rule::lease_sought, {}, vote_facts(context)), false;
        context.decision.fence_at = fence_time(context);
        return true;
    }
    // A majority of locks in hand is newer than any look: it is not let go because of what a look showed.
    const bool locked = view.lease && view.lease->locked_since;
    const bool in_hand = locked || has_lease(context);
    // The locks of a holder out of view are about to become free.
    const auto leader = holder_elsewhere(context);
    const auto* seen = leader ? view.find(*leader) : nullptr;
    if (!in_hand && seen != nullptr && seen->reach == Reach::accepting)
        return gives_up(Rule::lease_held_elsewhere, leader);
    if (!view.lease || (!in_hand && within_reach(view, policy) < context.needed()))
        return gives_up(Rule::lease_out_of_reach, {},
                        {{"within_reach", within_reach(view, policy)}, {"needed", context.needed()}});
    const auto& lease = *view.lease;
    if (lease.slept) return gives_up(Rule::host_slept, local.node);
    if (waits_after_failure(context, ActionKind::promote)) return wish(context, LeaseWishKind::none), false;
    if (const auto term = higher_term(context); term > 0 && lease.term > 0)
        return gives_up(Rule::higher_term, {}, terms(term, lease));
    wish(context, LeaseWishKind::seek);
    if (!has_lease(context)) {
        context.say(locked ? Rule::lease_ripens : Rule::lease_sought, {}, vote_facts(context));
        return false;
    }
    // What the voters had received before their locks were ours may have grown since.
    for (const auto& vote : lease.votes) {
        const auto* node = view.find(vote.voter);
        const bool counts = vote.held || (vote.valid_until && view.at < *vote.valid_until);
        if (!counts || node == nullptr || !lease.locked_since) continue;
        // A lock that came later than the majority, or came back, is as old as its ripening tells.
        const auto given = vote.counts_from
                               ? std::max(*lease.locked_since, *vote.counts_from - ripening(policy.lease_ttl))
                               : *lease.locked_since;
        // A voter that goes on giving its vote is alive; a disk that hangs may keep it from answering a look for long.
        const bool lives = vote.held && node->reach != Reach::accepting && view.at < given + policy.lease_ttl;
        if (node->asked_at >= given && !lives) continue;
        context.say(Rule::looks_again_with_lease, vote.voter);
        context.look_again(view.at + soon);
        return false;
    }
    if (auto attached = still_attached(view, state, policy)) {
        context.decision.reasons.push_back(std::move(*attached));
        if (const auto* unwatched = attached_unwatched(view, policy)) {
            context.say(Rule::agent_missing, unwatched->node);
            context.act(ActionKind::adopt, unwatched->node);
        }
        context.look_again(view.at + soon);
        return false;
    }
    context.decision.fence_at = fence_time(context);
    return true;
}

bool leads_by_lease(const DecisionContext& context, const Observation& primary) {
    const auto leads = [&](const Observation* voter) {
        return voter->vote && voter->vote->holder == primary.node && voter->vote->term > 0;
    };
    return !context.under_lease() || std::ranges::count_if(context.view.voters(), leads) >= context.needed();
}

bool was_elected_with_all_commits(const DecisionContext& context, const Observation& primary) {
    if (!counts_nodes(context.policy) || !primary.mark || primary.mark->timeline != primary.timeline) return false;
    const auto elected = [&](const Observation* voter) {
        return voter->vote && voter->vote->holder == primary.node && voter->vote->term == primary.mark->term;
    };
    return std::ranges::count_if(context.view.voters(), elected) >= context.needed();
}

bool may_be_followed(const DecisionContext& context, const Observation& primary) {
    if (!votes_under_strict(context)) return true;
    const auto& own = context.local.vote;
    return leads_by_lease(context, primary) && (!own || own->holder == primary.node);
}

bool gives_way(DecisionContext& context) {
    const auto& [view, state, policy, local, serving, decision] = context;
    if (!votes_under_strict(context) || !local.vote || !local.vote->holder) return false;
    const auto* holder = view.find(*local.vote->holder);
    const bool is_candidate = holder != nullptr && accepts_as(Role::standby, *holder);  // may have been primary before
    if (local.vote->holder == view.local || local.vote->term == 0) return false;
    if (local.vote->holder == state.last_primary && !is_candidate) return false;
    if (local.detached || (holder != nullptr && accepts_as(Role::primary, *holder))) return false;
    context.say(Rule::gives_way_to_candidate, local.vote->holder, {{"term", std::int64_t{local.vote->term}}});
    context.act(ActionKind::detach, local.node);
    return true;
}

bool spares_vote(const View& view, const State& state, const Policy& policy) {
    const auto count_from = others_count_from(view, state, policy);
    return policy.quorum != Quorum::majority ||
           std::ranges::upper_bound(count_from, view.at) - count_from.begin() >= majority_of(policy.voters());
}

bool can_spare_vote(DecisionContext& context) {
    const auto& [view, state, policy, local, serving, decision] = context;
    if (!context.under_lease()) return true;
    const auto count_from = others_count_from(view, state, policy);
    const auto others = std::ranges::upper_bound(count_from, view.at) - count_from.begin();
    // Standbys are stopped one after the other, from when a vote can be spared.
    auto from = state.not_following_since.value_or(BootTime{});
    if (std::ssize(count_from) >= context.needed())
        from = std::max(from, count_from[static_cast<std::size_t>(context.needed() - 1)]);
    const auto until = from + place_of(local.node, policy) * (policy.scan_period + policy.probe_timeout);
    if (others >= context.needed() && view.at >= until) return true;
    context.say(Rule::vote_needed, local.node, {{"others", others}, {"needed", context.needed()}});
    if (view.at < until) context.look_again(until);
    return false;
}

bool prepare_repair(DecisionContext& context) {
    if (!context.under_lease()) return true;

    context.decision.says.repairing = context.policy.find_copy(context.local.node) == nullptr;
    return keeps_vote_by_proxy(context.view, context.state, context.policy) || can_spare_vote(context);
}

}  // namespace pgcm::failover
