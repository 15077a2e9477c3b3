#include "failover/elect.hpp"

#include <limits>

#include "failover/contact.hpp"
#include "failover/decide.hpp"
#include "failover/manual_checks.hpp"
#include "failover/promises.hpp"
#include "failover/repair.hpp"
#include "failover/sickness.hpp"
#include "failover/soundness.hpp"
#include "failover/standby_repair.hpp"
#include "failover/sync_names.hpp"
#include "failover/sync_record.hpp"

namespace pgcm::failover {
namespace {

std::int64_t ms(nanoseconds duration) {
    return to_ms(duration).count();
}

// The last primary was gone before anybody could follow it: what it alone had is lost as with any primary that dies,
// and the others need not wait for it. All of them are in view, and none has followed it.
bool failed_before_followed(const View& view, const State& state, const Policy& policy) {
    if (!state.led_since || !state.no_primary_since) return false;
    // From the loss of the one before: its lease ended, somebody was elected, and standbys had the time to follow.
    const auto young = policy.failover_after + 2 * policy.lease_ttl + policy.follow_check_after;
    return *state.no_primary_since - *state.led_since < young &&
           std::ranges::all_of(view.nodes, [&](const Observation& node) {
               return node.node == state.last_primary ||
                      (accepts_as(Role::standby, node) && node.timeline < state.last_timeline);
           });
}

// Nobody would promote it, nor stop it when its lease ends. An agent that is only restarted is back by then.
bool has_no_agent(const Observation& node, const View& view, const State& state, const Policy& policy) {
    const auto missing = state.agentless_since.find(node.node.str());
    if (policy.quorum != Quorum::majority || node.node == view.local || missing == state.agentless_since.end())
        return false;
    const auto lost_at = std::max(state.no_primary_since.value_or(view.at), missing->second);
    // Where nodes are counted, nothing that was acknowledged is lost with it.
    const auto patience = counts_nodes(policy) ? policy.failover_after + 2 * policy.scan_period + policy.probe_timeout
                                               : policy.failover_after + policy.primary_start_timeout;
    return view.at >= lost_at + patience;
}

// A standby that cannot get the lease must not hold up the others. Without promises it may have the only copy of a
// commit, so another standby has to catch up with it first.
bool is_passed_over(const Observation& node, const View& view, const State& state, const Policy& policy) {
    const auto has_no_less = [&](const Observation& other) {
        return accepts_as(Role::standby, other) && !reports_no_majority(other, view, policy) &&
               std::pair{other.timeline, position(other)} >= std::pair{node.timeline, position(node)};
    };
    return reports_no_majority(node, view, policy) &&
           (state.by_promises || std::ranges::any_of(view.nodes, has_no_less));
}

// Everything but the comparison with the others.
Reasons hindrances(const Observation& node, const View& view, const State& state, const Policy& policy) {
    Reasons reasons;
    const auto against = [&](Rule rule, Facts facts = {}) { reasons.push_back({rule, node.node, std::move(facts)}); };
    const bool yields = yields_to_sound_standby(node, view, state, policy);
    const bool is_rebuilt = is_to_be_replaced(node.node, view);
    // Only promises show whether such a standby has every commit, and they rely on what it has acknowledged.
    if (is_rebuilt && (yields || !state.by_promises || !view.operation->has_all_commits))
        against(Rule::operation_unfinished, {{"operation", view.operation->operation},
                                             {"step", view.operation->step},
                                             {"attempts", view.operation->attempts}});
    if (node.reach != Reach::accepting) {
        against(Rule::not_accepting, {{"reach", std::string(name_of(node.reach))}, {"message", node.message}});
        return reasons;
    }
    if (node.role != Role::standby) against(Rule::not_standby, {{"role", std::string(name_of(node.role))}});
    const auto* own = policy.find(node.node);
    if (own != nullptr && own->nofailover) against(Rule::nofailover);
    if (const auto system = cluster_system(view, state.system_identifier); other_system(node, system))
        against(Rule::system_differs, system_facts(*node.system_identifier, *system));
    if (yields && !is_rebuilt) reasons.push_back(defect_of(node.node, view));
    if (policy.quorum == Quorum::majority && has_unreadable_wal(node, view))
        against(Rule::replay_stalled, {{"lsn", to_string(*node.replayed)}});
    if (has_no_agent(node, view, state, policy)) against(Rule::agent_missing);
    if (is_passed_over(node, view, state, policy)) against(Rule::lease_out_of_reach);
    const auto reached = position(node);
    if (!reached || !node.timeline) {
        against(Rule::position_unknown);
        return reasons;
    }
    if (state.by_promises) {
        // Those who promise tell what they have.
        if (auto refusal = lacks_second_promise(node, view, state, policy)) reasons.push_back(std::move(*refusal));
    } else if (counts_nodes(policy)) {
        auto judged = judge_commits(node, view, state, policy);
        if (judged && judged->rule != Rule::standbys_enough) reasons.push_back(std::move(*judged));
    } else {
        if (state.last_timeline && *node.timeline < *state.last_timeline &&
            !failed_before_followed(view, state, policy))
            against(Rule::older_than_last_seen,
                    {{"timeline", to_string(*node.timeline)}, {"last_timeline", to_string(*state.last_timeline)}});
        if (other_mark(node.mark, state.last_mark))
            against(Rule::other_mark, {{"timeline", to_string(*node.timeline)}});
    }
    if (!policy.max_lag_bytes) return reasons;
    if (!state.last_lsn) {
        against(Rule::never_saw_primary);
    } else if (const auto lag = bytes_between(*reached, *state.last_lsn); lag > *policy.max_lag_bytes) {
        against(Rule::lag_over_max, {{"lag_bytes", static_cast<std::int64_t>(lag)},
                                     {"max_lag_bytes", static_cast<std::int64_t>(*policy.max_lag_bytes)}});
    }
    return reasons;
}

// A standby that was started and still replays its own WAL may have more than it shows. Where commits are promised,
// nodes are counted and it is not among them; else it is waited for, as long as a start may take.
bool holds_back(const Observation& node, const View& view, const State& state, const Policy& policy) {
    const auto lost_at = state.no_primary_since.value_or(view.at);
    return accepts_as(Role::standby, node) && node.replays_own_wal && !counts_nodes(policy) &&
           view.at < lost_at + policy.primary_start_timeout;
}

// Without a lease only the election keeps two standbys from being promoted. The winner may restart its server to raise
// its settings: it is unreachable then, and may show a lower position afterwards.
bool is_awaited_candidate(const Observation& node, const View& view, const State& state, const Policy& policy) {
    if (policy.quorum != Quorum::any || node.node == view.local || !state.no_primary_since) return false;
    if (view.at >= *state.no_primary_since + policy.failover_after + policy.primary_start_timeout) return false;
    const auto status = word_of(node.node, view, policy);
    if (!status) return false;

    // Its server may stop before its agent's status is read here.
    const bool is_down = node.reach == Reach::refused || node.reach == Reach::rejecting;
    const bool restarts = is_down && node.node != state.last_primary && node.last_contact >= state.no_primary_since;
    return status->promoting || restarts;
}

// A refusal may be disproved by a start, an answer by what was received since it was given.
bool is_stale(const Observation& node, const View& view, const State& state, const Policy& policy) {
    // Each look at a lost host takes long. Where nodes promise, nothing depends on what it would say.
    const bool lost = node.reach == Reach::silent || node.reach == Reach::stalled;
    if (state.by_promises && lost) return false;
    if (node.reach == Reach::unknown || is_outdated(node, view, policy)) return true;
    return node.reach == Reach::accepting && state.no_primary_since && node.asked_at < *state.no_primary_since;
}

// Of the promotion that its WAL is of, as its agent knows it: the mark may not have reached the node yet. 0: unknown,
// or no matter here.
Term term_reached(const Observation& node, const View& view, const State& state, const Policy& policy) {
    if (!state.by_promises) return 0;
    const auto word = node.node == view.local ? std::nullopt : word_of(node.node, view, policy);
    const auto reached = node.node == view.local ? progress_of(node, state) : word ? word->reached : std::nullopt;
    return reached ? reached->term : term_of(node).value_or(0);
}

void rank(Election& election, std::vector<const Observation*> able, const View& view, const State& state,
          const Policy& policy) {
    if (able.empty()) return;
    std::ranges::sort(able, [&](const Observation* a, const Observation* b) {
        // Two promotions may begin timelines of one number, or the earlier one a higher number.
        const auto ours = term_reached(*a, view, state, policy), theirs = term_reached(*b, view, state, policy);
        return ours != theirs ? ours > theirs : better(*a, *b, policy);
    });
    const auto& best = *able.front();
    election.winner = best.node;
    for (std::size_t place = 0; place < able.size(); ++place) {
        const auto& node = *able[place];
        Rule rule = able.size() == 1 ? Rule::only_standby : Rule::best_standby;
        Facts facts{{"timeline", to_string(*node.timeline)}, {"lsn", to_string(*position(node))}};
        if (place > 0) {
            rule = Rule::better_standby;
            facts.push_back({"best", best.node.str()});
            facts.push_back({"best_timeline", to_string(*best.timeline)});
            facts.push_back({"best_lsn", to_string(*position(best))});
        }
        auto& candidate = *std::ranges::find(election.candidates, node.node, &Candidate::node);
        candidate.eligible = true;
        candidate.rank = static_cast<int>(place);
        candidate.reasons.push_back({rule, node.node, std::move(facts)});
    }
}

// Keeps those with the greatest figure; false when one of several is unknown, for then nobody knows the greatest.
template <class Figure>
bool keep_greatest(std::vector<const Observation*>& nodes, Figure figure) {
    if (nodes.size() < 2) return true;
    if (!std::ranges::all_of(nodes, [&](const auto* node) { return figure(*node).has_value(); })) return false;
    const auto greatest = figure(*std::ranges::max(nodes, {}, [&](const auto* node) { return figure(*node); }));
    std::erase_if(nodes, [&](const auto* node) { return figure(*node) != greatest; });
    return true;
}

std::optional<SignOfLife> rejects(const Observation& node, const View& view, const State& state, const Policy& policy) {
    if (node.reach != Reach::rejecting || (state.last_primary && node.node != *state.last_primary)) return std::nullopt;
    const auto began = (state.last_primary ? state.rejecting_since : state.no_primary_since).value_or(view.at);
    SignOfLife life{state.last_primary,
                    {Rule::primary_alive_but_rejecting,
                     node.node,
                     {{"sqlstate", node.sqlstate}, {"message", node.message}, {"since_ms", ms(view.at - began)}}},
                    std::nullopt};
    if (node.sqlstate == cannot_connect_now) life.fades_at = began + policy.primary_start_timeout;
    if (life.fades_at && view.at >= *life.fades_at) return std::nullopt;
    return life;
}

// A standby that streams from a node that is no standby hears the primary. Of the local server its own agent knows
// better.
std::optional<SignOfLife> hears(const Observation& node, const View& view, const Policy& policy) {
    if (!accepts_as(Role::standby, node) || !node.wal_receiver || !node.wal_receiver->message_age) return std::nullopt;
    const auto* upstream = upstream_of(node, policy);
    if (node.wal_receiver->status != "streaming" || upstream == nullptr || upstream->name == view.local)
        return std::nullopt;
    if (const auto* seen = view.find(upstream->name); seen != nullptr && accepts_as(Role::standby, *seen))
        return std::nullopt;
    const auto recent = policy.scan_period * 5 / 2;
    const auto age = *node.wal_receiver->message_age;
    if (age >= recent) return std::nullopt;
    return SignOfLife{
        upstream->name,
        {Rule::primary_heard_by_standby, node.node, {{"primary", upstream->name.str()}, {"age_ms", ms(age)}}},
        view.at + (recent - age)};
}

// The same without the pause, which only keeps the winner from being promoted.
Election judge(const View& view, const State& state, const Policy& policy) {
    Election election;
    std::vector<const Observation*> able;
    for (const auto& node : view.nodes) {
        auto reasons = hindrances(node, view, state, policy);
        if (reasons.empty()) able.push_back(&node);
        election.candidates.push_back({node.node, false, std::nullopt, std::move(reasons)});
        if (!is_stale(node, view, state, policy)) continue;
        Facts facts;
        if (node.reach != Reach::unknown) facts.push_back({"age_ms", ms(view.at - node.asked_at)});
        election.reasons.push_back({Rule::observation_stale, node.node, std::move(facts)});
    }
    const auto serving = leading(view, state, policy);
    if (serving.size() == 1) {
        election.primary = serving.front()->node;
        election.reasons = {{Rule::primary_healthy, serving.front()->node, {}}};
        return election;
    }
    if (serving.size() > 1) {
        election.reasons = {{Rule::many_primaries, std::nullopt, {{"count", std::ssize(serving)}}}};
        return election;
    }
    const auto* asked = asked_of_the_lost(view, state);
    const bool gone = (asked != nullptr && handed_over(view, *asked)) || was_given_lease(view, policy);
    // What is gone for its target is not for those who see that one being promoted.
    if (auto alive = sign_of_life(view, state, policy);
        alive &&
        (!gone || alive->reason.rule == Rule::promotion_under_way || alive->reason.rule == Rule::candidate_awaited)) {
        election.primary = std::move(alive->primary);
        election.reasons = {std::move(alive->reason)};
        return election;
    }
    election.reasons.insert(election.reasons.begin(), {Rule::no_primary, std::nullopt, {}});
    if (election.reasons.size() > 1) return election;  // somebody must be looked at again first
    // Of standbys with the same data the one that a switchover names goes first, and sick ones go last.
    auto favouring = policy;
    for (auto& node : favouring.nodes) {
        const auto word = word_of(node.name, view, policy);
        const auto told = word ? word->sick : Sickness::none;
        if ((node.name == view.local ? sickness(view, state) : told) != Sickness::none ||
            has_other_libraries(node.name, view) || missing_route(node.name, view))
            node.priority = std::numeric_limits<int>::min();
        if (asked != nullptr && node.name == asked->to) node.priority = std::numeric_limits<int>::max();
    }
    rank(election, std::move(able), view, state, favouring);
    for (const auto& node : view.nodes) {
        if (!holds_back(node, view, state, policy)) continue;
        election.reasons.push_back({Rule::replays_own_wal, node.node, {{"replayed", to_string(*node.replayed)}}});
        election.winner.reset();
    }
    if (!election.winner || state.by_promises) return election;
    if (auto judged = judge_commits(*view.find(*election.winner), view, state, policy))
        election.reasons.push_back(std::move(*judged));
    return election;
}

}  // namespace

Facts system_facts(std::uint64_t found, std::uint64_t expected) {
    return {{"system_identifier", std::to_string(found)}, {"expected", std::to_string(expected)}};
}

int place_of(const NodeName& name, const Policy& policy) {
    return static_cast<int>(std::ranges::find(policy.nodes, name, &NodePolicy::name) - policy.nodes.begin());
}

std::optional<NodeName> keeper(std::vector<const Observation*> primaries, const Policy& policy) {
    const auto timeline = [](const Observation& node) { return node.timeline; };
    const auto size = [](const Observation& node) {
        return node.inventory ? node.inventory->database_bytes : std::nullopt;
    };
    if (policy.keep == ConflictKeep::manual) return std::nullopt;
    if (policy.keep == ConflictKeep::timeline && !keep_greatest(primaries, timeline)) return std::nullopt;
    if (!keep_greatest(primaries, size)) return std::nullopt;
    for (const auto& node : policy.nodes)
        if (std::ranges::contains(primaries, node.name, &Observation::node)) return node.name;
    return std::nullopt;
}

bool is_outdated(const Observation& node, const View& view, const Policy& policy) {
    return view.at - node.asked_at > policy.scan_period + policy.probe_timeout;
}

bool better(const Observation& a, const Observation& b, const Policy& policy) {
    if (a.timeline != b.timeline) return a.timeline > b.timeline;
    if (position(a) != position(b)) return position(a) > position(b);
    const auto* pa = policy.find(a.node);
    const auto* pb = policy.find(b.node);
    if (pa != nullptr && pb != nullptr && pa->priority != pb->priority) return pa->priority > pb->priority;
    return place_of(a.node, policy) < place_of(b.node, policy);
}

std::optional<SignOfLife> sign_of_life(const View& view, const State& state, const Policy& policy) {
    for (const auto& node : view.nodes)
        if (node.node != view.local && is_being_promoted(node))
            return SignOfLife{node.node, {Rule::promotion_under_way, node.node, {}}, std::nullopt};
    for (const auto& node : view.nodes)
        if (is_awaited_candidate(node, view, state, policy))
            return SignOfLife{std::nullopt, {Rule::candidate_awaited, node.node, {}}, std::nullopt};
    for (const auto& node : view.nodes)
        if (auto life = rejects(node, view, state, policy)) return life;
    if (state.locked_out) return SignOfLife{std::nullopt, {Rule::locked_out, view.local, {}}, std::nullopt};
    if (state.by_promises) return std::nullopt;  // who hears the primary promises nothing
    for (const auto& node : view.nodes)
        if (auto life = hears(node, view, policy)) return life;
    return std::nullopt;
}

Election elect(const View& view, const State& state, const Policy& policy) {
    auto election = judge(view, state, policy);
    if (auto pause = paused(view, state)) {
        election.reasons.push_back(std::move(*pause));
        election.winner.reset();
    }
    return election;
}

}  // namespace pgcm::failover
