#pragma once
// A test fixture with the steps of a failover. It starts as Loss: b is the local standby, c the other one, and their
// primary a, of term 5 on timeline 2, has just stopped answering.
#include "failover/elect.hpp"
#include "failover/promises.hpp"
#include "failover/update_state.hpp"
#include "loss.hpp"

namespace pgcm::failover {

struct StrictCluster : testing::Test, Loss {
    static constexpr Lsn wal_end{0x5000};
    const PromotionMark earlier_mark{"earlier", Timeline{1}, 3};
    const PromotionMark later_mark{"later", Timeline{3}, 7};

    static Promise promise(Term term, std::string_view to) { return {term, called(to)}; }

    static void make_primary(Observation& node, const PromotionMark& mark = the_mark) {
        node.reach = Reach::accepting;
        node.role = Role::primary;
        node.timeline = mark.timeline;
        node.mark = mark;
        node.written = wal_end;
        node.upstream.reset();
    }
    static void stream(Observation& standby, const std::string& from) {
        standby.upstream = Address{from, 5432};
        standby.wal_receiver = WalReceiver{"streaming", from, 5432, {}, standby.timeline, 0ms};
    }
    static void list_replica(Observation& primary, const std::string& name) {
        if (!primary.replicas) primary.replicas.emplace();
        primary.replicas->emplace_back().application_name = name;
    }
    static void lose(Observation& node, Reach reach) {
        const auto before = std::exchange(node, {});
        node.node = before.node;
        node.asked_at = before.asked_at;
        node.reach = reach;
    }

    // Advances the clock, with fresh probes of all nodes and of the host.
    void pass(nanoseconds time) {
        view.at += time;
        view.host->looked_at = view.at;
        for (auto& node : view.nodes) node.asked_at = view.at;
    }
    // On its own server; says() publishes on the local one.
    void c_publishes(const std::string& status) { c().rules[agent_session(c().node)] = "sync.mode=quorum | " + status; }
    void restart_a_as_standby() {
        a() = c();
        a().node = called("a");
        a().upstream.reset();
    }
    void promise_term_7_to_c() {
        says("c", "promises misses_primary above=7 promise=7:c wal=5:0/5000");
        state.promise = promise(7, "c");
        state.promised_at = view.at;
    }
    void detach_for_promise() {
        b().detached = true;
        b().upstream.reset();
        state.cut_for = state.promise->term;
    }
    void hold_lease(Term term) {
        view.lease->term = term;
        view.lease->valid_until = view.at + policy.lease_ttl;
    }
    void request_switchover_to(const Observation& target) {
        b().switchover = SwitchoverRequest{"id", a().node, target.node, Timeline{2}, "alice", {}, WallTime{1h}, {}};
    }
    void hand_over_to(Observation& target) {
        request_switchover_to(target);
        target.sessions = std::vector{agent_session(target.node), handover_session("id")};
    }

    const State& update() {
        state = update_state(state, view, policy);
        return state;
    }
    Word status() const { return decide().says; }
    Election election() const { return elect(view, state, policy); }
    bool plans(ActionKind kind) const { return std::ranges::count(decide().actions, kind, &Action::kind) > 0; }
};

}  // namespace pgcm::failover
