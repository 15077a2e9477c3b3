#include "failover/lease_validity.hpp"

#include "model/assert.hpp"

namespace pgcm::failover {

BootTime fence_deadline(const LeaseSeen& lease, const Policy& policy) {
    PGCM_ASSERT(lease.valid_until);
    return *lease.valid_until - policy.fence_margin;
}

bool is_valid(const LeaseSeen& lease, const Policy& policy, BootTime now) {
    // Another node may have been elected, while the host was suspended or with the higher term.
    const bool voided = lease.slept || lease.higher_term != 0;
    return lease.valid_until && !voided && now < fence_deadline(lease, policy);
}

}  // namespace pgcm::failover
