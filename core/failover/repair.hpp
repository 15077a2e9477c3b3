#pragma once
// What holds while a node is rewound or cloned (PROTOCOL.md, "A node under repair").
#include "model/state.hpp"
#include "model/view.hpp"

namespace pgcm::failover {

// A rejoin runs on the local node, or one has left its data directory unusable.
bool is_under_repair(const View& view, const State& state);

// The local data directory is unusable and nothing works on it, so the node acknowledges no commit to any primary.
bool awaits_new_source(const View& view, const State& state);

// The limit of the commits that a node may have acknowledged, as it is about to overwrite its data from a primary with
// this marker and history. `timeline` is the newest in the stopped node's WAL, and `wal_term` the term of that WAL, if
// known. `number_reused`: the source's timeline has the same number, but other WAL.
// Empty: the node may have acknowledged commits of that primary, so there is no limit.
std::optional<Progress> acknowledged_limit(const PromotionMark& source, const std::vector<TimelineSwitch>& history,
                                           Timeline timeline, std::optional<Term> wal_term, bool number_reused = false);

}  // namespace pgcm::failover
