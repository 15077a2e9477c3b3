#pragma once
// The one definition of a valid lease (PROTOCOL.md, "The primary's duty").
#include "model/lease.hpp"
#include "model/policy.hpp"

namespace pgcm::failover {

// When the local server must be fenced unless the lease is renewed. The lease must have an end.
BootTime fence_deadline(const LeaseSeen& lease, const Policy& policy);

// A majority of the votes counts, with enough time left for a fence, and nothing has voided it.
bool is_valid(const LeaseSeen& lease, const Policy& policy, BootTime now);

}  // namespace pgcm::failover
