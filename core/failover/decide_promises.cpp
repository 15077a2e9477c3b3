// How a cluster with sync.strict gets a new primary without waiting for the lease of the old one (PROTOCOL.md,
// "Failover by promises").
#include <algorithm>

#include "failover/adoption.hpp"
#include "failover/conflict.hpp"
#include "failover/contact.hpp"
#include "failover/decide.hpp"
#include "failover/decision_context.hpp"
#include "failover/elect.hpp"
#include "failover/forgotten_promise.hpp"
#include "failover/manual_checks.hpp"
#include "failover/outlook.hpp"
#include "failover/promises.hpp"
#include "failover/repair.hpp"
#include "failover/sickness.hpp"
#include "failover/starting_standby.hpp"
#include "failover/sync_names.hpp"
#include "failover/sync_record.hpp"

namespace pgcm::failover {
namespace {

// A standby with the same data that is earlier in the order goes first, if it does so within this time. A round of
// probes takes longer in a large cluster.
milliseconds time_per_rank(const Policy& policy) {
    return 200ms * std::max<std::int64_t>(std::ssize(policy.nodes) / 2, 1);
}

// At least one round trip to that node. A probe that took longer included a login, or waited for a busy server.
milliseconds round_trip_to(const Observation* node) {
    return node == nullptr ? 0ms : std::min<milliseconds>(to_ms(node->took), 400ms);
}

// Its standbys take the next timeline for that of the announced promotion. So it announces none while it may still
// relay the timeline of another candidate.
Term term_to_announce(const DecisionContext& context) {
    const auto& [view, state, policy, local, serving, decision] = context;
    const auto* upstream = upstream_of(local, policy);
    if (upstream == nullptr) return state.asked;

    const auto* seen = view.find(upstream->name);
    const bool is_standby = seen != nullptr && accepts_as(Role::standby, *seen);
    return upstream->name == state.last_primary && !is_standby ? state.asked : 0;
}

// The server of the last primary does not run, but its agent does, for it has the vote of the local server.
bool agent_sees_to_it(DecisionContext& context) {
    const auto& [view, state, policy, local, serving, decision] = context;
    const auto* last = state.last_primary ? view.find(*state.last_primary) : nullptr;
    const bool down = last != nullptr && (last->reach == Reach::refused || last->reach == Reach::rejecting);
    if (!down || !local.vote || local.vote->holder != last->node) return false;
    context.say(Rule::agent_sees_to_it, last->node, {{"reach", std::string(name_of(last->reach))}});
    return true;
}

// The stream of WAL is a second sign that the primary lives.
bool still_receives(DecisionContext& context) {
    const auto& [view, state, policy, local, serving, decision] = context;
    const auto& receiver = local.wal_receiver;
    const auto* upstream = upstream_of(local, policy);
    if (!receiver || receiver->status != "streaming" || !receiver->message_age || upstream == nullptr) return false;
    // The candidate may have been promoted since it was seen: its WAL shows that first.
    const auto* seen = view.find(upstream->name);
    const bool was_standby = seen != nullptr && accepts_as(Role::standby, *seen) && seen->timeline >= local.timeline;
    const bool leads = upstream->name == state.last_primary || (state.promise && upstream->name == state.promise->to);
    const auto age = *receiver->message_age + (view.at - local.asked_at);
    if (was_standby || !leads || age >= policy.suspect_after * 4 / 5) return false;
    context.say(Rule::primary_heard_by_standby, local.node,
                {{"primary", upstream->name.str()}, {"age_ms", to_ms(age).count()}});
    return true;
}

struct Asked {
    Promise promise;
    Progress reached;
};
// It acknowledges nothing to a primary that the promise binds it against: it receives from nobody, or from the
// candidate, whose server is no primary yet. Where it points alone does not tell: the old stream may not have ended.
bool has_cut_stream(const DecisionContext& context) {
    const auto& [view, state, policy, local, serving, decision] = context;
    const auto* candidate = policy.find(state.promise->to);
    const bool turned = candidate != nullptr && points_at(local, *candidate);
    return state.cut_for == state.promise->term && (turned || receives_nothing(view, state, policy));
}

// The standby can go on with the candidate's WAL at once: both have that of one promotion, and the candidate no less.
bool can_turn(const DecisionContext& context, const NodeName& to) {
    const auto& [view, state, policy, local, serving, decision] = context;
    const auto* candidate = view.find(to);
    const auto word = word_of(to, view, policy);
    const auto own = progress_of(local, state);
    const bool failed = state.not_before.contains(std::string(name_of(ActionKind::follow)));
    if (failed || !local.upstream || candidate == nullptr || !accepts_as(Role::standby, *candidate)) return false;
    return own && word && word->reached && own->term == word->reached->term && own->lsn <= word->reached->lsn &&
           local.timeline == candidate->timeline && !other_mark(local.mark, candidate->mark);
}

// No commit that this node has acknowledged lies beyond it; empty: not known.
std::optional<Progress> vouched_for(const DecisionContext& context) {
    const auto& [view, state, policy, local, serving, decision] = context;
    if (awaits_new_source(view, state)) return view.host->acknowledged;
    return local.reach == Reach::accepting ? progress_of(local, state) : progress_on_disk(view, state, policy);
}

// Without the term of the local WAL, only the position on a timeline of the same number can be compared.
bool has_no_less_wal(const DecisionContext& context, const Observation& candidate, const Progress& reached) {
    const auto& [view, state, policy, local, serving, decision] = context;
    if (const auto own = vouched_for(context)) return reached >= *own;
    if (local.reach != Reach::accepting) return !may_be_ahead_of(candidate, view, state, policy);
    return candidate.timeline == local.timeline && reached.lsn >= position(local);
}

// A candidate behind a broken link may need this node's promise too; other servers relay it. The nodes that have
// promised already could reach the candidate, so with enough of them it can commit without this node.
bool is_viable_candidate(const Observation& candidate, const Promise& request, const DecisionContext& context) {
    const auto& [view, state, policy, local, serving, decision] = context;
    if (candidate.reach == Reach::accepting) return candidate.role == Role::standby;

    const auto has_promised = [&](const Observation& node) {
        return status_on_own_server(node, context.policy).value_or(Word{}).promise == request;
    };
    const auto given = std::ranges::count_if(view.nodes, has_promised);
    // One that has enough, with its own, and is still no primary has probably died.
    return given >= policy.synchronous_standbys() && given + 1 < promises_needed(view, state, policy);
}

// The best of the others who ask for promises, if this node may give it one.
std::optional<Asked> best_asking(const DecisionContext& context) {
    const auto& [view, state, policy, local, serving, decision] = context;
    std::optional<Asked> best;
    for (const auto& node : view.nodes) {
        if (node.node == local.node) continue;
        const auto word = word_of(node.node, view, policy);
        if (!word || !word->promise || word->promise->to != node.node || !word->reached) continue;
        if (!is_viable_candidate(node, *word->promise, context)) continue;
        if (!has_no_less_wal(context, node, *word->reached)) continue;
        if (word->promise->term <= std::max(bound_by(state), state.asked)) continue;
        if (!best || word->promise->term > best->promise.term) best = Asked{*word->promise, *word->reached};
    }
    return best;
}

bool has_promised_since_asking(const State& state) {
    return state.promise && state.promise->term > state.asked;
}

// The candidate that has this node's promise still asks for the others'. For a while nobody gets in its way: two that
// ask in turn would take the promises from each other for ever.
bool leaves_it_to_candidate(DecisionContext& context) {
    const auto& [view, state, policy, local, serving, decision] = context;
    // Once it has asked for a higher term, falling silent would make that candidate ask again.
    if (!has_promised_since_asking(state)) return false;
    // This node's turn, the candidate's votes and the news of its promotion take about ten round trips.
    const auto patience = 2s + 10 * round_trip_to(view.find(state.promise->to));
    if (!state.promised_at || view.at >= *state.promised_at + patience) return false;
    const auto word = word_of(state.promise->to, view, policy);
    if (!word || word->promise != state.promise) return false;
    context.say(Rule::promises_to_candidate, state.promise->to, {{"term", std::int64_t{state.promise->term}}});
    // Already before its promotion, for the first commit waits for a standby.
    const auto* candidate = view.find(state.promise->to);
    if (local.detached && context.decision.says.reached && candidate != nullptr &&
        accepts_as(Role::standby, *candidate))
        context.act(ActionKind::follow, state.promise->to);
    return true;
}

// The promotion marker of the local WAL has not arrived, so a promise does not count yet. The node learns the term by
// streaming from its candidate (note_candidate), which it may do only if their WAL is the same.
void learn_term_from_candidate(DecisionContext& context) {
    const auto& [view, state, policy, local, serving, decision] = context;
    context.say(Rule::promotion_unknown, local.node);
    context.decision.says.abstains = true;
    if (!state.promise || !local.detached || state.parted_from == state.promise->to) return;

    const auto* candidate = view.find(state.promise->to);
    const auto word = word_of(state.promise->to, view, policy);
    const bool still_asks = word && word->promise == state.promise && word->reached;
    if (still_asks && accepts_as(Role::standby, *candidate) && has_no_less_wal(context, *candidate, *word->reached))
        context.act(ActionKind::follow, candidate->node);
}

// The election may need the promise of this node, whose server may have been asked to promote itself. If an agent ended
// just before it asked, that promotion never comes. Only a restart of the server rules it out.
void cancel_promotion(DecisionContext& context, Term higher) {
    context.say(Rule::higher_term, {},
                {{"term", std::int64_t{higher}}, {"ours", std::int64_t{context.state.promotes->term}}});
    context.act(ActionKind::fence, context.local.node);
    context.decision.fence_at = context.view.at;
}

// How many nodes do not hear the primary, this one among them.
std::int64_t missed_by(const DecisionContext& context) {
    const auto& [view, state, policy, local, serving, decision] = context;
    return 1 + std::ranges::count_if(view.nodes, [&](const Observation& node) {
               if (node.node == context.local.node) return false;
               const auto word = word_of(node.node, context.view, context.policy);
               return word ? word->misses || word->promise : accepts_as(Role::standby, node);
           });
}

// Candidates that outbid each other would never get enough promises, so only the best one that asks continues.
bool better_candidate_asks(const DecisionContext& context, const Election& election, int own_rank) {
    return std::ranges::any_of(election.candidates, [&](const Candidate& other) {
        if (other.rank.value_or(own_rank) >= own_rank) return false;
        const auto status = word_of(other.node, context.view, context.policy);
        return status && status->promise && status->promise->to == other.node;
    });
}

// The best standby's turn, or that of the next one with the same data if it does nothing.
bool may_ask_now(DecisionContext& context, const Election& election, BootTime lost_at) {
    const auto& [view, state, policy, local, serving, decision] = context;
    if (state.no_majority_since) return false;  // its term would only outbid a candidate that can get the lease
    if (election.winner == local.node) return true;
    if (!election.winner) return false;
    // Nobody gets in the way of a switchover.
    const auto* wanted = asked_of_the_lost(view, state);
    if (wanted != nullptr && wanted->to == *election.winner) return false;
    const auto own = std::ranges::find(election.candidates, local.node, &Candidate::node);
    const auto* best = view.find(*election.winner);
    if (own == election.candidates.end() || !own->rank || local.timeline != best->timeline ||
        position(local) != position(*best))
        return false;
    if (better_candidate_asks(context, election, *own->rank)) return false;
    // The better one probes the others first, and its request takes another two round trips to arrive.
    const auto until = lost_at + *own->rank * (time_per_rank(policy) + 3 * round_trip_to(best));
    if (view.at >= until) return true;
    context.wait(Rule::rank_waits, until, {{"rank", *own->rank}});
    return false;
}

// How long a promise takes is not known, for a voter's disk may be slow. So the time doubles with each term that has
// elected nobody.
milliseconds backoff(const State& state, const Policy& policy, std::int64_t rank) {
    constexpr milliseconds longest = 8s;
    constexpr std::int64_t most_doublings = 6;
    const auto failed_terms = std::int64_t{state.asked} - bound_by_wal(state) - 1;
    const auto factor = std::int64_t{1} << std::clamp<std::int64_t>(failed_terms, 0, most_doublings);
    return std::min(factor * rank * time_per_rank(policy), longest);
}

// Two that ask in turn would take the promises from each other for ever: who was outbid gives the other one time,
// from when it learned of that.
bool was_outbid(DecisionContext& context) {
    const auto& [view, state, policy, local, serving, decision] = context;
    const auto place = place_of(local.node, policy);
    const auto since = std::max(state.asked_at, state.outbid_since).value_or(BootTime{});
    for (const auto& node : view.nodes) {
        const auto until = since + backoff(state, policy, place + 1) + 6 * round_trip_to(&node);
        if (!outbids(node.node, view, state, policy) || view.at >= until) continue;

        context.wait(Rule::rank_waits, until, {{"rank", place + 1}});
        return true;
    }
    return false;
}

// Where a node needs no promise but its own, two that are cut off from each other would take over in turn. Neither
// could commit, so the successor that the witnesses show stays.
bool yields_to_unseen_successor(DecisionContext& context) {
    const auto& [view, state, policy, local, serving, decision] = context;
    for (const auto& witness : view.witnesses) {
        const auto vote = witness.vote.value_or(Vote{});
        const auto* holder = vote.holder ? view.find(*vote.holder) : nullptr;
        if (holder == nullptr || holder->reach == Reach::accepting || holder->node == state.last_primary) continue;
        if (vote.term <= state.asked || is_vote_stuck(witness, policy)) continue;

        context.say(Rule::lease_held_elsewhere, holder->node);
        return true;
    }
    return false;
}

// A candidate with more WAL would not promise to this one, and gets no promise while nobody can connect to it. Over a
// slow link, outbidding it would take the promises from this node for ever.
bool asks_in_vain(const Observation& node, const Word& word, const Progress& own) {
    return node.reach != Reach::accepting && word.promise && word.promise->to == node.node && word.reached > own;
}

// The term that this node asks for: a new one for each primary that is lost, and where anybody has gone beyond the
// last.
Term term_to_ask(const DecisionContext& context, const Progress& own) {
    const auto& [view, state, policy, local, serving, decision] = context;
    const bool asks = !has_promised_since_asking(state) && state.asked_at && state.no_primary_since &&
                      *state.asked_at >= *state.no_primary_since;
    // Enough have promised it: nobody else can lead with it, unless this node needs no promise but its own.
    const auto needed = promises_needed(view, state, policy);
    if (asks && needed > 1 && promised_to_us(state.asked, own, view, policy) >= needed) return state.asked;
    const bool was_promoted = state.promotes && local.timeline > state.promotes->from;
    auto others = std::max(bound_by_wal(state), state.promise ? state.promise->term : 0);
    if (was_promoted) others = bound_by(state);
    if (const auto& record = state.sync_record; record && record->primary != local.node)
        others = std::max(others, record->term);
    for (const auto* voter : view.voters()) {
        const auto& vote = voter->vote;
        if (vote && vote->holder != local.node) others = std::max(others, vote->term);
        if (voter->mark) others = std::max(others, voter->mark->term);
    }
    for (const auto& node : view.nodes) {
        if (const auto tagged = tagged_promise(node, policy); tagged && tagged->to != local.node)
            others = std::max(others, tagged->term);
        const auto word = node.node == local.node ? std::nullopt : word_of(node.node, view, policy);
        if (!word || asks_in_vain(node, *word, own)) continue;
        others = std::max(others, word->above);
        // That server also shows the request, which this node may have to grant instead of outbidding it.
        const auto given = status_on_own_server(node, policy).value_or(*word).promise;
        if (given && given->to != local.node) others = std::max(others, given->term);
    }
    return asks && state.asked > others ? state.asked : highest_term(view, state, policy) + 1;
}

// Enough nodes have promised a term to this one. Otherwise it asks for that.
// After a hand-over the primary is known to be stopped: nobody else has to miss it first, and its votes are free.
bool has_promises(DecisionContext& context, const Progress& own, bool handed) {
    const auto& [view, state, policy, local, serving, decision] = context;
    const auto needed = promises_needed(view, state, policy);
    if (const auto missed = missed_by(context); !handed && !policy.sync_adaptive && missed < needed) {
        context.say(Rule::primary_missed_by_few, {}, {{"missed_by", missed}, {"needed", needed}});
        return false;
    }
    if (needed == 1 && !policy.sync_adaptive && yields_to_unseen_successor(context)) return false;
    if (catch_up_before_asking(context, own)) return false;
    const auto term = term_to_ask(context, own);
    if (term != state.asked && was_outbid(context)) return false;
    if (term != state.asked) context.decision.promises = Promise{term, local.node};
    if (term != state.asked || !state.promises_kept) return false;
    context.decision.says.promise = Promise{term, local.node};
    context.decision.says.reached = own;
    const auto given = promised_to_us(term, own, view, policy);
    if (given >= needed) return true;
    seek_third_promise(context);
    // To get the votes takes as long as to end the streams of those who have promised.
    if (handed || promised_at_all(term, view, policy) >= needed) wish_promised(context);
    adopt_standby(context, term);
    context.say(Rule::promises_sought, local.node,
                {{"given", given}, {"needed", needed}, {"term", std::int64_t{term}}});
    return false;
}

// Without the announcement, standbys that get the new timeline but not its marker could never promise again.
void promote_with_announcement(DecisionContext& context) {
    const auto term = term_to_announce(context);
    const bool detach_failed = context.state.not_before.contains(std::string(name_of(ActionKind::detach)));
    if (term == 0 && !detach_failed) return context.act(ActionKind::detach, context.local.node);

    context.act(ActionKind::promote, context.local.node);
    context.decision.says.promotes = term;  // the probe that begins now publishes it
}

// A node that has followed a later primary refuses an older one, even if none of the later WAL has arrived. The older
// primary can learn that only from the promise.
bool refuses_older_primary(const DecisionContext& context) {
    const auto& promise = context.state.promise;
    return promise && context.serving.empty() && std::ranges::any_of(context.view.nodes, [&](const Observation& node) {
               return accepts_as(Role::primary, node) && term_of(node).value_or(promise->term) < promise->term;
           });
}

// An action that comes between a candidate's request and its promotion.
bool prepares_promotion(const DecisionContext& context) {
    const auto& [view, state, policy, local, serving, decision] = context;
    if (!serving.empty()) return false;

    const bool asks = state.asked_at >= state.no_primary_since && state.asked > bound_by(state) && state.promises_kept;
    const auto runs = [&](ActionKind kind) { return context.state.operation == name_of(kind); };
    return runs(ActionKind::adopt) || (asks && (runs(ActionKind::detach) || runs(ActionKind::set_sync_names)));
}

void give_promise(DecisionContext& context, const Promise& promise) {
    context.say(Rule::promises_to_candidate, promise.to, {{"term", std::int64_t{promise.term}}});
    context.decision.promises = promise;
}

// Only a standby that asks for promises publishes how far its WAL goes.
bool may_have_candidate_with(const Progress& limit, const DecisionContext& context) {
    return std::ranges::any_of(context.view.nodes, [&](const Observation& node) {
        const auto reached = word_of(node.node, context.view, context.policy).value_or(Word{}).reached;
        return accepts_as(Role::standby, node) && (!reached || reached >= limit);
    });
}

void abstain(DecisionContext& context, const std::optional<Progress>& limit) {
    Facts facts;
    if (limit) facts = {{"term", std::int64_t{limit->term}}, {"lsn", to_string(limit->lsn)}};
    context.say(Rule::candidate_lacks_wal, context.local.node, std::move(facts));
    context.decision.says.abstains = true;
}

// Another agent may still rely on a probe that shows this node as a standby. If the new timeline reached its own server
// through a cascade, that would win its election and become a second primary.
bool announces_promotion(const DecisionContext& context) {
    const auto& [view, state, policy, local, serving, decision] = context;
    if (state.operation == name_of(ActionKind::promote)) return true;

    const bool has_taken_over = accepts_as(Role::primary, local) && state.led_since > BootTime{};
    return has_taken_over && state.serving_since >= view.at - policy.scan_period - policy.probe_timeout;
}

}  // namespace

void promise_without_data(DecisionContext& context) {
    const auto& [view, state, policy, local, serving, decision] = context;
    context.look_again(view.at + soon);
    if (waits_for_forgotten_promise(context, state.no_primary_since.value_or(view.at))) return;

    const auto limit = vouched_for(context);
    context.decision.says.misses = limit.has_value();
    if (const auto asks = limit ? best_asking(context) : std::nullopt) return give_promise(context, asks->promise);

    if (continue_repair_from_standby(context)) return;
    if (!limit || !may_have_candidate_with(*limit, context)) abstain(context, limit);
}

bool promise_before_login(DecisionContext& context) {
    const auto& [view, state, policy, local, serving, decision] = context;
    if (waits_for_forgotten_promise(context, *state.no_primary_since) || !view.host->starting) return false;

    context.decision.says.misses = true;
    if (const auto asks = best_asking(context)) return give_promise(context, asks->promise), true;

    const auto limit = vouched_for(context);
    if (limit && decision.says.promise && !has_cut_stream(context)) {
        context.say(Rule::promises_to_candidate, state.promise->to, {{"term", std::int64_t{state.promise->term}}});
        context.act(ActionKind::detach, local.node, std::string{before_login});
        return true;
    }
    if (!limit || !may_have_candidate_with(*limit, context)) abstain(context, limit);
    return false;
}

void wish_promised(DecisionContext& context) {
    wish(context, LeaseWishKind::seek);
    context.decision.wish.promised = context.state.asked;
    context.decision.wish.soon = true;
}

void say_word(DecisionContext& context) {
    const auto& [view, state, policy, local, serving, decision] = context;
    auto& word = context.decision.says;
    word.sick = sickness(view, state);
    word.unelected = is_unelected(view, state, serving);
    word.promoting = !context.under_lease() && announces_promotion(context);
    word.repairing = context.under_lease() && is_under_repair(view, state);
    word.starting = stands_in_for_server(view, state, policy);
    word.no_majority = is_without_majority(view, state, policy);
    word.stalls = state.stalls;
    if (state.promises_kept && state.record_status != RecordStatus::lost) word.record = state.sync_record;
    const auto can = can_promise(view, policy);
    word.can_promise = can.value_or(state.by_promises);
    word.unsure = !can && !word.can_promise;
    word.promises = state.by_promises;
    if (!word.promises) return;
    // What it is worth is told once the stream has ended.
    word.above = std::max(state.asked, bound_by_wal(state));
    // For the next primary that is lost it asks for another term. One that it was promoted with stays promised: else a
    // node could return to the primary before it.
    const bool is_unused = bound_by(state) < state.asked;
    if (!serving.empty() && is_unused && !may_be_promoted_yet(view, state)) word.free = state.asked;
    const auto reached = vouched_for(context);
    const bool is_promoted = state.operation == name_of(ActionKind::promote);
    // Others would ask in the place of a candidate that falls silent.
    if (reached && (is_promoted || prepares_promotion(context))) {
        word.misses = true;
        if (is_promoted) word.promotes = term_to_announce(context);
        word.promise = Promise{state.asked, local.node};
        word.reached = reached;
        return;
    }
    // The promise holds as long as no primary of its term or a later one was followed.
    const bool bound = state.promise && bound_by(state) == state.promise->term &&
                       (!state.follows || state.follows->term < state.promise->term);
    word.misses = bound && serving.empty();
    if (!(bound || refuses_older_primary(context)) || !state.promises_kept) return;
    word.promise = state.promise;
    if (bound && has_cut_stream(context)) word.reached = reached;
}

bool is_superseded(const DecisionContext& context) {
    const auto& [view, state, policy, local, serving, decision] = context;
    if (!accepts_as(Role::primary, local)) return false;
    const auto& record = state.sync_record;
    if (record && record->primary != local.node && term_of(local) && record->term > term_of(local)) return true;
    if (!state.by_promises) return false;
    if (!std::ranges::contains(serving, &local)) return true;
    if (lost_to_promises(local, view, policy) == 0) return false;
    const auto left = std::ranges::count_if(view.nodes, [&](const Observation& node) {
        return node.node != context.local.node && streams(node, context.local, context.policy);
    });
    // With enough standbys the primary goes on. But the nodes that promised follow only a primary with a higher term.
    return left < policy.synchronous_standbys() ||
           (state.outbid_since && view.at >= *state.outbid_since + policy.lease_ttl);
}

void provide_mark(DecisionContext& context) {
    const auto& [view, state, policy, local, serving, decision] = context;
    if (can_promise(view, policy) != true || serving.size() != 1 || term_of(local) || !has_lease(context)) return;
    context.say(Rule::mark_missing, local.node);
    context.act(ActionKind::mark, local.node);
}

bool cuts_stream(DecisionContext& context) {
    const auto& [view, state, policy, local, serving, decision] = context;
    const auto& promise = state.promise;
    if (!promise || has_cut_stream(context) || (state.follows && state.follows->term >= promise->term)) return false;
    if (state.cut_for == promise->term && follows_unpromotable(context)) return false;
    context.say(Rule::promises_to_candidate, promise->to, {{"term", std::int64_t{promise->term}}});
    if (can_turn(context, promise->to))
        context.act(ActionKind::follow, promise->to, std::string(has_no_less));
    else
        context.act(ActionKind::detach, local.node);
    return true;
}

void elect_by_promises(DecisionContext& context, bool sync_ready) {
    const auto& [view, state, policy, local, serving, decision] = context;
    const auto lost_at = state.no_primary_since.value_or(view.at);
    context.look_again(view.at + election_interval(context, lost_at + 40 * soon));
    const bool handed = awaits_hand_over(context, lost_at);
    if (!handed && (agent_sees_to_it(context) || still_receives(context))) return;
    if (const auto until = primary_expected_until(context); until && !handed)
        return context.wait(Rule::primary_may_return, *until);
    if (waits_for_forgotten_promise(context, lost_at)) return;
    if (!position(local)) return context.say(Rule::position_unknown, local.node);
    context.decision.says.misses = true;
    // Locks without a term are left from an election without promises. Seeking on would outbid every candidate.
    const bool holds_locks = view.lease && view.lease->locked_since;
    if (holds_locks && state.asked != 0 && view.lease->term == state.asked) wish_promised(context);
    const auto asks = best_asking(context);
    if (asks && !may_be_promoted_yet(view, state)) return give_promise(context, asks->promise);
    if (asks && policy.managed && view.at >= lost_at + ripening(policy.lease_ttl))
        return cancel_promotion(context, asks->promise.term);

    const auto own = progress_of(local, state);
    if (!own) return learn_term_from_candidate(context);
    if (leaves_it_to_candidate(context)) return;
    auto election = elect(view, state, policy);
    context.decision.reasons.insert(context.decision.reasons.end(), election.reasons.begin(), election.reasons.end());
    for (const auto& candidate : election.candidates)
        if (candidate.node == local.node)
            context.decision.reasons.insert(context.decision.reasons.end(), candidate.reasons.begin(),
                                            candidate.reasons.end());
    // A standby that is left half restored lacks WAL, so only a person may choose it.
    const bool is_incomplete =
        is_to_be_replaced(local.node, view) && std::ranges::none_of(election.candidates, &Candidate::eligible);
    context.decision.says.abstains = is_incomplete || is_source_without_marker(context, *own);
    if ((handed || !leaves_lead_to_others(context, election.winner, lost_at)) &&
        may_ask_now(context, election, lost_at)) {
        if (state.vetoed) context.say(Rule::hook_vetoed, local.node, {{"message", *state.vetoed}});
        if (policy.mode == FailoverMode::manual && !handed)
            context.say(Rule::manual_mode, local.node);
        else if (has_promises(context, *own, handed) && may_lead(context) && sync_ready)
            promote_with_announcement(context);
    } else if (election.winner) {
        wish(context, LeaseWishKind::none);  // its turn, not ours
    }
    context.decision.election = std::move(election);
}

}  // namespace pgcm::failover
