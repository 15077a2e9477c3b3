#pragma once
// A healthy cluster with the primary a, in which every agent is logged in everywhere, as `pgcm status` sees it.
#include "changing_cluster.hpp"

namespace pgcm::failover {

struct WatchedCluster {
    Policy policy;
    View view;

    explicit WatchedCluster(Policy of = cluster_of(0b111, 1)) : policy(std::move(of)), view(healthy_view(policy)) {
        view.at = BootTime{1h};
        a().replicas->clear();
        std::string names;
        for (auto& node : view.nodes) {
            node.host = node.node.str();
            node.timeline = Timeline{1};
            node.received = node.replayed = a().written;
            node.sessions.emplace();
            for (const auto& member : policy.nodes) node.sessions->push_back(agent_session(member.name));
            if (policy.sync_strict) reports(node, "promises");
            if (&node == &a()) continue;
            a().replicas->push_back({node.host, {}, "streaming", {}, {}, a().written, {}});
            names += (names.empty() ? "" : ", ") + node.host;
        }
        a().synchronous_standby_names = "ANY " + std::to_string(policy.sync_count) + " (" + names + ")";
    }

    Observation& a() { return view.nodes[0]; }
    Observation& b() { return view.nodes[1]; }
    Observation& c() { return view.nodes[2]; }

    void reports(const Observation& node, const std::string& status) {
        a().rules[agent_session(node.node)] = rules_of(policy) + " | " + status;
    }
    static void log_out(const Observation& agent, Observation& server) {
        std::erase(*server.sessions, agent_session(agent.node));
    }
    void stop_agent(const Observation& node) {
        for (auto& server : view.nodes)
            if (server.sessions) log_out(node, server);
    }
    void lose(Observation& node) {
        stop_agent(node);
        node.reach = Reach::silent;
        node.role = Role::unknown;
        node.sessions.reset();
        node.vote.reset();
    }
    void stop_streaming(const Observation& standby) {
        std::erase_if(*a().replicas, [&](const Replica& replica) { return replica.application_name == standby.host; });
    }
};

}  // namespace pgcm::failover
