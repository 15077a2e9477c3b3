#pragma once
// Gaps in a node's contact with the others, and what an election makes of them (PROTOCOL.md, "Stalls and outages").
#include "model/failover_delay.hpp"
#include "model/state.hpp"
#include "model/view.hpp"

namespace pgcm::failover {

// The part of update_state() that notes lost majorities, and stalls of the local primary. It must run before
// State::last_primary is updated.
void track_contact(State& state, const View& view, const Policy& policy);

// The node has been cut off from a majority of the voters for so long that the others need not wait for it.
bool is_without_majority(const View& view, const State& state, const Policy& policy);
// The agent of this other node reports that.
bool reports_no_majority(const Observation& node, const View& view, const Policy& policy);
// An action that waits for this other node is abandoned, so that the agent can take part in an election.
bool has_stopped_answering(const Observation* node, const State& state, const Policy& policy, BootTime now);
// Agents differ in sync.strict after an interrupted change of it, or if their files do.
bool reports_strict(const NodeName& node, const View& view);

// When this agent forgets the stalls of its node.
std::optional<WallTime> end_of_stalls(const State& state, const View& view);
// The status message with the time that this agent's heartbeats add to their deadline.
std::string with_slow_answers(std::string message, const FailoverDelay& delay);
// What the agents report that they would add to the wait for this node, if it fell silent now.
std::vector<FailoverDelay> delays_without(const Observation& lost, const View& view, const Policy& policy);

}  // namespace pgcm::failover
