#pragma once
// A healthy cluster with the primary a, as a command that changes its membership sees it.
#include "failover/membership/change.hpp"
#include "failover/membership/change_checks.hpp"
#include "failover/rules.hpp"
#include "lists.hpp"

namespace pgcm::failover {

// With sync.strict if `count` is positive.
inline Policy cluster_of(Set nodes, int count = 0, std::vector<NodeName> witnesses = {}) {
    auto policy = policy_of({{2, 1}, nodes});
    policy.witnesses = std::move(witnesses);
    policy.quorum = policy.voters() >= 3 ? Quorum::majority : Quorum::any;
    policy.sync_strict = count > 0;
    policy.sync_mode = count > 0 ? SyncMode::quorum : SyncMode::automatic;
    policy.sync_count = std::max(count, 1);
    return policy;
}

inline Policy adaptive_pair() {
    auto policy = cluster_of(0b11, 1, {called("w")});
    policy.sync_adaptive = true;
    return policy;
}

inline ChangeRequest change_of(Policy current, Policy target) {
    return {std::move(current), std::move(target), node_of(0)};
}

inline View healthy_view(const Policy& policy) {
    View view;
    for (const auto& name : policy.voter_names()) {
        auto& seen = (policy.find(name) != nullptr ? view.nodes : view.witnesses).emplace_back();
        seen.node = name;
        seen.reach = Reach::accepting;
        seen.vote.emplace().holder = node_of(0);
        seen.vote->term = 2;
    }
    auto& primary = view.nodes.front();
    for (auto& node : view.nodes) {
        node.role = Role::standby;
        node.members = policy.members;
        primary.rules[agent_session(node.node)] = with_protocol_version(rules_of(policy));
    }
    primary.role = Role::primary;
    primary.written = Lsn{100};
    primary.synchronous_standby_names = "ANY 1 (b, c)";
    primary.replicas.emplace();
    for (const auto* name : {"b", "c"}) primary.replicas->push_back({name, {}, "streaming", {}, {}, Lsn{100}, {}});
    return view;
}

}  // namespace pgcm::failover
