#include <algorithm>
#include <array>

#include "failover/contact.hpp"
#include "failover/decide.hpp"
#include "failover/decision_context.hpp"
#include "failover/elect.hpp"
#include "failover/manual_checks.hpp"
#include "failover/promises.hpp"
#include "failover/sites.hpp"
#include "failover/switchover_cascade.hpp"
#include "failover/sync_names.hpp"

namespace pgcm::failover {
namespace {

constexpr std::string_view short_retry_interval = "100ms";

// A promotion waits for this interval after the primary's crash: 5 s by default (FACTS.md 23).
void keep_retry_interval_short(DecisionContext& context) {
    const auto& interval = context.local.wal_retrieve_retry_interval;
    if (!interval || *interval == short_retry_interval) return;
    context.say(Rule::retry_interval_high, context.local.node,
                {{"from", *interval}, {"to", std::string(short_retry_interval)}});
    context.act(ActionKind::set_retry_interval, context.local.node, std::string(short_retry_interval));
}

// True when the first commit after a promotion would already wait for standbys.
bool keep_sync_ready(DecisionContext& context) {
    const auto wanted = sync_names_when_primary(context.local.node, context.state, context.policy);
    if (!wanted || context.local.synchronous_standby_names == wanted) return true;
    context.say(Rule::sync_not_ready, context.local.node,
                {{"from", context.local.synchronous_standby_names.value_or("")}, {"to", *wanted}});
    context.act(ActionKind::set_sync_names, context.local.node, *wanted);
    return false;
}

// Two promotions may have begun the same timeline (FACTS.md 1): the primary's mark tells, once it is seen.
bool awaits_mark(const Observation& local, const Observation& primary) {
    const auto marked = [](const Observation& node) {
        return node.mark && node.timeline && node.mark->timeline == *node.timeline;
    };
    return local.timeline == primary.timeline && marked(local) && !marked(primary);
}

// It points at the primary, as far as can be read, but nothing comes.
void wait_for_stream(DecisionContext& context, const Observation& primary) {
    const auto& [view, state, policy, local, serving, decision] = context;
    const auto began = state.not_following_since.value_or(view.at);
    const auto since = view.at - began;
    // What an inventory showed before the last attempt tells nothing of what came of that.
    const bool lost = slot_is_lost(local, primary, policy) && primary.inventory->taken_at >= began;
    Facts facts{{"since_ms", std::int64_t{to_ms(since).count()}}};
    if (lost) facts.push_back({"lost_slot", slot_name(policy.slot, local.node)});
    context.say(Rule::not_streaming_yet, primary.node, std::move(facts));
    // By a promise it was pointed there without a trial.
    constexpr nanoseconds soon_enough = 2s;
    const bool untried = state.promise && state.promise->to == primary.node;
    const bool is_urgent = untried || (state.stalled_replay && local.waits_for_wal);
    const auto timeout = is_urgent ? soon_enough : policy.follow_check_after;
    // Doubles with each attempt that has changed nothing.
    if (since < timeout * (1 << std::min(state.follows_in_vain, 4))) return;
    if (lost) {
        if (policy.managed && prepare_repair(context))
            context.act(ActionKind::rejoin, primary.node, std::string(wal_is_missing));
    } else {
        // Its slot may be gone, or it points elsewhere unseen. Following anew mends both, and begins a new wait.
        context.act(ActionKind::follow, primary.node);
    }
}

// Without the right to read primary_conninfo nobody knows where it points.
// A standby made by pg_basebackup -R is called "walreceiver", and Debian's "15/main": synchronous standbys go by names.
void keep_name(DecisionContext& context, const Observation& primary) {
    const auto& local = context.local;
    if (context.policy.sync_mode == SyncMode::off || !primary.replicas || hides_upstream(local)) return;
    const auto& replicas = *primary.replicas;
    const auto listed = std::ranges::find(replicas, application_name(local.node), &Replica::application_name);
    if (listed != replicas.end()) return;
    // The primary may have been looked at before this standby came back.
    const auto other = std::ranges::find_if(replicas, [&](const Replica& replica) {
        return replica.state == "streaming" && !is_of_a_node(replica, context.policy) &&
               !is_own_session(replica, context.policy);
    });
    if (other == replicas.end()) return;
    context.say(Rule::streams_by_other_name, local.node, {{"name", other->application_name}});
    constexpr int first_with_reload = 130000;  // before, primary_conninfo needs a restart
    if (local.server_version.value_or(0) >= first_with_reload || can_spare_vote(context))
        context.act(ActionKind::follow, primary.node);
}

// Somebody was promoted after this primary, which only goes on: it may have stood with its host, and finds that out
// within the time of a lease. What it acknowledged with this standby until then would be lost.
bool outlived_successor(DecisionContext& context, const Observation& primary) {
    const auto& [view, state, policy, local, serving, decision] = context;
    if (!context.under_lease() || !policy.sync_strict || state.by_promises) return false;
    if (!primary.timeline || state.last_timeline <= primary.timeline || primary.mark != local.mark) return false;
    const auto until = state.not_following_since.value_or(view.at) + policy.lease_ttl;
    if (view.at >= until) return false;
    context.look_again(until);
    context.say(Rule::older_than_last_seen, primary.node,
                {{"timeline", to_string(*primary.timeline)}, {"last_timeline", to_string(*state.last_timeline)}});
    return true;
}

// What it has received beyond the fork may be a partial record, which PostgreSQL drops when it switches the timeline.
bool has_replayed_past_fork(Observation standby, const Observation& primary) {
    standby.received.reset();
    return diverged(standby, primary) != false;
}

// But it first asks for the segment in which that record breaks off, and gets nothing until the primary is there too.
bool awaits_unwritten_segment(const Observation& standby, const Observation& primary) {
    constexpr std::uint64_t usual_segment_bytes = 16ULL << 20U;
    const auto segment_of = [](std::optional<Lsn> lsn) { return lsn.value_or(Lsn{}).value / usual_segment_bytes; };
    return primary.written && segment_of(standby.received) > segment_of(primary.written);
}

}  // namespace

void leave_history(DecisionContext& context, const Observation& primary) {
    const auto& [view, state, policy, local, serving, decision] = context;
    Facts facts;
    if (local.timeline) facts.push_back({"timeline", to_string(*local.timeline)});
    if (primary.timeline) facts.push_back({"primary_timeline", to_string(*primary.timeline)});
    if (const auto reached = position(local)) facts.push_back({"lsn", to_string(*reached)});
    context.say(Rule::diverged, local.node, std::move(facts));
    // A primary on an older timeline is no reason to throw this WAL away, unless nobody was ever told that it is kept:
    // that is for a person.
    // A timeline that the node began by itself is discarded too: it would win the next election.
    const bool promoted_itself = state.promoted_itself && state.promoted_itself == local.timeline;
    // After a takeover, keep_lost_commits() decides.
    const bool newer =
        local.timeline > primary.timeline && !promoted_itself && !predates_takeover(local, primary, policy);
    if (!policy.managed || (newer && !was_elected_with_all_commits(context, primary))) return;
    if (!leads_by_lease(context, primary))
        context.say(Rule::primary_without_lease, primary.node);
    else if (prepare_repair(context))
        return context.act(ActionKind::rejoin, primary.node, std::string(promoted_itself ? lost_conflict : ""));
    // Where it points there may be another history of our timeline by now, which nothing would keep out.
    if (local.upstream) context.act(ActionKind::detach, local.node);
}

void follow_primary(DecisionContext& context, const Observation& primary) {
    const auto& [view, state, policy, local, serving, decision] = context;
    const bool streaming = streams(local, primary, policy);
    const auto until = state.not_following_since.value_or(view.at) + policy.follow_check_after;
    if (!streaming && !may_be_followed(context, primary) && !leaves_lost_site(context, primary)) {
        if (view.at < until) context.look_again(view.at + soon);  // it was promoted a moment ago
        return context.say(Rule::primary_without_lease, primary.node);
    }
    if (!streaming && outlived_successor(context, primary)) return;
    // By promises the mark tells whether it may be followed at all.
    const bool unknown = state.by_promises && !term_of(primary);
    if (!streaming && unknown) {
        context.look_again(view.at + at_once);
        return context.say(Rule::mark_awaited, primary.node);
    }
    const bool awaits = !streaming && awaits_mark(local, primary);
    if (awaits && view.at < until) {
        context.look_again(view.at + soon);
        return context.say(Rule::mark_awaited, primary.node, {{"timeline", to_string(*local.timeline)}});
    }
    // One history of a timeline has its mark everywhere. Or the WAL itself was compared with the primary's.
    const bool parted = awaits || (!streaming && state.parted_from == primary.node);
    const auto* node = policy.find(primary.node);
    const bool points_there = node != nullptr && points_at(local, *node);
    const bool has_diverged = diverged(local, primary).value_or(false) &&
                              (!points_there || view.at >= until || has_replayed_past_fork(local, primary) ||
                               awaits_unwritten_segment(local, primary));
    if (parted || has_diverged) return leave_history(context, primary);
    if (streaming) {
        if (restart_stalled_stream(context, primary)) return;
        context.say(Rule::follows, primary.node);
        if (policy.find_copy(local.node) == nullptr) keep_slots_synced(context, primary);
        return keep_name(context, primary);
    }
    if (hides_upstream(local) || points_there) return wait_for_stream(context, primary);
    Facts facts;
    if (local.upstream) facts.push_back({"from", local.upstream->host + ":" + std::to_string(local.upstream->port)});
    facts.push_back({"to", primary.node.str()});
    context.say(Rule::follows_wrong_node, local.node, std::move(facts));
    context.act(ActionKind::follow, primary.node);
}

namespace {

bool network_allows(DecisionContext& context) {
    const auto network = context.view.host ? context.view.host->network : Network::unknown;
    if (network == Network::up) return true;
    context.say(network == Network::down ? Rule::network_down : Rule::network_unknown, context.local.node,
                {{"message", context.view.host ? context.view.host->network_message : ""}});
    return false;
}

// The best standby's turn; when it does nothing, that of the next one with the very same data.
bool turn_has_come(DecisionContext& context, const Election& election, BootTime lost_at) {
    const auto& [view, state, policy, local, serving, decision] = context;
    if (election.winner == local.node) return true;
    if (!election.winner || !context.under_lease()) return false;
    const auto own = std::ranges::find(election.candidates, local.node, &Candidate::node);
    const auto* best = view.find(*election.winner);
    if (own == election.candidates.end() || !own->rank || local.timeline != best->timeline ||
        position(local) != position(*best))
        return false;
    const auto until = lost_at + policy.failover_after + *own->rank * policy.scan_period;
    if (view.at >= until) return true;
    context.wait(Rule::rank_waits, until, {{"rank", *own->rank}});
    return false;
}

}  // namespace

milliseconds election_interval(const DecisionContext& context, BootTime urgent_until) {
    const auto& [view, state, policy, local, serving, decision] = context;
    if (view.at >= urgent_until) return soon;

    // A hand-over comes some time after the target's stream has ended. Until then probes only slow down the shutdown.
    const auto* asked = asked_of_the_lost(view, state);
    const auto* target = asked != nullptr ? view.find(asked->to) : nullptr;
    const auto* primary = asked != nullptr ? policy.find(asked->from) : nullptr;
    const bool is_shutting_down = target != nullptr && primary != nullptr && receives_from(*target, *primary);
    // A turn costs more in a large cluster. There, nodes whose promise already counts must not slow down the others.
    const auto nodes = std::ssize(policy.nodes);
    const auto interval = at_once * std::max<std::int64_t>(decision.says.reached ? nodes - 2 : (nodes - 1) / 2, 1);
    return is_shutting_down ? 3 * at_once : interval;
}

bool awaits_hand_over(DecisionContext& context, BootTime lost_at) {
    const auto* asked = asked_of_the_lost(context.view, context.state);
    if (asked == nullptr || asked->to != context.local.node) return false;
    context.say(Rule::switchover_asked, asked->to, {{"from", asked->from.str()}, {"by", asked->by}});
    // Every look may be the one that shows it; after a while it is no matter of milliseconds any more.
    context.look_again(context.view.at + election_interval(context, lost_at + 20 * soon));
    return handed_over(context.view, *asked);
}

namespace {

// Alone, a node without a memory cannot tell whether the cluster has gone on without it. Where nodes are counted it
// need not; nor where all others but one are in view, for then no more is lost than with any primary that dies.
bool sees_enough_nodes(const View& view, const Policy& policy) {
    const auto accepting = std::ranges::count_if(
        view.nodes, [](const Observation& node) { return accepts_as(Role::standby, node) && position(node); });
    return counts_nodes(policy) || (accepting > 1 && accepting + 1 >= std::ssize(policy.nodes));
}

// Each other node but the lost primary is a standby in view. One that is not may have led since, too shortly to be
// seen.
bool sees_other_standbys(const DecisionContext& context) {
    return std::ranges::all_of(context.view.nodes, [&](const Observation& node) {
        return node.node == context.state.last_primary || accepts_as(Role::standby, node);
    });
}

// A lock is no vote before it is ripe. That takes longer than failover_after, so that the best standby begins at once.
void take_free_locks(DecisionContext& context, BootTime lost_at) {
    const auto& [view, state, policy, local, serving, decision] = context;
    // Also for locks that it holds already: a term promised now would fence a primary that only restarts.
    context.decision.wish.quietly = context.decision.wish.kind == LeaseWishKind::seek;
    if (!context.under_lease() || policy.mode == FailoverMode::manual || state.memory_lost) return;
    if (view.lease && view.lease->slept) return;
    // What others may still hear of the primary is no matter here: as long as it lives, its locks are not free.
    auto seen = view;
    for (auto& node : seen.nodes) node.wal_receiver.reset();
    const auto winner = elect(seen, state, policy).winner;
    if (leaves_lead_to_others(context, winner, lost_at) || !winner || has_lease(context)) return;
    // A better one may have come back since: its locks have to ripen, too.
    wish(context, winner == local.node ? LeaseWishKind::seek : LeaseWishKind::none);
    context.decision.wish.quietly = winner == local.node;
}

// A reason why a standby is not eligible that lasts until a lost node returns.
bool shows_missing_wal(const Reason& reason) {
    constexpr std::array rules{Rule::older_than_last_seen, Rule::other_mark, Rule::lag_over_max,
                               Rule::standbys_missing};
    return std::ranges::contains(rules, reason.rule);
}

// Its agent differs from this one in sync.strict, and finds it ineligible.
bool abstains_by_other_rules(const Observation& node, const View& view, const Policy& policy) {
    const auto status = word_of(node.node, view, policy);
    return status && status->abstains && reports_strict(node.node, view) != counts_nodes(policy);
}

// It waits for a promise that this node can give only once it has the marker of its own WAL.
bool awaits_promise_in_vain(const Observation& node, const DecisionContext& context) {
    return !progress_of(context.local, context.state) &&
           word_of(node.node, context.view, context.policy).value_or(Word{}).promises;
}

// The best standby cannot get the lease, or does not seek it. Once this one has all of its WAL, one of them can be
// elected.
void catch_up_if_best_is_blocked(DecisionContext& context, const Observation& best) {
    const auto& [view, state, policy, local, serving, decision] = context;
    const bool is_blocked = reports_no_majority(best, view, policy) || abstains_by_other_rules(best, view, policy) ||
                            awaits_promise_in_vain(best, context);
    // It is also the best while the position of this standby, which may have more, is unknown after a start.
    if (!is_blocked || best.node == local.node || !position(local)) return;

    if (state.parted_from == best.node)
        context.decision.says.abstains = true;
    else if (!points_at(local, *policy.find(best.node)))
        context.act(ActionKind::follow, best.node);
}

void without_primary(DecisionContext& context, bool sync_ready) {
    const auto& [view, state, policy, local, serving, decision] = context;
    const auto lost_at = state.no_primary_since.value_or(view.at);
    keep_what_is_held(context);
    if (policy.sync_strict && context.under_lease()) context.look_again(view.at + soon);
    const bool handed = awaits_hand_over(context, lost_at);
    const bool given = was_given_lease(view, policy);
    if (const auto until = lost_at + policy.failover_after; !handed && !given && view.at < until) {
        take_free_locks(context, lost_at);
        return context.wait(Rule::failover_after_running, until);
    }

    auto election = elect(view, state, policy);
    context.decision.reasons.insert(context.decision.reasons.end(), election.reasons.begin(), election.reasons.end());
    const bool stale = std::ranges::any_of(election.reasons, [](const Reason& reason) {
        return reason.rule == Rule::observation_stale || reason.rule == Rule::replays_own_wal;
    });
    if (stale) context.look_again(view.at + soon);
    if (const auto alive = sign_of_life(view, state, policy); alive && alive->fades_at)
        context.look_again(*alive->fades_at);
    for (const auto& candidate : election.candidates)
        if (candidate.node == local.node) {
            context.decision.reasons.insert(context.decision.reasons.end(), candidate.reasons.begin(),
                                            candidate.reasons.end());
            context.decision.says.abstains = std::ranges::any_of(candidate.reasons, shows_missing_wal);
        }

    if (state.memory_lost && !sees_enough_nodes(view, policy))
        context.say(Rule::memory_lost, local.node);
    else if ((handed || !leaves_lead_to_others(context, election.winner, lost_at)) &&
             turn_has_come(context, election, lost_at)) {
        // Asked again once retry_later is over.
        if (state.vetoed) context.say(Rule::hook_vetoed, local.node, {{"message", *state.vetoed}});
        if (policy.mode == FailoverMode::manual && !handed)
            context.say(Rule::manual_mode, local.node);
        else if (may_lead(context) && sync_ready && !catch_up_without_promises(context))
            context.act(ActionKind::promote, local.node);
    } else if (election.winner) {
        wish(context, LeaseWishKind::none);  // its turn, not ours
        catch_up_if_best_is_blocked(context, *view.find(*election.winner));
    } else if (context.decision.says.abstains) {
        catch_up_without_promises(context);
    }
    const bool seeks = context.decision.wish.kind == LeaseWishKind::seek;
    context.decision.wish.soon = seeks && handed;
    context.decision.wish.in_turn = seeks && (election.winner != local.node || !sees_other_standbys(context));
    context.decision.election = std::move(election);
}

}  // namespace

bool keep_standby_ready(DecisionContext& context) {
    keep_retry_interval_short(context);
    return keep_sync_ready(context);
}

void decide_standby(DecisionContext& context) {
    if (!network_allows(context)) return;
    if (context.state.by_promises ? cuts_stream(context) : gives_way(context)) return;
    if (context.serving.size() > 1)
        return context.say(Rule::many_primaries, {}, {{"count", std::ssize(context.serving)}});
    const bool ready = keep_standby_ready(context);
    if (context.serving.empty() && waits_for_other_site(context)) return;
    if (context.serving.empty() && context.state.by_promises) return elect_by_promises(context, ready);
    if (context.serving.empty()) return without_primary(context, ready);

    const auto& primary = *context.serving.front();
    const auto cascading = cascading_standbys(primary, context.view, context.state, context.policy);
    if (std::ranges::contains(cascading, context.local.node)) return cascade_from_target(context, *primary.switchover);
    follow_primary(context, primary);
}

}  // namespace pgcm::failover
