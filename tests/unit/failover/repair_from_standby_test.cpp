// The newest WAL is left only on a standby that is never promoted: c. The local candidate b gets it from there.
#include "failover/decide.hpp"
#include "failover/readiness.hpp"
#include "strict_cluster.hpp"

namespace pgcm::failover::repair_from_standby_test {

const std::vector<Action> nothing{};
const std::vector follows_c{Action{ActionKind::follow, called("c"), ""}};
const std::vector rejoins_c{Action{ActionKind::rejoin, called("c"), std::string{from_standby}}};

struct LaterPromotion : StrictCluster {
    LaterPromotion() {
        policy.nodes[2].nofailover = true;
        c().timeline = later_mark.timeline;
        c().mark = later_mark;
        b().upstream.reset();
    }
    void diverge() { c().history = std::vector<TimelineSwitch>{{Timeline{2}, Lsn{wal_end.value - 1}}}; }
    std::vector<Action> actions() const { return decide().actions; }
};

TEST_F(LaterPromotion, IsFollowedBeforeAsking) {
    EXPECT_EQ(actions(), follows_c);
    EXPECT_FALSE(decide().promises);

    b().upstream = Address{"c", 5432};
    EXPECT_EQ(actions(), nothing);
    EXPECT_TRUE(decide().promises);
}

TEST_F(LaterPromotion, RepairsACandidateThatHasDiverged) {
    state.parted_from = called("c");
    EXPECT_EQ(actions(), rejoins_c);

    state.parted_from.reset();
    diverge();
    EXPECT_EQ(actions(), rejoins_c);
    EXPECT_TRUE(says_rule(Rule::repair_from_standby));
    EXPECT_FALSE(decide().promises);
    EXPECT_FALSE(status().abstains);
}

TEST_F(LaterPromotion, IsFollowedAgainIfNoStreamBeginsAndClonedIfThatFails) {
    b().upstream = Address{"c", 5432};
    pass(policy.follow_check_after - 1ms);
    EXPECT_EQ(actions(), nothing);
    pass(1ms);
    EXPECT_EQ(actions(), follows_c);

    state.not_before["follow"] = view.at + 1s;
    EXPECT_EQ(actions(), rejoins_c);

    stream(b(), "c");
    EXPECT_EQ(actions(), nothing);
}

TEST_F(LaterPromotion, SoIsTheSamePromotionOnceTheSourceHasReplayedAllLocalWal) {
    c().timeline = the_mark.timeline;
    c().mark = the_mark;
    c().received = Lsn{wal_end.value + 1};
    state.parted_from = called("c");
    EXPECT_EQ(actions(), rejoins_c);

    c().replayed = Lsn{wal_end.value - 1};
    EXPECT_EQ(actions(), follows_c);
}

TEST_F(LaterPromotion, LeavesAnUnmanagedServerToTheOperator) {
    diverge();
    policy.managed = false;
    EXPECT_EQ(actions(), nothing);
    EXPECT_TRUE(status().abstains);
}

TEST_F(LaterPromotion, NeedsItsMarker) {
    c().mark = the_mark;
    EXPECT_EQ(actions(), nothing);
}

TEST_F(LaterPromotion, IsNoneIfTheCandidateKnowsItsOwnToBeAsLate) {
    b().mark = earlier_mark;
    state.follows->term = later_mark.term;
    EXPECT_EQ(actions(), nothing);
    state.follows->term = later_mark.term - 1;
    EXPECT_EQ(actions(), follows_c);
}

TEST_F(LaterPromotion, IsLeftToACandidateThatHasItAndCanBeElected) {
    restart_a_as_standby();
    EXPECT_EQ(actions(), nothing);

    state.agentless_since["a"] = start;
    pass(1min);
    EXPECT_EQ(actions(), follows_c);
}

TEST_F(LaterPromotion, ComesFromTheStandbyWithTheLatestTermAndThenTheMostWal) {
    restart_a_as_standby();
    policy.nodes[0].nofailover = true;
    EXPECT_EQ(actions().at(0).node, called("a"));
    c().received = Lsn{wal_end.value + 1};
    EXPECT_EQ(actions(), follows_c);
    a().mark->term += 1;
    EXPECT_EQ(actions().at(0).node, called("a"));
}

TEST_F(LaterPromotion, IsNotMistakenForAnEvenLaterOneThatTheAgentExpects) {
    state.promotes = Promoted{Timeline{2}, later_mark.term, 0};
    state.follows = later_mark;
    EXPECT_EQ(actions(), follows_c);

    state.promotes->term += 1;
    EXPECT_EQ(actions(), nothing);

    state.promotes.reset();
    state.follows->term += 1;
    EXPECT_EQ(actions(), nothing);

    state.follows.reset();
    EXPECT_EQ(actions(), follows_c);
}

struct InterruptedRepair : LaterPromotion {
    InterruptedRepair() {
        lose(b(), Reach::refused);
        view.host->looked_at = view.at;
        view.host->process = Process::stopped;
        view.host->rewinding = true;
        view.host->acknowledged = Progress{later_mark.term, wal_end};
    }
};

TEST_F(InterruptedRepair, ContinuesFromAStandbyThatHasReplayedAllThatTheNodeAcknowledged) {
    EXPECT_EQ(actions(), rejoins_c);
    EXPECT_FALSE(status().abstains);

    c().replayed = Lsn{wal_end.value - 1};
    EXPECT_EQ(actions(), nothing);

    view.host->acknowledged.reset();
    EXPECT_EQ(actions(), nothing);
    EXPECT_TRUE(status().abstains);
}

TEST_F(InterruptedRepair, GoesByTheServerOfTheStandbyIfTheStatusOfItsAgentIsOlder) {
    c().rules[agent_session(called("c"))] = "quorum | promises misses_primary above=5 promise=6:a wal=5:0/4000";
    EXPECT_EQ(actions(), rejoins_c);
    EXPECT_FALSE(status().abstains);
}

TEST_F(InterruptedRepair, DoesNotContinueWhileTheAgentExpectsALaterPromotion) {
    state.follows->term = later_mark.term + 1;
    EXPECT_EQ(actions(), nothing);
}

TEST_F(InterruptedRepair, WaitsForTheElectionOfAnyOtherCandidate) {
    restart_a_as_standby();
    a().mark = the_mark;
    EXPECT_EQ(actions(), nothing);

    a().reach = Reach::unknown;
    EXPECT_EQ(actions(), nothing);
}

TEST_F(InterruptedRepair, WaitsForAPrimaryIfTheNodeIsNeverPromoted) {
    policy.nodes[1].nofailover = true;
    EXPECT_EQ(actions(), nothing);
}

TEST_F(InterruptedRepair, NeedsNoLimitWithoutStrictButALease) {
    policy.sync_strict = state.by_promises = false;
    view.host->acknowledged.reset();
    EXPECT_EQ(actions(), rejoins_c);

    policy.quorum = Quorum::any;
    EXPECT_EQ(actions(), nothing);
}

TEST_F(InterruptedRepair, WaitsInAStrictClusterWithoutPromises) {
    state.by_promises = false;
    EXPECT_EQ(actions(), nothing);
}

TEST_F(InterruptedRepair, WaitsForAPrimaryThatHasNoLeaseYet) {
    policy.sync_strict = state.by_promises = false;
    make_primary(a(), later_mark);
    EXPECT_EQ(actions(), nothing);
}

TEST_F(InterruptedRepair, IsAbandonedOnlyWhenThatStandbyIsLostOrMayBePromoted) {
    restart_a_as_standby();
    state.operation = "rejoin";
    state.rejoin_source = called("c");
    pass(policy.lease_ttl);
    EXPECT_FALSE(plans(ActionKind::fence));

    policy.nodes[2].nofailover = false;
    EXPECT_TRUE(plans(ActionKind::fence));

    policy.nodes[2].nofailover = true;
    lose(c(), Reach::silent);
    EXPECT_TRUE(plans(ActionKind::fence));

    state.rejoin_source = called("removed");
    EXPECT_TRUE(plans(ActionKind::fence));
}

// Here b is the standby that is never promoted, and c the candidate.
struct SourceWithoutMarker : StrictCluster {
    SourceWithoutMarker() {
        policy.nodes[1].nofailover = true;
        b().mark = earlier_mark;
        says("c", "promises misses_primary above=6 promise=6:c wal=4:0/5000");
    }
};

TEST_F(SourceWithoutMarker, AbstainsBesideCandidatesOfEarlierTerms) {
    says("b", "promises misses_primary above=5 wal=5:0/5000");
    EXPECT_TRUE(status().abstains);

    says("a", "promises misses_primary above=6 promise=6:a wal=5:0/4000");
    EXPECT_FALSE(status().abstains);
}

TEST_F(SourceWithoutMarker, DoesNotAbstainBeforeACandidateAsks) {
    says("c", "promises misses_primary above=5");
    EXPECT_FALSE(status().abstains);
}

TEST_F(SourceWithoutMarker, DoesNotAbstainWithItsMarkerOrAsACandidate) {
    policy.nodes[1].nofailover = false;
    EXPECT_FALSE(status().abstains);

    policy.nodes[1].nofailover = true;
    b().mark = the_mark;
    EXPECT_FALSE(status().abstains);
}

// The candidate has the lease, and would be promoted now.
struct Relaxed : StrictCluster {
    Relaxed() {
        policy.nodes[2].nofailover = true;
        policy.sync_strict = state.by_promises = false;
        b().upstream.reset();
        b().rules.clear();
        view.lease->locked_since = start;
        wait(policy.lease_ttl + 1s);
    }
    void wait(nanoseconds time) {
        pass(time);
        hold_lease(6);
    }
    void give_c_a_later_timeline() {
        c().timeline = later_mark.timeline;
        c().mark = later_mark;
    }
};

TEST_F(Relaxed, TheCandidateGetsTheNewestWalFirstButDoesNotWaitForEver) {
    ASSERT_TRUE(plans(ActionKind::promote));

    c().received = Lsn{wal_end.value + 1};
    EXPECT_EQ(decide().actions, follows_c);
    EXPECT_TRUE(says_rule(Rule::better_standby));
    EXPECT_EQ(decide().look_again_at, view.at + 50ms);

    stream(b(), "c");
    wait(policy.primary_start_timeout - 1s - 1ms);
    EXPECT_EQ(decide().actions, nothing);
    wait(1ms);
    EXPECT_TRUE(plans(ActionKind::promote));
}

TEST_F(Relaxed, TheCandidateDoesWithoutWalOfAnotherHistory) {
    c().received = Lsn{wal_end.value + 1};
    state.parted_from = called("c");
    EXPECT_TRUE(plans(ActionKind::promote));
}

TEST_F(Relaxed, NothingIsDelayedWithoutALease) {
    c().received = Lsn{wal_end.value + 1};
    policy.quorum = Quorum::any;
    EXPECT_TRUE(plans(ActionKind::promote));
}

TEST_F(Relaxed, ALaterTimelineIsFollowedWhetherOrNotTheCandidateHasSeenItsPrimary) {
    give_c_a_later_timeline();
    EXPECT_EQ(decide().actions, follows_c);

    state.last_timeline = later_mark.timeline;
    EXPECT_EQ(decide().actions, follows_c);
    EXPECT_FALSE(status().abstains);

    policy.nodes[1].nofailover = true;
    EXPECT_EQ(decide().actions, nothing);
}

TEST_F(Relaxed, ALaterTimelineThatDoesNotArriveRaisesTheAlert) {
    give_c_a_later_timeline();
    wait(*state.no_primary_since + policy.primary_start_timeout - 1ms - view.at);
    EXPECT_FALSE(status().abstains);
    EXPECT_FALSE(assess_election(view, policy));

    wait(1ms);
    EXPECT_TRUE(status().abstains);
    EXPECT_EQ(decide().actions, follows_c);
    says("b", "abstains");
    EXPECT_EQ(assess_election(view, policy).value().node, called("b"));

    // Under strict, such a standby gives one of the promises.
    policy.sync_strict = true;
    says("b", "promises");
    EXPECT_FALSE(assess_election(view, policy));
}

TEST_F(Relaxed, ALaterTimelineWithoutItsMarkerMayBeOfAPromotionThatNobodyFollowed) {
    c().timeline = later_mark.timeline;
    EXPECT_TRUE(plans(ActionKind::promote));
}

TEST_F(Relaxed, ALaterTermOnTheSameTimelineProvesNothing) {
    c().mark->term += 1;
    EXPECT_TRUE(plans(ActionKind::promote));
}

TEST_F(Relaxed, AStandbyThatStillHearsThePrimaryFollowsNobody) {
    give_c_a_later_timeline();
    a().reach = Reach::rejecting;
    EXPECT_EQ(decide().actions, nothing);
}

TEST_F(Relaxed, AStrictClusterWithoutPromisesWaits) {
    policy.sync_strict = true;
    give_c_a_later_timeline();
    EXPECT_EQ(decide().actions, nothing);
}

}  // namespace pgcm::failover::repair_from_standby_test
