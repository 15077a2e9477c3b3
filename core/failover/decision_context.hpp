#pragma once
// What the parts of decide() share; private to core/failover.
#include "model/decision.hpp"
#include "model/state.hpp"
#include "model/view.hpp"

namespace pgcm::failover {

// How soon to look again when all that is missing is an answer that is on its way.
inline constexpr milliseconds soon{50};
// The same for an answer that comes any moment.
inline constexpr milliseconds at_once{10};

struct DecisionContext {
    const View& view;
    const State& state;
    const Policy& policy;
    const Observation& local;
    std::vector<const Observation*> serving;  // accepting primaries, of this cluster
    Decision decision;

    void say(Rule rule, std::optional<NodeName> node = {}, Facts facts = {}) {
        decision.reasons.push_back({rule, std::move(node), std::move(facts)});
    }
    void act(ActionKind kind, std::optional<NodeName> node = {}, std::string value = {}) {
        decision.actions.push_back({kind, std::move(node), std::move(value)});
    }
    void look_again(BootTime at) {
        if (!decision.look_again_at || at < *decision.look_again_at) decision.look_again_at = at;
    }
    // Says the rule with the time left, and looks again when it is over.
    void wait(Rule rule, BootTime until, Facts facts = {}) {
        facts.push_back({"left_ms", to_ms(until - view.at).count()});
        say(rule, {}, std::move(facts));
        look_again(until);
    }
    // Since when the local server does not accept.
    BootTime down_since() const { return state.local_down_since.value_or(view.at); }
    // How many votes are a majority.
    int needed() const { return majority_of(policy.voters()); }
    // quorum = "majority": a primary needs the lease.
    bool under_lease() const { return policy.quorum == Quorum::majority; }
};

// True, and said as a reason, while an action of this kind is not to be tried again after it has failed.
bool waits_after_failure(DecisionContext& context, ActionKind kind);

// --- the lease (decide_lease.cpp)

// The local server may be accepting writes. True when it must not, and is to be fenced at once.
bool fences(DecisionContext& context);
// The agent has the lease, with the margin left that a fence needs.
bool has_lease(const DecisionContext& context);
// The lease has not ended, though it may be too short to act on.
bool can_renew_lease(const DecisionContext& context);
// For a server that is about to lead: has_lease(), and all else that PROTOCOL.md, "Becoming primary", 6 and 7 ask for.
// Otherwise says what is missing, and wishes for it.
bool may_lead(DecisionContext& context);
// Under sync.strict a standby is detached from the lost primary once a candidate holds its vote: else that primary
// could acknowledge commits that the candidate has not.
bool gives_way(DecisionContext& context);
// A majority of the voters shows the primary's lock, and a term. No data is thrown away for a primary without the
// lease: its host may have been suspended. True where no lease is used.
bool leads_by_lease(const DecisionContext& context, const Observation& primary);
// Whether WAL beyond the primary's history was certainly never acknowledged: under sync.strict the agents elected this
// primary because it had every acknowledged commit, for the very lease that it has. With a later lease somebody may
// have started it again after another one had led, and a promotion by hand has no term: both prove nothing.
bool was_elected_with_all_commits(const DecisionContext& context, const Observation& primary);
// Under sync.strict no standby starts to follow a primary without the lease either, nor one that has not this standby's
// vote: a candidate may count on it any moment.
bool may_be_followed(const DecisionContext& context, const Observation& primary);
// --- promises (decide_promises.cpp)

// What this node says to the others, whatever else is decided.
void say_word(DecisionContext& context);
// The local primary can acknowledge nothing any more, for the others have promised that to a candidate.
bool is_superseded(const DecisionContext& context);
// Standbys follow a primary by its mark: one that a person promoted, or that was there before pgcm, gets one.
void provide_mark(DecisionContext& context);
// The standby has given a promise, and still streams from a primary that it binds it against.
bool cuts_stream(DecisionContext& context);
// Wishes for the lease with the term that enough nodes have promised.
void wish_promised(DecisionContext& context);
// There is no primary to be followed: asks for promises, or gives one.
void elect_by_promises(DecisionContext& context, bool sync_ready);

// The same for a node whose data directory a repair has left unusable: it only gives promises.
void promise_without_data(DecisionContext& context);
// And for a standby that admits no login yet. Returns true if it gives a promise now, or ends its stream for one.
bool promise_before_login(DecisionContext& context);
// Until when an election waits for a last primary that may only be stalled or cut off; empty: it does not
// (contact.cpp).
std::optional<BootTime> primary_expected_until(const DecisionContext& context);

// --- two nodes and a third vote (decide_adaptive.cpp)

// Keeps the sync record of the local primary true. Returns true if its commits are not to wait for the standby now.
bool adapt_sync_names(DecisionContext& context);
// The candidate asks the third voter for its promise, in the place of the other node's.
void seek_third_promise(DecisionContext& context);

// --- WAL that only a standby has which is never promoted (catch_up.cpp)

// A cascaded standby acknowledges nothing to a primary, so this stream breaks no promise.
bool follows_unpromotable(const DecisionContext& context);
// Returns true if the candidate follows such a standby, or is repaired from it, before it asks for promises.
bool catch_up_before_asking(DecisionContext& context, const Progress& own);
// The same without sync.strict. Returns true while its promotion has to wait for that.
bool catch_up_without_promises(DecisionContext& context);
// The local standby is such a one, but without a promotion marker no candidate can learn the term of its WAL.
bool is_source_without_marker(const DecisionContext& context, const Progress& own);
// Catches up with an unusable data directory. Returns true if the repair continues.
bool continue_repair_from_standby(DecisionContext& context);

// --- passive members (sites.cpp)

// True, and said as a reason, while another site may have taken over.
bool waits_for_other_site(DecisionContext& context);
// The local standby has survived a takeover, and still points at the site that was lost. It turns to the primary of
// that takeover without waiting for its lease, or a link that returns would bring it commits that the new site lacks.
bool leaves_lost_site(const DecisionContext& context, const Observation& primary);
// Comes after all other rules, whichever of them wants a rejoin: that must not discard the last copy of a commit.
void keep_lost_commits(DecisionContext& context);

// Fences a running rejoin whose source is no longer the primary (repair.cpp).
void abandon_hopeless_rejoin(DecisionContext& context);
// Stops a server that only a new start can cure (stuck_server.cpp).
void stop_stuck_server(DecisionContext& context);
// Returns true if it decided on an action.
bool restart_stalled_stream(DecisionContext& context, const Observation& primary);

// The local standby runs, and may admit no login until it gets more WAL (starting_standby.cpp). `primary` may be null.
void supply_starting_standby(DecisionContext& context, const Observation* primary);

// The local server has not served for too long (service.cpp).
std::optional<ServiceFault> overdue_fault(DecisionContext& context);
void remedy_failing_primary(DecisionContext& context);
void repair_failing_standby(DecisionContext& context);
// Whether the local standby may be cloned for a fault of unknown cause (standby_repair.cpp).
bool may_replace_data(const DecisionContext& context, const Observation& primary);

// The local primary has been sick for sick_after, and a standby is healthier (sickness.cpp).
void give_way_if_sick(DecisionContext& context);
// A sick standby gives the others as much time as a start may take, unless it is the only one that can take over. One
// that loses packets cannot know that: it would only keep the votes from those who are well.
bool leaves_lead_to_others(DecisionContext& context, const std::optional<NodeName>& winner, BootTime lost_at);

// What to wish of the lease while an operation runs.
void wish_during(DecisionContext& context, const std::string& operation);
// Keeps a lease or a majority of locks while nothing else is decided on it.
void keep_what_is_held(DecisionContext& context);
void wish(DecisionContext& context, LeaseWishKind kind, std::optional<NodeName> to = {});

// The local server can be down for a while: without its vote the others still make a majority.
bool can_spare_vote(DecisionContext& context);
// The same for a repair, during which the agent can vote by proxy. Announces the repair to the primary's agent.
bool prepare_repair(DecisionContext& context);

// --- by the state of the local server

void decide_down(DecisionContext& context);     // it does not accept
void decide_standby(DecisionContext& context);  // it is an accepting standby
// This node was asked to take over from the primary that is gone. True once that one's agent says that it may.
bool awaits_hand_over(DecisionContext& context, BootTime lost_at);
// How soon to probe again for a step of an election that may come any moment, until `urgent_until`.
milliseconds election_interval(const DecisionContext& context, BootTime urgent_until);
// Keeps the local standby at the primary's stream.
void follow_primary(DecisionContext& context, const Observation& primary);
// The local standby is one of cascading_standbys() (switchover_cascade.cpp).
void cascade_from_target(DecisionContext& context, const SwitchoverRequest& request);
// The WAL of the local standby is not in the primary's history: it is rebuilt, where that may be.
void leave_history(DecisionContext& context, const Observation& primary);
void decide_copy(DecisionContext& context);           // it is an accepting standby that only copies the others
void decide_promoted_copy(DecisionContext& context);  // such a one was promoted by a person
// Subscribers of the local primary wait for its standbys (logical_slots.cpp).
void keep_standby_slots(DecisionContext& context);
void forget_missing_standby_slots(DecisionContext& context);
// The local standby, which streams from there, copies its logical slots.
void keep_slots_synced(DecisionContext& context, const Observation& primary);
// Also under a pause, for it starts, stops and promotes nothing. False: the standby must not be promoted yet.
bool keep_standby_ready(DecisionContext& context);

}  // namespace pgcm::failover
