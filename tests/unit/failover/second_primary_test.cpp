// How a second primary is prevented without a lease, and which of two stays.
#include "small_cluster.hpp"

namespace pgcm::failover {
namespace {

struct SecondPrimary : testing::Test, SmallCluster {
    SecondPrimary() { after(0s); }

    void become_incumbent() {
        std::swap(a().role, b().role);
        after(1s);
        promote(c());
    }
    // The primary is lost, and c is the best standby.
    void begin_election() {
        stop(a());
        c().received = Lsn{0x6000};
        reports("a", {});
        reports("c", {});
        after(0s).after(policy.failover_after);
    }
};

TEST_F(SecondPrimary, StepsDownAfterPromotingItself) {
    promote(b());
    EXPECT_TRUE(after(2 * (policy.scan_period + policy.probe_timeout)).decision.says.unelected);
    EXPECT_TRUE(after(1min).does(ActionKind::rejoin));
    EXPECT_EQ(decision.actions.front().node, called("a"));
}

TEST_F(SecondPrimary, ReplayedMarkerIsNotItsOwn) {
    a().mark = b().mark = PromotionMark{"of a", Timeline{1}, 0};
    b().role = Role::primary;
    b().inventory->database_bytes = 200;
    EXPECT_TRUE(after(1s).after(1min).does(ActionKind::rejoin));
}

TEST_F(SecondPrimary, MarkerOfAnOlderTimelineIsNotItsOwn) {
    b().mark = PromotionMark{"old", Timeline{1}, 0};
    promote(b());
    EXPECT_TRUE(after(1s).decision.says.unelected);
}

TEST_F(SecondPrimary, OperatorDecidesIfTheAgentMissedThePromotion) {
    promote(b());
    EXPECT_TRUE(after(1min).after(1min).gives(Rule::conflict_unelected));
    EXPECT_FALSE(does(ActionKind::rejoin));
}

TEST_F(SecondPrimary, OperatorDecidesAfterAnOutage) {
    a().reach = Reach::silent;
    after(1s);
    a().reach = Reach::accepting;
    promote(b());
    EXPECT_TRUE(after(1s).after(1s).after(1min).gives(Rule::conflict_unelected));
}

TEST_F(SecondPrimary, ASecondPrimaryDoesNotEraseWhenTheFirstWasAlone) {
    const auto seen_alone = after(1s).state.sole_primary_seen_at;
    ASSERT_TRUE(seen_alone);
    promote(c());
    EXPECT_EQ(after(100ms).state.sole_primary_seen_at, seen_alone);
}

TEST_F(SecondPrimary, ManualFailoverStays) {
    a().reach = Reach::silent;
    promote(b());
    EXPECT_FALSE(after(1s).state.promoted_itself);
    a().reach = Reach::accepting;
    EXPECT_TRUE(after(1s).after(1min).gives(Rule::conflict_keeps));
}

TEST_F(SecondPrimary, EarlierTimeAsPrimaryDoesNotCount) {
    state.last_primary = called("b");
    promote(b());
    EXPECT_TRUE(after(1s).decision.says.unelected);
}

TEST_F(SecondPrimary, ForcedPromotionStays) {
    promote(b());
    after(1s);
    b().mark = PromotionMark{"of b", Timeline{2}, 0};
    EXPECT_TRUE(after(1min).gives(Rule::conflict_keeps));
    EXPECT_FALSE(state.promoted_itself);
}

TEST_F(SecondPrimary, InterruptedPromotionStays) {
    promote(b());
    view.operation.emplace().operation = "rejoin";
    EXPECT_FALSE(after(1s).gives(Rule::conflict_keeps));
    view.operation->operation = "promote";
    EXPECT_TRUE(after(1s).gives(Rule::conflict_keeps));
}

TEST_F(SecondPrimary, WithoutMemoryTheNewerTimelineStays) {
    become_incumbent();
    state = {};
    b().mark = PromotionMark{"of b", Timeline{1}, 0};
    EXPECT_TRUE(after(1s).after(1min).does(ActionKind::rejoin));
}

TEST_F(SecondPrimary, IncumbentStays) {
    become_incumbent();
    Word status;
    status.unelected = true;
    reports("c", status);
    EXPECT_TRUE(after(1s).after(1min).gives(Rule::conflict_keeps));
    reports("c", {});
    EXPECT_TRUE(after(1s).does(ActionKind::rejoin));
}

TEST_F(SecondPrimary, IncumbentNeedsAMarkerOrTheOtherAgentsStatus) {
    become_incumbent();
    b().hides_agent_status = true;
    EXPECT_TRUE(after(1s).after(1min).gives(Rule::conflict_unelected));
    b().hides_agent_status = false;
    c().sessions->clear();
    EXPECT_TRUE(after(1s).gives(Rule::conflict_unelected));
    c().mark = PromotionMark{"of c", Timeline{2}, 0};
    EXPECT_TRUE(after(1s).does(ActionKind::rejoin));
}

TEST_F(SecondPrimary, IsRewoundAfterItsRestartAsStandby) {
    promote(b());
    after(1s);
    b().role = Role::standby;
    const Action rejoin{ActionKind::rejoin, called("a"), std::string(lost_conflict)};
    EXPECT_EQ(after(1s).decision.actions, std::vector{rejoin});
    b().timeline = Timeline{3};
    EXPECT_FALSE(after(1s).does(ActionKind::rejoin));
    b().wal_receiver.emplace();
    EXPECT_FALSE(after(1s).state.promoted_itself);
}

TEST_F(SecondPrimary, KeepsItsWalAfterAFence) {
    promote(b());
    after(1s);
    stop(b());
    view.host->process = Process::stopped;
    view.host->directory_role = DataDirectoryRole::primary;
    view.host->looked_at = view.at + 1s;
    const Action rejoin{ActionKind::rejoin, called("a"), std::string(lost_conflict)};
    EXPECT_EQ(after(1s).decision.actions, std::vector{rejoin});
}

TEST_F(SecondPrimary, RestartingCandidateIsAwaitedForALimitedTime) {
    begin_election();
    EXPECT_FALSE(gives(Rule::candidate_awaited));
    for (const auto reach : {Reach::refused, Reach::rejecting}) {
        stop(c(), reach);
        EXPECT_TRUE(after(1s).gives(Rule::candidate_awaited));
        EXPECT_FALSE(does(ActionKind::promote));
    }
    EXPECT_TRUE(after(policy.primary_start_timeout - 2s).does(ActionKind::promote));
}

TEST_F(SecondPrimary, CandidateWithoutAgentIsNotAwaited) {
    begin_election();
    stop(c());
    b().rules.erase(agent_session(called("c")));
    EXPECT_TRUE(after(1s).does(ActionKind::promote));
}

TEST_F(SecondPrimary, StandbyThatWasDownBeforeIsNotAwaited) {
    stop(c());
    after(1s);
    begin_election();
    EXPECT_TRUE(does(ActionKind::promote));
}

TEST_F(SecondPrimary, PromotionIsAnnouncedAndAwaited) {
    begin_election();
    EXPECT_FALSE(decision.says.promoting);
    state.operation = "promote";
    const auto status = after(1s).decision.says;
    state.operation.reset();
    b().received = Lsn{0x7000};
    reports("b", status);
    EXPECT_TRUE(after(1s).does(ActionKind::promote));
    reports("c", status);
    EXPECT_FALSE(after(1s).does(ActionKind::promote));

    policy.quorum = Quorum::majority;
    EXPECT_FALSE(after(1s).gives(Rule::candidate_awaited));
    state.operation = "promote";
    EXPECT_FALSE(after(1s).decision.says.promoting);
}

TEST_F(SecondPrimary, PromotionIsAnnouncedUntilEarlierProbesAreOutdated) {
    begin_election();
    promote(b());
    EXPECT_TRUE(after(1s).decision.says.promoting);
    EXPECT_TRUE(after(policy.scan_period + policy.probe_timeout).decision.says.promoting);
    EXPECT_FALSE(after(1ms).decision.says.promoting);
}

TEST_F(SecondPrimary, LostPrimaryAnnouncesNoPromotion) {
    begin_election();
    promote(b());
    after(1s);
    stop(b());
    EXPECT_FALSE(after(1ms).decision.says.promoting);
}

TEST_F(SecondPrimary, AgentThatFindsAPrimaryAnnouncesNoPromotion) {
    state = {};
    std::swap(a().role, b().role);
    EXPECT_FALSE(after(1s).decision.says.promoting);
}

TEST_F(SecondPrimary, OrdinaryDivergenceIsNoConflict) {
    b().timeline.reset();
    state.parted_from = called("a");
    const Action rejoin{ActionKind::rejoin, called("a"), ""};
    EXPECT_EQ(after(1s).decision.actions, std::vector{rejoin});
}

TEST_F(SecondPrimary, StandbyLastSeenAtTheLossIsAwaited) {
    stop(a());
    reports("c", {});
    after(0s);
    stop(c());
    EXPECT_TRUE(after(policy.failover_after).gives(Rule::candidate_awaited));
}

TEST_F(SecondPrimary, SwitchoverTargetAwaitsAnotherPromotion) {
    stop(a(), Reach::rejecting);
    b().switchover = SwitchoverRequest{"id", called("a"), called("b"), Timeline{1}, {}, {}, view.taken_at + 1h, {}};
    b().sessions->push_back(handover_session("id"));
    EXPECT_TRUE(after(1s).does(ActionKind::promote));

    Word status;
    status.promoting = true;
    reports("c", status);
    EXPECT_FALSE(after(1s).does(ActionKind::promote));
}

TEST_F(SecondPrimary, PromotionIsPublishedAtOnce) {
    begin_election();
    b().received = Lsn{0x7000};
    Failover failover{policy, state};
    const auto step = [&] { return failover.step({view, 0.5, ScanPeriodOver{}}); };
    ASSERT_TRUE(step().begin);
    EXPECT_TRUE(step().look_now);
    EXPECT_TRUE(failover.remark().ends_with("promoting"));
}

TEST(StoredTimers, AreRemovedWhenTheyEnd) {
    for (const auto timer : {&State::local_down_since, &State::no_primary_since}) {
        State running;
        running.*timer = start;
        EXPECT_TRUE(worth_storing(running, {}));
        EXPECT_FALSE(worth_storing(running, running));
    }
}

struct Lockout : SecondPrimary {
    Lockout() {
        policy.members = Edition{1, 1};
        stop(c());
        stop(a(), Reach::rejecting);
        a().sqlstate = "28000";
    }
};

TEST_F(Lockout, OutlivesThePrimaryAndARestart) {
    state = durable_part(after(1s).state);
    stop(a());
    a().sqlstate.clear();
    EXPECT_TRUE(after(1s).after(1h).gives(Rule::locked_out));
    EXPECT_FALSE(does(ActionKind::promote));
    c().reach = Reach::accepting;
    EXPECT_FALSE(after(1s).state.locked_out);
}

TEST_F(Lockout, NotWhileTheNodeStreamsOrIsPrimary) {
    b().wal_receiver.emplace();
    EXPECT_TRUE(after(1s).state.locked_out);
    b().wal_receiver->status = "streaming";
    EXPECT_FALSE(after(1s).state.locked_out);
    b().wal_receiver.reset();
    promote(b());
    EXPECT_FALSE(after(1s).state.locked_out);
}

TEST_F(Lockout, OnlyWhereANodeCanBeRemovedAndNoLeaseProtects) {
    policy.quorum = Quorum::majority;
    EXPECT_FALSE(after(1s).state.locked_out);
    policy.quorum = Quorum::any;
    policy.members = {};
    EXPECT_FALSE(after(1s).state.locked_out);
}

TEST_F(Lockout, NotByAnotherError) {
    a().sqlstate = "57P03";
    EXPECT_FALSE(after(1s).state.locked_out);
}

}  // namespace
}  // namespace pgcm::failover
