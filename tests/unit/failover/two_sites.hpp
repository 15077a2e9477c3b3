#pragma once
// The nodes a, b and c of site A, with the primary a and its lease, and d, e and f of the passive site B.
#include "failover/membership/recovery.hpp"
#include "failover/sites.hpp"
#include "hosted_cluster.hpp"

namespace pgcm::failover {

struct TwoSites : testing::Test, HostedCluster {
    TwoSites() : HostedCluster(Quorum::majority) {
        be_strict();
        policy.members = {3, 1};
        for (const auto* name : {"d", "e", "f"}) {
            policy.copies.push_back({called(name), 100, true, {{name, 5432}}, false, "B", false});
            auto& node = view.copies.emplace_back(c());
            node.node = called(name);
            node.no_vote = true;
            node.sessions = std::vector{agent_session(node.node)};
        }
        for (auto& node : policy.nodes) node.site = "A";
        for (const auto* server : view.servers()) {
            const auto& site = policy.find(server->node)->site;
            policy.site_members.push_back({server->node, site, site == "B", false, true, true, true});
        }
        vote_for_a(3);
    }
    Observation& d() { return view.copies[0]; }
    Observation& e() { return view.copies[1]; }
    Observation& f() { return view.copies[2]; }

    void be(const char* name) { policy.local = view.local = called(name); }
    static void receive(Observation& standby, Observation& upstream) {
        stream(standby, upstream);
        standby.upstream = Address{upstream.node.str(), 5432};
        standby.wal_receiver = WalReceiver{};
        standby.wal_receiver->status = "streaming";
        standby.wal_receiver->sender_host = upstream.node.str();
        standby.wal_receiver->sender_port = 5432;
    }
    Observation& add_witness(const char* name, const char* site) {
        policy.site_members.push_back({called(name), site, true, true});
        auto& witness = view.passive_witnesses.emplace_back();
        witness.node = called(name);
        return witness;
    }
    // The status message of that node's agent, as the server shows it.
    static void publish(Observation& server, const std::string& node, std::string message) {
        server.rules[agent_session(called(node))] = std::move(message);
    }
    std::string rules_after_takeover() const {
        auto recovered = policy;
        recovered.members = {recovery_term_step, 1};
        return rules_of(recovered);
    }
    void lose_site_b() {
        for (auto& node : view.copies) stop(node, Reach::silent);
    }
    void lose_primary() {
        stop(a(), Reach::silent);
        for (auto& node : view.nodes) node.vote = Vote{};
    }
};

}  // namespace pgcm::failover
