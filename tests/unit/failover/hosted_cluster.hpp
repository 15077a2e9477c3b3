#pragma once
// A SmallCluster in which the agent also checks its host, and which may use a lease.
#include "small_cluster.hpp"

namespace pgcm::failover {

struct HostedCluster : SmallCluster {
    explicit HostedCluster(Quorum quorum = Quorum::any) {
        policy.quorum = quorum;
        if (quorum == Quorum::majority) view.lease.emplace();
        view.host->process = Process::running;
        view.host->directory_role = DataDirectoryRole::standby;
    }

    // Checks the host and all servers after that time, and decides. A lease is renewed.
    SmallCluster& scan(nanoseconds time = 0s) {
        const auto now = view.at + time;
        view.host->looked_at = now;
        for (auto& copy : view.copies) copy.asked_at = now;
        if (view.lease && view.lease->valid_until) view.lease->valid_until = now + policy.lease_ttl;
        return after(time);
    }
    void be_primary() {
        a().role = Role::standby;
        b().role = Role::primary;
        view.host->directory_role = DataDirectoryRole::primary;
    }
    void be_strict() {
        policy.sync_mode = SyncMode::quorum;
        policy.sync_strict = true;
    }
    void vote_for_a(Term term) {
        for (auto& node : view.nodes) node.vote = Vote{called("a"), false, term, {}};
    }
    static void stream(const Observation& standby, Observation& upstream) {
        if (!upstream.replicas) upstream.replicas.emplace();
        upstream.replicas->push_back({standby.node.str(), {}, "streaming", {}, {}, {}, {}});
        upstream.sessions->push_back(agent_session(standby.node));
    }
    static SwitchoverRequest request(const Observation& from, const Observation& to) {
        return {"id", from.node, to.node, Timeline{1}, "postgres", {}, WallTime{1h}, {}};
    }
};

}  // namespace pgcm::failover
