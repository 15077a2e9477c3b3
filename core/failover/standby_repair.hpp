#pragma once
// Stronger and stronger actions for a standby that runs, but does not work (PROTOCOL.md, "A server that does not
// serve"). Pure.
#include "model/state.hpp"
#include "model/view.hpp"

namespace pgcm::failover {

// The value of a stop or a rejoin for such a standby.
inline constexpr std::string_view standby_fails = "standby_fails";

// Another standby has replayed a record that this one has received and cannot read. Its promotion would end before it.
bool has_unreadable_wal(const Observation& standby, const View& view);
// Another standby replays what the primary writes now, so the local one's fault is not the primary's.
bool has_current_standby(const View& view, const Policy& policy);
// The local standby has been restarted, and still does not follow.
bool is_beyond_restart(const State& state);

void track_standby(State& state, const View& view);

}  // namespace pgcm::failover
