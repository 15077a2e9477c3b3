#pragma once
// A node that should lead only if no other can: its data is damaged or in doubt, clients would not reach it, or its
// libraries do not match the data (PROTOCOL.md, "Libraries that differ"). Pure.
#include "model/decision.hpp"
#include "model/state.hpp"
#include "model/view.hpp"

namespace pgcm::failover {

bool has_other_libraries(const NodeName& node, const View& view);
// Its agent has found that it does not work, or lacks a file.
bool reports_damage(const NodeName& node, const View& view);
// Why a virtual IP address, a pooler or a load balancer would not lead to it, as its agent reports.
std::optional<Reason> missing_route(const NodeName& node, const View& view);
bool is_sound(const NodeName& node, const View& view, const Policy& policy);
// The cause, of a node that is not sound.
Reason defect_of(const NodeName& node, const View& view);
// It acts as nofailover, because it is not sound, and a sound standby can catch up with it.
bool yields_to_sound_standby(const Observation& node, const View& view, const State& state, const Policy& policy);
// A switchover to it would begin the harm.
bool needs_forced_switchover(const Observation& target, const Observation& primary, const View& view);

}  // namespace pgcm::failover
