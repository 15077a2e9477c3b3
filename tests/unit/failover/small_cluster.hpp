#pragma once
// Three nodes without a lease, as the agent of b sees them: a is the primary, and all agents run.
#include "failover/decide.hpp"
#include "failover/rules.hpp"
#include "failover/update_state.hpp"
#include "seat.hpp"

namespace pgcm::failover {

struct SmallCluster {
    Policy policy = three(Quorum::any);
    View view;
    State state;
    Decision decision;

    SmallCluster() {
        policy.local = view.local = called("b");
        view.at = start;
        view.host.emplace().network = Network::up;
        for (const auto& member : policy.nodes) {
            auto& node = view.nodes.emplace_back();
            node.node = member.name;
            node.reach = Reach::accepting;
            node.role = Role::standby;
            node.timeline = Timeline{1};
            node.written = node.received = node.replayed = Lsn{0x5000};
            node.sessions = std::vector{agent_session(member.name)};
            node.inventory.emplace().database_bytes = 100;
        }
        a().role = Role::primary;
    }
    Observation& a() { return view.nodes[0]; }
    Observation& b() { return view.nodes[1]; }
    Observation& c() { return view.nodes[2]; }

    static void promote(Observation& node) {
        node.role = Role::primary;
        node.timeline = Timeline{2};
    }
    static void stop(Observation& node, Reach reach = Reach::refused) {
        node.reach = reach;
        node.role = Role::unknown;
        node.sessions.reset();
    }
    void reports(std::string_view name, const Word& status) {
        b().rules[agent_session(called(name))] = rules_of(policy) + " | " + text_of(status);
    }

    // Probes all nodes after that time, and decides.
    SmallCluster& after(nanoseconds time) {
        view.at += time;
        for (auto& node : view.nodes) {
            node.asked_at = view.at;
            if (node.reach == Reach::accepting) node.last_contact = view.at;
        }
        state = update_state(state, view, policy);
        decision = decide(view, state, policy);
        return *this;
    }
    bool gives(Rule rule) const { return std::ranges::count(decision.reasons, rule, &Reason::rule) > 0; }
    bool does(ActionKind kind) const { return std::ranges::count(decision.actions, kind, &Action::kind) > 0; }
};

}  // namespace pgcm::failover
