#pragma once
// What a node has to assume once it has lost its state file (PROTOCOL.md, "A forgotten promise").
#include <vector>

#include "failover/decision_context.hpp"

namespace pgcm::failover {

// The nodes that may have this node's promise for a term above that of the primary.
std::vector<const Observation*> possible_candidates(const Observation& primary, const View& view, const State& state,
                                                    const Policy& policy);

// True, and said as a reason, until the lock delay has passed since that moment. By then a candidate that had the
// forgotten promise has no lease any more.
bool waits_for_forgotten_promise(DecisionContext& context, BootTime since);

// Comes after all other rules, whichever of them turns the local server to the primary.
void keep_forgotten_promise(DecisionContext& context);

}  // namespace pgcm::failover
