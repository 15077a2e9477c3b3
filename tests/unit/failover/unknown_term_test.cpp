// PROTOCOL.md, "Failover by promises": a standby whose WAL is of a promotion that it does not know.
#include "failover/promises.hpp"
#include "strict_cluster.hpp"

namespace pgcm::failover::unknown_term_test {

// c was promoted to timeline 3 with term 6, and fenced before its marker reached b. It now asks for term 7.
struct AnUnknownTerm : StrictCluster {
    AnUnknownTerm() {
        b().timeline = c().timeline = Timeline{3};
        says("c", "promises misses_primary above=7 promise=7:c wal=6:0/5000");
    }

    void give_promise() {
        state.promise = promise(7, "c");
        detach_for_promise();
    }
};

TEST_F(AnUnknownTerm, AllowsAPromiseToACandidateWithNoLessWalOnThatTimeline) {
    EXPECT_TRUE(status().misses);
    EXPECT_EQ(decide().promises, promise(7, "c"));

    b().received = Lsn{wal_end.value + 1};
    EXPECT_FALSE(decide().promises);
    EXPECT_TRUE(says_rule(Rule::promotion_unknown));
}

TEST_F(AnUnknownTerm, AllowsNoPromiseToACandidateOnAnotherTimeline) {
    c().timeline = Timeline{4};
    EXPECT_FALSE(decide().promises);
}

TEST_F(AnUnknownTerm, AllowsNoPromiseWhileThePositionIsUnknownToo) {
    b().replays_own_wal = true;
    EXPECT_FALSE(decide().promises);
    EXPECT_TRUE(says_rule(Rule::position_unknown));
}

TEST_F(AnUnknownTerm, IsLearnedByStreamingFromTheCandidateAfterAComparison) {
    give_promise();
    EXPECT_FALSE(status().reached) << "the promise does not count yet";
    EXPECT_EQ(decide().actions, std::vector{(Action{ActionKind::follow, called("c"), ""})});

    b().detached = false;
    stream(b(), "c");
    b().wal_receiver->message_age = 1s;
    EXPECT_TRUE(decide().actions.empty());

    update();
    EXPECT_EQ(status().reached, (Progress{6, wal_end}));
}

TEST_F(AnUnknownTerm, IsLearnedFromAnAnnouncementThatArrivesAfterTheTimeline) {
    const auto learned = [&](Timeline of_candidate, const std::string& word) {
        state.follows.reset();
        c().timeline = of_candidate;
        c().rules[agent_session(called("c"))] = "quorum | promises above=7 promise=7:c " + word;
        failover::note_candidate(state, view, policy);
        return progress_of(b(), state) == Progress{7, wal_end};
    };
    state.promise = promise(7, "c");
    b().upstream = Address{"c", 5432};
    EXPECT_TRUE(learned(Timeline{2}, "promotes=7"));
    EXPECT_FALSE(learned(Timeline{2}, "promotes=8"));
    EXPECT_FALSE(learned(Timeline{3}, "promotes=7")) << "the announced timeline has not begun";

    make_primary(c(), PromotionMark{"m", Timeline{3}, 7});
    EXPECT_TRUE(learned(Timeline{3}, ""));
    EXPECT_FALSE(learned(Timeline{4}, "promotes=7"));
    c().mark.reset();
    EXPECT_TRUE(learned(Timeline{3}, "promotes=7"));
    EXPECT_FALSE(learned(Timeline{3}, ""));

    b().upstream = Address{"a", 5432};
    EXPECT_FALSE(learned(Timeline{3}, "promotes=7")) << "the local timeline is that of another server";
}

TEST_F(AnUnknownTerm, IsNotLearnedFromACandidateWithOtherWal) {
    give_promise();
    state.parted_from = called("c");
    EXPECT_TRUE(decide().actions.empty());

    state.parted_from.reset();
    b().received = Lsn{wal_end.value + 1};
    EXPECT_TRUE(decide().actions.empty());
}

TEST_F(AnUnknownTerm, IsNotLearnedFromANodeThatAsksNoLonger) {
    give_promise();
    says("c", "promises misses_primary above=7 promise=8:a wal=6:0/5000");
    EXPECT_TRUE(decide().actions.empty());

    says("c", "promises misses_primary above=7 promise=7:c");
    EXPECT_TRUE(decide().actions.empty());

    b().rules.clear();
    EXPECT_TRUE(decide().actions.empty());
}

TEST_F(AnUnknownTerm, IsNotLearnedFromAnUnreachableCandidate) {
    give_promise();
    c().reach = Reach::stalled;
    EXPECT_TRUE(decide().actions.empty());
}

}  // namespace pgcm::failover::unknown_term_test
