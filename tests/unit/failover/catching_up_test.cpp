// A candidate streams from a standby that is ahead of it and is never promoted, before it asks for promises.
#include "strict_cluster.hpp"

namespace pgcm::failover::catching_up_test {

struct BehindANofailoverStandby : StrictCluster {
    static constexpr Lsn ahead{wal_end.value + 1};
    const std::string follow{name_of(ActionKind::follow)};

    BehindANofailoverStandby() {
        policy.nodes[2].nofailover = true;
        c().received = ahead;
    }

    // The name of the node that the candidate turns to; empty: none.
    std::string turns_to() const {
        const auto actions = decide().actions;
        const auto found = std::ranges::find(actions, ActionKind::follow, &Action::kind);
        return found == actions.end() ? "" : found->node->str();
    }
    void expect_to_ask_at_once() const {
        EXPECT_EQ(turns_to(), "");
        EXPECT_TRUE(decide().promises);
    }
};

TEST_F(BehindANofailoverStandby, FollowsItWithAComparisonOfWalAndAsksForNothing) {
    EXPECT_EQ(decide().actions, (std::vector{Action{ActionKind::follow, called("c"), ""}}));
    EXPECT_FALSE(decide().promises);
    EXPECT_FALSE(status().promise);
    EXPECT_TRUE(status().misses);
}

TEST_F(BehindANofailoverStandby, AsksOnceItPointsThere) {
    b().upstream = Address{"c", 5432};
    expect_to_ask_at_once();
}

TEST_F(BehindANofailoverStandby, DoesNotTakeItsStreamForThatOfThePrimary) {
    stream(b(), "c");
    expect_to_ask_at_once();
}

TEST_F(BehindANofailoverStandby, IsNotPromotedBeforeItHasAllOfThatWal) {
    stream(b(), "c");
    ask(6);
    hold_lease(6);
    says("c", "promises above=5 promise=6:b wal=5:0/5001");
    EXPECT_FALSE(plans(ActionKind::promote));
    EXPECT_FALSE(plans(ActionKind::detach));

    b().received = ahead;
    EXPECT_TRUE(plans(ActionKind::detach)) << "so that its next timeline can only be its own";
    b().detached = true;
    b().upstream.reset();
    EXPECT_TRUE(plans(ActionKind::promote));
}

TEST_F(BehindANofailoverStandby, StaysWithThePrimaryThatTheOtherStillHears) {
    says("c", "promises above=5");
    EXPECT_EQ(turns_to(), "");
    EXPECT_TRUE(says_rule(Rule::primary_missed_by_few));
}

TEST_F(BehindANofailoverStandby, ChangesNothingInManualMode) {
    policy.mode = FailoverMode::manual;
    EXPECT_TRUE(decide().actions.empty());
}

TEST_F(BehindANofailoverStandby, NeedsNothingOfOneThatHasNoMore) {
    c().received = wal_end;
    expect_to_ask_at_once();

    c().received = c().replayed = Lsn{wal_end.value - 1};
    expect_to_ask_at_once();
}

TEST_F(BehindANofailoverStandby, DoesNotFollowOneWhosePositionIsUnknown) {
    c().replays_own_wal = true;
    expect_to_ask_at_once();
}

TEST_F(BehindANofailoverStandby, DoesNotFollowAnotherTimeline) {
    c().timeline = c().mark->timeline = Timeline{3};
    expect_to_ask_at_once();
}

TEST_F(BehindANofailoverStandby, DoesNotFollowAnotherPromotionToTheSameTimeline) {
    c().mark = PromotionMark{"other", Timeline{2}, 4};
    expect_to_ask_at_once();
}

TEST_F(BehindANofailoverStandby, DoesNotFollowOneWhoseTermIsUnknown) {
    c().mark = earlier_mark;
    expect_to_ask_at_once();
}

TEST_F(BehindANofailoverStandby, DoesNotFollowAServerThatIsNoStandby) {
    c().role = Role::unknown;
    expect_to_ask_at_once();
}

TEST_F(BehindANofailoverStandby, DoesNotFollowOneThatIsPassedOverForAnotherReason) {
    policy.nodes[2].nofailover = false;
    state.agentless_since["c"] = start;
    pass(1min);
    ASSERT_EQ(election().winner, called("b"));
    expect_to_ask_at_once();
}

TEST_F(BehindANofailoverStandby, FollowsTheOneWithTheMostWalAndOfEqualOnesTheFirst) {
    restart_a_as_standby();
    b().upstream.reset();
    policy.nodes[0].nofailover = true;
    EXPECT_EQ(turns_to(), "a");

    c().received = Lsn{ahead.value + 1};
    EXPECT_EQ(turns_to(), "c");

    a().received = Lsn{ahead.value + 2};
    EXPECT_EQ(turns_to(), "a");
}

// The promises of other nodes may be enough.
TEST_F(BehindANofailoverStandby, AsksWhileItWaitsToTryAFailedFollowAgain) {
    state.not_before[follow] = view.at + 1ms;
    expect_to_ask_at_once();
    EXPECT_TRUE(says_rule(Rule::retry_later));

    pass(1ms);
    EXPECT_EQ(turns_to(), "c");
}

// It has promised term 7 to a, which was lost before its promotion. Each `follow` would be undone by a `detach`.
TEST_F(BehindANofailoverStandby, KeepsThatStreamDespiteAPromiseToALostCandidate) {
    state.promise = promise(7, "a");
    detach_for_promise();
    ASSERT_EQ(turns_to(), "c");

    b().detached = false;
    stream(b(), "c");
    EXPECT_FALSE(plans(ActionKind::detach));
    EXPECT_EQ(decide().promises, promise(8, "b"));
}

struct StreamsFromANofailoverStandbyAfterAPromise : BehindANofailoverStandby {
    StreamsFromANofailoverStandbyAfterAPromise() {
        state.promise = promise(7, "a");
        state.cut_for = 7;
        stream(b(), "c");
    }
};

TEST_F(StreamsFromANofailoverStandbyAfterAPromise, DetachesIfTheOldStreamWasNotSeenToEnd) {
    state.cut_for = 6;
    EXPECT_TRUE(plans(ActionKind::detach));
}

TEST_F(StreamsFromANofailoverStandbyAfterAPromise, DetachesIfThatNodeMayBePromoted) {
    policy.nodes[2].nofailover = false;
    EXPECT_TRUE(plans(ActionKind::detach));
}

TEST_F(StreamsFromANofailoverStandbyAfterAPromise, DetachesIfThatNodeMayBeAPrimary) {
    make_primary(c());
    EXPECT_TRUE(plans(ActionKind::detach));

    lose(c(), Reach::silent);
    EXPECT_TRUE(plans(ActionKind::detach));
}

}  // namespace pgcm::failover::catching_up_test
