#pragma once
// The nodes a and b with the witness w under adaptive durability. a is the primary, of term 5, and both are in sync.
#include "failover/decide.hpp"
#include "failover/promises.hpp"
#include "failover/sync_record.hpp"
#include "failover/update_state.hpp"
#include "seat.hpp"

namespace pgcm::failover {

struct TwoNodes : testing::Test {
    using enum SyncState;
    static constexpr Lsn wal_end{0x5000000};
    const PromotionMark mark{"m", Timeline{2}, 5};
    const std::string names_of_a = R"(ANY 1 ("b"))", names_of_b = R"(ANY 1 ("a"))";
    Policy policy = three(Quorum::majority);
    View view;
    State state;

    explicit TwoNodes(std::string_view local) {
        policy.local = view.local = called(local);
        policy.nodes.pop_back();
        policy.witnesses = {called("w")};
        policy.sync_mode = SyncMode::quorum;
        policy.sync_strict = policy.sync_adaptive = true;

        view.at = start;
        view.taken_at = WallTime{100s};
        view.host.emplace().network = Network::up;
        view.host->process = Process::running;
        view.host->postmaster_pid = 77;
        view.lease.emplace();
        for (const auto* name : {"a", "b"}) view.nodes.push_back(standby(name));
        view.witnesses.push_back(standby("w"));
        a().role = view.witnesses[0].role = Role::primary;
        a().written = wal_end;
        a().upstream.reset();
        a().replicas = {Replica{"b", {}, "streaming", {}, {}, {}, {}}};
        b().wal_receiver = WalReceiver{"streaming", "a", 5432, {}, mark.timeline, {}};

        state.by_promises = state.promises_kept = true;
        state.last_primary = called("a");
        state.last_timeline = mark.timeline;
        state.last_mark = state.follows = mark;
        state.last_sync_names = names_of_a;
        know(record(in_sync));
        for (const auto* name : {"a", "b"}) publish(name, record(in_sync));
    }

    Observation& a() { return view.nodes[0]; }
    Observation& b() { return view.nodes[1]; }
    Observation standby(std::string_view name) const {
        Observation node;
        node.node = called(name);
        node.asked_at = view.at;
        node.reach = Reach::accepting;
        node.role = Role::standby;
        node.timeline = mark.timeline;
        node.mark = mark;
        node.received = node.replayed = wal_end;
        node.synchronous_standby_names = name == "a" ? names_of_a : names_of_b;
        node.upstream = Address{"a", 5432};
        node.wal_retrieve_retry_interval = "100ms";
        node.sessions = std::vector{agent_session(called("a")), agent_session(called("b"))};
        node.vote = Vote{called("a"), false, mark.term, {}};
        return node;
    }
    void lose(Observation& node, Reach reach = Reach::silent) const {
        const auto name = node.node;
        node = {};
        node.node = name;
        node.asked_at = view.at;
        node.reach = reach;
    }

    static SyncRecord record(SyncState sync, std::string_view primary = "a", Term term = 5, std::uint32_t serial = 3) {
        SyncRecord made{.id = 7, .serial = serial, .state = sync, .term = term, .primary = called(primary)};
        if (sync == out_of_sync) made.lsn = wal_end, made.since = WallTime{60s};
        return made;
    }
    // As a decision has it, without ID and serial.
    SyncRecord to_write(SyncState sync, Term term = 5) const {
        SyncRecord made{.state = sync, .term = term, .primary = *view.local};
        if (sync == out_of_sync) made.lsn = wal_end, made.since = view.taken_at;
        return made;
    }
    void know(const SyncRecord& known, RecordStatus status = RecordStatus::current) {
        state.sync_record = known;
        state.record_status = status;
    }
    void publish(std::string_view name, const std::optional<SyncRecord>& known, const std::string& more = "") {
        const auto text =
            "sync.mode=quorum | " +
            text_of({.can_promise = true, .promises = true, .promise = {}, .reached = {}, .record = known}) + more;
        for (auto& node : view.nodes) node.rules[agent_session(called(name))] = text;
    }

    void pass(nanoseconds time) {
        view.host->looked_at = view.at += time;
        for (auto& node : view.nodes) node.asked_at = view.at;
    }
    Decision decide() {
        state = update_state(state, view, policy);
        return failover::decide(view, state, policy);
    }
    bool gives(Rule rule) { return std::ranges::count(decide().reasons, rule, &Reason::rule) > 0; }
    std::vector<Action> sets_names(const std::string& names) const {
        return {{ActionKind::set_sync_names, view.local, names}};
    }
    const std::vector<Action> nothing{};
};

}  // namespace pgcm::failover
