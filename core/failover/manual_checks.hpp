#pragma once
// What a person asked of the cluster, and what speaks against it. Pure.
#include "model/decision.hpp"
#include "model/needed_agents.hpp"
#include "model/state.hpp"
#include "model/view.hpp"

namespace pgcm::failover {

// The pause that holds, as a reason; empty: none does.
std::optional<Reason> paused(const View& view, const State& state);

// The switchover that was asked of the lost primary before it was lost, as a standby's catalog has it: of that very
// primary and timeline, not answered, not expired. Null: none.
const SwitchoverRequest* asked_of_the_lost(const View& view, const State& state);
// Whether the lost primary's agent told the target that its server is proven stopped, and that the target has all of
// its WAL: then the primary is not waited for, and nobody's commit is missing.
bool handed_over(const View& view, const SwitchoverRequest& request);

// How long the primary that stopped waits until the target has all WAL, and half of it longer until it is promoted.
milliseconds switchover_patience(const Policy& policy);
// For how long after its word, at most. Under votes nothing is at stake when it comes back as a standby meanwhile.
milliseconds promotion_patience(const Policy& policy);

// The term for the marker of a promotion without a lease. 0: none.
Term forced_term(const View& view, const State& state, const Policy& policy);

// Empty: nothing. The timers of watch are not judged, for a person has waited long enough.
Reasons against_promotion(const View& view, const State& state, const Policy& policy);
// `to` is the primary that the local node shall follow as a standby.
Reasons against_follow(const View& view, const State& state, const Policy& policy, const NodeName& to);
// `to` is the primary that stays, while the local one becomes its standby.
Reasons against_demotion(const View& view, const State& state, const Policy& policy, const NodeName& to);

// `to` is the standby that a switchover would make primary; judged where it is asked, and again by the primary's agent.
// The lag that is allowed is a segment of WAL: what is left is sent while nobody can write.
Reasons against_switchover(const View& view, const State& state, const Policy& policy, const NodeName& to);
// The best standby that nothing speaks against; under sync.strict one that commits wait for. Empty: there is none.
std::optional<NodeName> switchover_target(const View& view, const State& state, const Policy& policy);

// Who holds a majority of the votes, by this look.
std::optional<NodeName> lease_holder(const View& view, const Policy& policy);
// Whether a majority of votes counted from the moment when this node got them. They do so only where the agent of a
// primary whose server is dead, or stopped for good, has given them up in this node's favour.
bool was_given_lease(const View& view, const Policy& policy);
// How many voters other than `node` answer.
std::int64_t voters_in_reach_beside(const View& view, const NodeName& node);
// The one primary other than the local node; empty where there is none or more than one.
std::optional<NodeName> other_primary(const View& view);

// A rule that says that it cannot be done, rather than that it should not: --force does not help.
bool is_impossible(Rule rule);

// For the promises of a switchover from the local primary. A suspended agent keeps its sessions, so no view shows it.
NeededAgents agents_for_switchover(const View& view, const State& state, const Policy& policy, const NodeName& to);

}  // namespace pgcm::failover
