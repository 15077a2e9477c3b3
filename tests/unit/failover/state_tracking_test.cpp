// The facts and timers that update_state() maintains for the rules.
#include "strict_cluster.hpp"

namespace pgcm::failover::state_tracking_test {

using TheLastPrimary = StrictCluster;

TEST_F(TheLastPrimary, IsThatOfTheHigherTermEvenOnALowerTimeline) {
    make_primary(c(), {"rival", Timeline{1}, 7});
    EXPECT_EQ(update().last_primary, called("c"));
    EXPECT_EQ(state.last_timeline, Timeline{1});
}

TEST_F(TheLastPrimary, CountsAsLongEstablishedIfItIsTheFirstOneSeen) {
    make_primary(c(), later_mark);
    EXPECT_EQ(update().led_since, BootTime{});

    pass(1s);
    EXPECT_EQ(update().led_since, BootTime{});
}

TEST_F(TheLastPrimary, IsNewOnAnotherNodeOrAnotherTimeline) {
    state.led_since = BootTime{};
    make_primary(c());
    EXPECT_EQ(update().led_since, start);

    pass(1s);
    make_primary(c(), later_mark);
    EXPECT_EQ(update().led_since, start + 1s);
}

TEST_F(TheLastPrimary, IsNotForgottenBecauseOfAnIncompleteProbe) {
    state.system_identifier = 42;
    make_primary(a());
    a().mark.reset();
    a().timeline.reset();
    update();
    EXPECT_EQ(state.system_identifier, 42U);
    EXPECT_EQ(state.last_mark, the_mark);
    EXPECT_EQ(state.last_timeline, Timeline{2});
}

// Only a server with `serving_since` is fenced.
struct AnUnresponsiveLocalServer : StrictCluster {
    AnUnresponsiveLocalServer() {
        lose(b(), Reach::stalled);
        view.host->looked_at = start;
    }
};

TEST_F(AnUnresponsiveLocalServer, MayBePrimaryWhileInheritedVotesCount) {
    view.host->directory_role = DataDirectoryRole::unknown;
    view.lease->withheld_until = start;
    EXPECT_FALSE(update().serving_since);

    view.lease->withheld_until = start + 1ns;
    EXPECT_TRUE(update().serving_since);
}

TEST_F(AnUnresponsiveLocalServer, MayBePrimaryOnceANewCheckFindsItsProcess) {
    view.host->directory_role = DataDirectoryRole::primary;
    view.host->looked_at = start - 1s;
    EXPECT_FALSE(update().serving_since);

    pass(1s);
    view.host->process = Process::unknown;
    EXPECT_FALSE(update().serving_since);

    view.host->process = Process::running;
    EXPECT_TRUE(update().serving_since);
}

TEST_F(AnUnresponsiveLocalServer, MayStillBePrimaryIfItsDirectoryCannotBeRead) {
    state.last_primary = called("b");
    view.host->directory_role = DataDirectoryRole::standby;
    EXPECT_FALSE(update().serving_since);

    view.host->directory_role = DataDirectoryRole::unknown;
    EXPECT_TRUE(update().serving_since);
}

TEST_F(AnUnresponsiveLocalServer, NeedsANewWalComparison) {
    state.parted_from = called("a");
    EXPECT_FALSE(update().parted_from);
}

TEST_F(AnUnresponsiveLocalServer, IsNotTimedAsAStandbyOrAsAPrimary) {
    make_primary(a());
    view.host->disk_stalled = true;
    update();
    EXPECT_FALSE(state.not_following_since);
    EXPECT_FALSE(state.unsynced_since);
    EXPECT_FALSE(state.sick_since);
}

TEST_F(AnUnresponsiveLocalServer, HasItsProcessTrackedUntilItAnswers) {
    EXPECT_EQ(update().local_ran_at, start);

    make_primary(b());
    EXPECT_FALSE(update().local_ran_at);
}

struct TheLocalPrimary : StrictCluster {
    TheLocalPrimary() { make_primary(b()); }
};

TEST_F(TheLocalPrimary, KeepsTheTimeAtWhichItWasFoundRunning) {
    update();
    pass(1s);
    EXPECT_EQ(update().serving_since, start);
    EXPECT_EQ(state.found_since, start);

    lose(b(), Reach::stalled);
    EXPECT_EQ(update().found_since, start) << "a failed probe does not rule out a successor";
}

TEST_F(TheLocalPrimary, CanHaveNoSuccessorWhileInheritedVotesCount) {
    view.lease->withheld_until = start + 1s;
    EXPECT_FALSE(update().found_since);

    pass(1s);
    EXPECT_TRUE(update().found_since);
}

TEST_F(TheLocalPrimary, IsNotCheckedForASuccessorWhereNoLeaseIsUsed) {
    policy.quorum = Quorum::any;
    view.lease.reset();
    EXPECT_FALSE(update().found_since);
}

TEST_F(TheLocalPrimary, IsNotCheckedForASuccessorOnceItIsAStandby) {
    EXPECT_TRUE(update().found_since);

    b().role = Role::standby;
    EXPECT_FALSE(update().found_since);
}

TEST_F(TheLocalPrimary, CancelsAHandoverByComingBack) {
    state.hands_over_to = called("c");
    state.hands_over_since = start;
    EXPECT_TRUE(update().hands_over_to) << "this probe began before the server stopped";

    state.local_down_since = start;
    EXPECT_FALSE(update().hands_over_to);
    EXPECT_FALSE(state.hands_over_since);
}

TEST_F(TheLocalPrimary, CountsOnlyStandbysThatCommitsMayWaitFor) {
    stream(c(), "b");
    EXPECT_FALSE(update().unsynced_since);

    policy.nodes[2].synchronous = false;
    EXPECT_TRUE(update().unsynced_since);
}

TEST_F(TheLocalPrimary, IsNotBlockedByASilentStandbyUnderQuorumCommit) {
    list_replica(b(), "a");
    list_replica(b(), "c");
    EXPECT_FALSE(update().unsynced_since);

    policy.sync_mode = SyncMode::automatic;
    EXPECT_TRUE(update().unsynced_since);
}

TEST_F(TheLocalPrimary, StaysUnhealthyWhenAProbeStalls) {
    view.host->disk_stalled = true;
    update();
    pass(1s);
    lose(b(), Reach::stalled);
    EXPECT_EQ(update().sick_since, start);
}

TEST_F(TheLocalPrimary, IsNotUnhealthyMerelyBecauseItSteppedDownBefore) {
    state.gave_way = view.taken_at;
    EXPECT_FALSE(update().sick_since);
}

using AnotherVoter = StrictCluster;

TEST_F(AnotherVoter, BacksThePrimaryOnlyWhileItAnswers) {
    make_primary(a());
    c().vote->holder = called("a");
    EXPECT_TRUE(update().backed_since.contains("c"));

    c().reach = Reach::stalled;
    EXPECT_FALSE(update().backed_since.contains("c"));
}

TEST_F(AnotherVoter, LacksAnAgentOnlyIfItsSessionsShowThat) {
    EXPECT_FALSE(update().agentless_since.contains("c"));

    c().sessions.emplace();
    EXPECT_TRUE(update().agentless_since.contains("c"));

    c().reach = Reach::stalled;
    EXPECT_FALSE(update().agentless_since.contains("c"));
}

TEST_F(AnotherVoter, NeedsNoAgentAsAWitness) {
    auto& witness = view.witnesses.emplace_back(c());
    witness.node = called("w");
    witness.sessions.emplace();
    policy.witnesses.push_back(witness.node);
    EXPECT_FALSE(update().agentless_since.contains("w"));
}

TEST_F(AnotherVoter, EndsALockoutOnlyByAcceptingAConnection) {
    policy.quorum = Quorum::any;
    policy.members = Edition{1, 1};
    state.locked_out = true;
    lose(c(), Reach::silent);
    EXPECT_TRUE(update().locked_out);

    make_primary(a());
    EXPECT_FALSE(update().locked_out);
}

}  // namespace pgcm::failover::state_tracking_test
