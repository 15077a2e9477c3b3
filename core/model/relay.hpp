#pragma once
// From which node a non-promotable standby streams (PROTOCOL.md, "Sites"). Pure.
#include "model/view.hpp"

namespace pgcm {

// A standby that is further behind may need WAL that only the primary keeps for it.
inline constexpr std::uint64_t most_relay_lag_bytes = 16ULL << 20U;

// The standbys that could relay the primary's WAL to it, the preferred one first: the node that it follows, or for a
// passive node the earlier ones of its site.
std::vector<const Observation*> relays_of(const NodePolicy& copy, const View& view, const Observation& primary,
                                          const Policy& policy);
// The one of them from which it should stream now, or else the primary.
const Observation& source_of(const NodePolicy& copy, const View& view, const Observation& primary,
                             const Policy& policy);
// By the membership alone.
bool may_relay_to(const NodeName& relay, const NodePolicy& standby, const Policy& policy);

}  // namespace pgcm
