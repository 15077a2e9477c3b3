#pragma once
// Gaps in a node's contact with the others, and what an election makes of them (PROTOCOL.md, "Stalls and outages").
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

}  // namespace pgcm::failover
