#pragma once
// How a candidate gets the promise of a standby whose agent does not run (PROTOCOL.md, "A standby without an agent").
#include "failover/decision_context.hpp"

namespace pgcm::failover {

// The promise that a candidate has written into primary_conninfo of this standby, while that points at the candidate.
std::optional<Promise> tagged_promise(const Observation& standby, const Policy& policy);

// The standby has no agent, and streams from the local node under that term: it acknowledges nothing to another
// primary.
bool is_adopted(const Observation& standby, Term term, const View& view, const Policy& policy);

// The local candidate turns one standby without an agent to itself.
void adopt_standby(DecisionContext& context, Term term);

// The local standby was adopted while its agent was away. Comes after all other rules, which do not know that yet.
void keep_tagged_promise(DecisionContext& context);

}  // namespace pgcm::failover
