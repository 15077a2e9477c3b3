// PROTOCOL.md, "Failover by promises": when a standby misses its primary, whom it promises a term, and what follows.
#include "strict_cluster.hpp"

namespace pgcm::failover::giving_promises_test {

using MissingThePrimary = StrictCluster;

TEST_F(MissingThePrimary, WaitsForItsAgentOnlyIfItsHostAnswers) {
    b().vote->holder = called("a");
    a().reach = Reach::rejecting;
    EXPECT_FALSE(status().misses);

    a().reach = Reach::silent;
    EXPECT_TRUE(status().misses) << "the lock of a lost host proves no running agent";
}

TEST_F(MissingThePrimary, DoesNotWaitForAnAgentThatHasHandedOver) {
    b().vote->holder = called("a");
    a().reach = Reach::refused;
    hand_over_to(b());
    EXPECT_TRUE(status().misses);
}

TEST_F(MissingThePrimary, BeginsWhenTheStreamEnds) {
    stream(b(), "a");
    EXPECT_FALSE(status().misses);

    b().wal_receiver->status = "waiting";
    EXPECT_TRUE(status().misses);
}

TEST_F(MissingThePrimary, IgnoresWalFromAFormerPrimaryThatIsAStandby) {
    restart_a_as_standby();
    stream(b(), "a");
    EXPECT_TRUE(status().misses);
}

TEST_F(MissingThePrimary, IgnoresWalFromANodeThatIsNeitherPrimaryNorCandidate) {
    lose(c(), Reach::silent);
    stream(b(), "c");
    EXPECT_TRUE(status().misses);

    state.promise = promise(5, "a");
    EXPECT_TRUE(status().misses);
}

TEST_F(MissingThePrimary, TakesANewTimelineAsTheCandidatesPromotion) {
    promise_term_7_to_c();
    stream(b(), "c");
    update();
    EXPECT_FALSE(says_rule(Rule::primary_heard_by_standby));

    b().timeline = Timeline{3};
    EXPECT_TRUE(says_rule(Rule::primary_heard_by_standby));
}

TEST_F(MissingThePrimary, CountsWalFromAPrimaryWhoseProbeFails) {
    stream(b(), "a");
    make_primary(a());
    a().reach = Reach::stalled;
    EXPECT_FALSE(status().misses);
}

using GivingAPromise = StrictCluster;

TEST_F(GivingAPromise, NeedsACandidateThatIsAReachableStandby) {
    says("a", "promises above=7 promise=7:a wal=5:0/5000");
    EXPECT_EQ(decide().promises, promise(8, "b"));

    restart_a_as_standby();
    EXPECT_EQ(decide().promises, promise(7, "a"));
}

TEST_F(GivingAPromise, IgnoresARequestFromAServerOfUnknownRole) {
    says("c", "promises above=7 promise=7:c wal=5:0/5000");
    c().role = Role::unknown;
    EXPECT_NE(decide().promises, promise(7, "c"));
}

TEST_F(GivingAPromise, ToAnUnreachableCandidateNeedsEnoughOthersForACommitButTooFewForAnElection) {
    says("a", "promises above=7 promise=7:a wal=5:0/5000");
    c_publishes("promises above=5 promise=7:a");
    EXPECT_NE(decide().promises, promise(7, "a"));

    view.nodes.emplace_back().node = policy.nodes.emplace_back().name = called("d");
    EXPECT_EQ(decide().promises, promise(7, "a"));

    policy.sync_count = 2;
    EXPECT_NE(decide().promises, promise(7, "a"));

    policy.sync_count = 1;
    c_publishes("promises above=5 promise=6:a");
    EXPECT_NE(decide().promises, promise(7, "a"));
}

TEST_F(GivingAPromise, IsNotPreemptedByOutbiddingARequestThatHasYetToArrive) {
    ask(6);
    c_publishes("promises misses_primary above=5");
    says("c", "promises misses_primary above=5 promise=7:a");
    EXPECT_FALSE(decide().promises);

    c_publishes("promises misses_primary above=5 promise=7:a");
    EXPECT_EQ(decide().promises, promise(8, "b"));
}

TEST_F(GivingAPromise, NeedsARequestFromTheCandidateItself) {
    says("c", "promises above=5 promise=7:a wal=5:0/5000");
    EXPECT_EQ(decide().promises, promise(8, "b"));
}

TEST_F(GivingAPromise, IgnoresARequestLeftByThePreviousLocalAgent) {
    says("b", "promises above=7 promise=7:b wal=5:0/5000");
    EXPECT_EQ(decide().promises, promise(8, "b"));
}

TEST_F(GivingAPromise, PrefersTheHigherTermThenTheConfigurationOrder) {
    restart_a_as_standby();
    says("a", "promises promise=7:a wal=5:0/5000");
    says("c", "promises promise=8:c wal=5:0/5000");
    EXPECT_EQ(decide().promises, promise(8, "c"));

    says("a", "promises promise=9:a wal=5:0/5000");
    EXPECT_EQ(decide().promises, promise(9, "a"));

    says("c", "promises promise=9:c wal=5:0/5000");
    EXPECT_EQ(decide().promises, promise(9, "a"));
}

TEST_F(GivingAPromise, WaitsOutAForgottenPromiseAfterTheStateFileIsLost) {
    state.memory_lost = true;
    says("c", "promises promise=7:c wal=5:0/5000");
    pass(ripening(policy.lease_ttl) - 1ns);
    EXPECT_FALSE(decide().promises);

    pass(1ns);
    EXPECT_EQ(decide().promises, promise(7, "c"));
}

// An earlier agent may have asked the local server for its promotion, and c now asks for term 7.
struct AnUncertainPromotion : StrictCluster {
    AnUncertainPromotion() {
        state.promotes = Promoted{Timeline{2}, 6, *view.host->postmaster_pid};
        says("c", "promises misses_primary above=7 promise=7:c wal=5:0/5000");
        pass(ripening(policy.lease_ttl) - 1ns);
    }
};

TEST_F(AnUncertainPromotion, IsCancelledByARestartWhenTheElectionLasts) {
    EXPECT_FALSE(plans(ActionKind::fence));

    pass(1ns);
    EXPECT_FALSE(decide().promises);
    EXPECT_TRUE(plans(ActionKind::fence));
    EXPECT_EQ(decide().fence_at, view.at);
    EXPECT_TRUE(says_rule(Rule::higher_term));

    view.host->postmaster_pid = 78;
    EXPECT_EQ(decide().promises, promise(7, "c"));
}

TEST_F(AnUncertainPromotion, IsLeftAloneIfNobodyAsksOrTheServerIsNotManaged) {
    pass(1ns);
    policy.managed = false;
    EXPECT_FALSE(plans(ActionKind::fence));

    policy.managed = true;
    says("c", "promises misses_primary above=5");
    EXPECT_FALSE(plans(ActionKind::fence));
}

struct AGivenPromise : StrictCluster {
    AGivenPromise() { promise_term_7_to_c(); }
};

TEST_F(AGivenPromise, IsOnDiskBeforeItIsPublishedOrTheCandidateIsFollowed) {
    detach_for_promise();
    state.promises_kept = false;
    EXPECT_FALSE(status().promise);
    EXPECT_FALSE(plans(ActionKind::follow));

    state.promises_kept = true;
    EXPECT_EQ(status().promise, promise(7, "c"));
    EXPECT_TRUE(plans(ActionKind::follow));
}

TEST_F(AGivenPromise, ReportsNoWalPositionUntilTheOldStreamHasEnded) {
    stream(b(), "a");
    b().upstream = Address{"c", 5432};
    update();
    EXPECT_FALSE(status().reached);

    stream(b(), "c");
    update();
    EXPECT_EQ(status().reached, (Progress{5, wal_end}));
}

TEST_F(AGivenPromise, ReportsTheWalPositionOfADetachedStandby) {
    b().upstream.reset();
    b().detached = true;
    update();
    EXPECT_EQ(status().reached, (Progress{5, wal_end}));
}

TEST_F(AGivenPromise, DetachesAStandbyWithoutAKnownUpstream) {
    b().upstream.reset();
    EXPECT_TRUE(plans(ActionKind::detach));
}

TEST_F(AGivenPromise, SkipsTheWalComparisonOnlyWhileTheCandidateIsAStandby) {
    make_primary(c());
    EXPECT_TRUE(plans(ActionKind::detach));
    EXPECT_FALSE(plans(ActionKind::follow));
}

TEST_F(AGivenPromise, DoesNotRepointTheStandbyToAnUnreachableCandidate) {
    detach_for_promise();
    lose(c(), Reach::silent);
    EXPECT_FALSE(plans(ActionKind::follow));
}

TEST_F(AGivenPromise, IsFulfilledByFollowingAPrimaryOfItsTerm) {
    make_primary(c(), later_mark);
    state.follows = b().mark = later_mark;
    b().timeline = later_mark.timeline;
    stream(b(), "c");
    EXPECT_FALSE(status().promise);
    EXPECT_TRUE(decide().actions.empty());
}

TEST_F(AGivenPromise, IsNotPublishedOnceAHigherTermBindsTheNode) {
    state.last_mark->term = 8;
    EXPECT_FALSE(status().promise);
}

TEST_F(AGivenPromise, EndsWhenTheCandidateReleasesItsTerm) {
    says("c", "promises free=6");
    EXPECT_EQ(update().promise, promise(7, "c"));

    says("c", "promises free=7");
    EXPECT_FALSE(update().promise);
}

}  // namespace pgcm::failover::giving_promises_test
