#include "model/relay.hpp"

#include <algorithm>

namespace pgcm {
namespace {

bool is_far_behind(const Observation& relay, const Observation* standby) {
    const auto reached = position(relay);
    const auto needed = standby != nullptr ? position(*standby) : std::nullopt;
    return !reached || (needed && bytes_between(*reached, *needed) > most_relay_lag_bytes);
}

}  // namespace

// The order of the membership excludes cycles, so the nodes of a site need not agree on anything.
bool may_relay_to(const NodeName& relay, const NodePolicy& standby, const Policy& policy) {
    if (standby.follows) return standby.follows == relay;
    if (!policy.is_passive(standby.name)) return false;

    const auto* node = policy.find(relay);
    const bool is_earlier = policy.find_site_member(relay) < policy.find_site_member(standby.name);
    return node != nullptr && is_earlier && node->site == standby.site && node->delay == 0ms && !node->follows;
}

std::vector<const Observation*> relays_of(const NodePolicy& copy, const View& view, const Observation& primary,
                                          const Policy& policy) {
    const auto* leader = policy.find(primary.node);
    if (!copy.follows && leader != nullptr && leader->site == copy.site) return {};

    auto relays = view.servers();
    std::erase_if(relays, [&](const Observation* relay) {
        if (!may_relay_to(relay->node, copy, policy) || !accepts_as(Role::standby, *relay)) return true;
        if (other_system(*relay, primary.system_identifier)) return true;
        // Its lag behind the primary does not count: on a slow link, all nodes would then stream over that link.
        return !copy.follows && (diverged(*relay, primary) == true || is_far_behind(*relay, view.find(copy.name)));
    });
    std::ranges::sort(relays, {}, [&](const Observation* relay) { return policy.find_site_member(relay->node); });
    return relays;
}

const Observation& source_of(const NodePolicy& copy, const View& view, const Observation& primary,
                             const Policy& policy) {
    for (const auto* relay : relays_of(copy, view, primary, policy))
        if (copy.follows || streams(*relay, primary, policy)) return *relay;
    return primary;  // NOLINT(bugprone-return-const-ref-from-parameter): it is part of the view
}

}  // namespace pgcm
