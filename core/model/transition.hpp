#pragma once
// The rules of an intermediate membership version, which take precedence over the configuration until the change is
// complete (PROTOCOL.md, "Members").
#include <algorithm>
#include <vector>

#include "model/policy.hpp"

namespace pgcm {

struct SyncRules {
    SyncMode mode = SyncMode::automatic;
    int count = 1;
    bool strict = false;
    bool never_degrades = false;  // commits wait as under sync.strict, but no election relies on that
    bool adaptive = false;
    bool operator==(const SyncRules&) const = default;

    static SyncRules of(const Policy& policy) {
        return {policy.sync_mode, policy.sync_count, policy.sync_strict, false, policy.sync_adaptive};
    }
};

struct Transition {
    NodeName primary;  // when the version was stored
    SyncRules on_primary;
    SyncRules on_standbys;
    milliseconds standby_ttl{0};           // the minimum lease.ttl of the other nodes
    std::vector<NodeName> asynchronous{};  // have synchronous = false in this version only
    std::vector<NodeName>
        unpromotable{};  // likewise nofailover = true: they may lack commits that the primary made alone
    bool operator==(const Transition&) const = default;

    // Both lists are part of the node sections, so that earlier releases read them.
    void apply_to(Policy& policy) const {
        const bool is_primary = policy.local == primary;
        const auto& sync = is_primary ? on_primary : on_standbys;
        policy.is_in_transition = true;
        policy.sync_mode = sync.mode;
        policy.sync_count = sync.count;
        policy.sync_strict = sync.strict;
        policy.sync_adaptive = sync.adaptive;
        if (sync.never_degrades) policy.sync_degrade_after = Policy::never;
        if (!is_primary) policy.lease_ttl = std::max(policy.lease_ttl, standby_ttl);

        // By the version without such a node, fewer promises suffice, and could miss the commits that it made.
        for (auto& node : policy.nodes)
            if (node.name != primary && std::ranges::contains(asynchronous, node.name)) node.nofailover = true;
    }
};

}  // namespace pgcm
