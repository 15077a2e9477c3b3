#pragma once
// failover.on_crash (PROTOCOL.md, "A server that died").
#include "model/state.hpp"
#include "model/view.hpp"

namespace pgcm::failover {

// Whether the stopped local primary is started again, rather than replaced by a standby.
bool restarts_after_crash(const View& view, const State& state, const Policy& policy);

}  // namespace pgcm::failover
