#pragma once
// Which standbys move to the target of a switchover while the primary still serves clients (PROTOCOL.md, "Switchover").
// Pure.
#include "model/state.hpp"
#include "model/view.hpp"

namespace pgcm::failover {

// The standbys that the commits of `primary` can do without, for the switchover that is requested there. Every agent
// computes the same list, so that enough synchronous standbys stay. Empty without such a request.
std::vector<NodeName> cascading_standbys(const Observation& primary, const View& view, const State& state,
                                         const Policy& policy);

}  // namespace pgcm::failover
