#pragma once
// Which of several primaries may stay (PROTOCOL.md, "Two primaries").
#include "failover/decision_context.hpp"

namespace pgcm::failover {

// Whether the local server is a second primary that pgcm did not promote, and that never was the only primary.
bool is_unelected(const View& view, const State& state, const std::vector<const Observation*>& serving);

// Maintains State::promoted_itself and State::sole_primary_seen_at.
void track_self_promotion(State& state, const View& view, const Policy& policy,
                          const std::vector<const Observation*>& serving);

enum class ConflictOutcome { stay, step_down };
ConflictOutcome resolve_conflict(DecisionContext& context);

}  // namespace pgcm::failover
