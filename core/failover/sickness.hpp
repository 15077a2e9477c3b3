#pragma once
// A node that is sick, but not dead (PROTOCOL.md, "A sick primary"). Pure.
#include "model/promise.hpp"
#include "model/state.hpp"
#include "model/view.hpp"

namespace pgcm::failover {

// What the local node suffers from. The others learn it from its word.
Sickness sickness(const View& view, const State& state);

// The local disk hangs or fails.
bool cannot_write(const View& view);

// Its primary is stopped rather than started again: it has just given way, or nothing can be written there.
bool is_unfit(const View& view, const State& state);

}  // namespace pgcm::failover
