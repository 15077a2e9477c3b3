#pragma once
// What holds while the local standby runs, but admits no login yet (PROTOCOL.md, "A standby that admits no login").
#include "model/state.hpp"
#include "model/view.hpp"

namespace pgcm::failover {

// It is such a standby, or the agent is restarting one.
bool is_starting(const View& view, const State& state, const Policy& policy);

// For so long that the agent offers to vote and to promise in its place.
bool stands_in_for_server(const View& view, const State& state, const Policy& policy);

// Inspections are to fill in LocalHost::starting, which is costly.
bool needs_wal_end(const View& view, const State& state, const Policy& policy);

// Keeps State::replayed_mark, by what the standby or its upstream shows.
void note_replayed_mark(State& state, const View& view, const std::vector<const Observation*>& serving);

// How far its WAL goes. Empty: the term of that WAL is not known.
std::optional<Progress> progress_on_disk(const View& view, const State& state, const Policy& policy);

// It has had no upstream since the agent started it, so it acknowledges no commit.
bool was_started_detached(const View& view, const State& state, const Policy& policy);

// It is not known that this other standby has as much WAL, going by timelines.
bool may_be_ahead_of(const Observation& standby, const View& view, const State& state, const Policy& policy);

}  // namespace pgcm::failover
