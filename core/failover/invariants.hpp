#pragma once
// What every decision must satisfy, whatever the servers report.
#include "model/decision.hpp"
#include "model/state.hpp"
#include "model/view.hpp"

namespace pgcm::failover {

// Ends the process before a decision that breaks the protocol is carried out. The guard then fences a primary, unless
// a new agent renews the lease in time.
void assert_invariants(const View& view, const State& state, const Policy& policy, const Decision& decision);

}  // namespace pgcm::failover
