#include "failover/membership/reload_order.hpp"

#include <algorithm>

#include "failover/manual_checks.hpp"
#include "failover/membership/recovery.hpp"
#include "failover/rules.hpp"
#include "model/agent_status.hpp"

namespace pgcm::failover {

bool awaits_primary_reload(Edition newest, BootTime known_since, const View& view, const Policy& policy) {
    if (!policy.has_passive_members() || policy.quorum != Quorum::majority) return false;
    if (view.at >= known_since + policy.lease_ttl - policy.fence_margin) return false;
    // The old site must learn of a takeover at once.
    if (recovered_between(policy.members.term, newest.term)) return false;

    // An agent with an older membership takes part in no election.
    const auto serving = primaries(view, cluster_system(view));
    if (serving.size() != 1 || serving.front()->node == view.local) return false;

    const auto& primary = serving.front()->node;
    const auto has_loaded = [&](std::string_view message) { return members_in(message) >= newest; };
    return std::ranges::none_of(status_messages(primary, view), has_loaded) || lease_holder(view, policy) != primary;
}

}  // namespace pgcm::failover
