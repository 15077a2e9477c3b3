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

TEST_F(BehindANofailoverStandby, IsLikeBeingBehindOneThatReachesNoMajority) {
    policy.nodes[2].nofailover = false;
    EXPECT_EQ(turns_to(), "");

    says("c", "promises misses_primary above=5 no_majority");
    EXPECT_EQ(turns_to(), "c");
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

// The wait for the primary is over, and the lease decides.
struct BehindUnderTheLease : BehindANofailoverStandby {
    BehindUnderTheLease() {
        state.by_promises = false;
        pass(policy.failover_after + policy.lease_ttl);
    }
    void reports(bool strict, const std::string& word) {
        b().rules[agent_session(c().node)] =
            std::string{"sync.mode=quorum sync.strict="} + (strict ? "true" : "false") + " | " + word;
    }
};

TEST_F(BehindUnderTheLease, AStrictCandidateStreamsFromANofailoverStandby) {
    EXPECT_EQ(turns_to(), "c");
    state.parted_from = c().node;
    EXPECT_EQ(turns_to(), "");
    EXPECT_FALSE(plans(ActionKind::rejoin));
}

TEST_F(BehindUnderTheLease, AStrictCandidateStaysWithAPrimaryThatMayLive) {
    a().reach = Reach::rejecting;
    EXPECT_EQ(turns_to(), "");
}

TEST_F(BehindUnderTheLease, AStrictCandidateStaysDetachedForAnotherOneThatHasItsVote) {
    b().detached = true;
    b().vote->holder = a().node;
    EXPECT_EQ(turns_to(), "c") << "the lock of the lost primary";
    state.last_primary = c().node;
    EXPECT_EQ(turns_to(), "");
}

TEST_F(BehindUnderTheLease, AStrictCandidateDoesNotStreamFromAStandbyThatHasNoMore) {
    c().received = wal_end;
    state.last_sync_names.clear();
    EXPECT_TRUE(status().abstains);
    EXPECT_EQ(turns_to(), "");
}

TEST_F(BehindUnderTheLease, AStrictCandidateWithAllCommitsDoesNotWaitForMoreWal) {
    restart_a_as_standby();
    a().received = wal_end;
    a().detached = true;
    policy.nodes[0].nofailover = true;
    hold_lease(6);
    EXPECT_EQ(turns_to(), "");
    EXPECT_TRUE(plans(ActionKind::promote));
}

TEST_F(BehindUnderTheLease, AStandbyStreamsFromABetterOneThatAbstainsByOtherRules) {
    policy.nodes[2].nofailover = false;
    for (const bool is_strict : {false, true}) {
        policy.sync_strict = is_strict;
        reports(!is_strict, "abstains");
        EXPECT_EQ(turns_to(), "c");
        reports(is_strict, "abstains");
        EXPECT_EQ(turns_to(), "");
        reports(!is_strict, "");
        EXPECT_EQ(turns_to(), "");
    }
    b().rules.clear();
    EXPECT_EQ(turns_to(), "");
}

TEST_F(BehindUnderTheLease, AWinnerThatWaitsDoesNotFollowItselfForItsOwnOldStatus) {
    policy.sync_strict = false;
    state.last_primary = b().node;
    a().lossy = c().lossy = 10;
    c().last_contact = view.at;
    b().rules[agent_session(b().node)] = "sync.mode=quorum sync.strict=true | abstains";
    EXPECT_TRUE(says_rule(Rule::leaves_lead_to_others));
    EXPECT_EQ(turns_to(), "");
}

}  // namespace pgcm::failover::catching_up_test
