#pragma once
// The agent of a, in the situations that tests of Failover::step() start from.
#include "seat.hpp"

namespace pgcm::failover {

struct SteppedAgent : Seat {
    using Seat::Seat;

    Observation& b() { return view.nodes[1]; }
    Observation& c() { return view.nodes[2]; }
    const State& state() const { return failover.state(); }
    Word status() const { return read_word(word_in(failover.remark()), failover.policy().voter_names()); }
    bool begins(ActionKind kind) const { return last.begin && last.begin->kind == kind; }

    // Probes everything, and returns the action that must begin then.
    Action begin(ActionKind kind) {
        turn();
        EXPECT_TRUE(begins(kind)) << name_of(kind);
        return last.begin.value();
    }
    void fail(const Action& action, ErrorCode code = ErrorCode::failed) {
        learn(ActionEnded{action, Error{code, "the cause", {}}});
    }
    void be_standby_of_b() {
        be_standby();
        b().role = Role::primary;
        for (auto& node : view.nodes) node.received = node.replayed = Lsn{0x5000};
    }
    void stream_from_b() { b().replicas = {Replica{"a", {}, "streaming", {}, {}, {}, {}}}; }
    void show_votes_for(std::string_view holder, Term term) {
        for (auto& node : view.nodes) node.vote = Vote{called(holder), false, term, {}};
    }
};

// A standby of a cluster that fails over by promises. Its primary b, of term 5, has stopped answering.
struct PromisingAgent : SteppedAgent {
    static Policy strict() {
        auto policy = three(Quorum::majority);
        policy.sync_mode = SyncMode::quorum;
        policy.sync_strict = true;
        return policy;
    }
    static State persisted() {
        State kept;
        kept.last_mark = kept.follows = PromotionMark{"b", Timeline{1}, 5};
        kept.last_primary = called("b");
        kept.last_sync_names = R"(ANY 1 ("a", "c"))";
        kept.last_timeline = Timeline{1};
        kept.by_promises = true;
        return kept;
    }

    explicit PromisingAgent(const State& kept = persisted()) : SteppedAgent(strict(), kept) {
        be_standby_of_b();
        b().reach = Reach::stalled;
        local().mark = c().mark = kept.last_mark;
        local().synchronous_standby_names = R"(ANY 1 ("b", "c"))";
        local().upstream = Address{"b", 5432};
        c_reports("above=5");
    }
    void c_reports(const std::string& text) {
        local().rules[agent_session(called("c"))] = "sync.mode=quorum | promises " + text;
    }
    // Up to the votes that the promise of c allows it to request.
    void get_promise() {
        c_reports("misses_primary above=5");
        turn();
        learn(StateWritten{});
        c_reports("misses_primary above=5 wal=5:0/5000 promise=" + std::to_string(state().asked) + ":a");
        turn();
    }
    Action begin_promotion() {
        get_promise();
        vote();
        learn(StateWritten{});
        EXPECT_TRUE(begins(ActionKind::promote));
        return last.begin.value();
    }
};

}  // namespace pgcm::failover
