// PROTOCOL.md, "Becoming primary", 1 to 5: signs that the primary lives, and which standbys are eligible.
#include "strict_cluster.hpp"

namespace pgcm::failover::becoming_primary_test {

struct WithoutStrictSync : StrictCluster {
    WithoutStrictSync() { policy.sync_strict = state.by_promises = false; }
};

using ASignOfLife = WithoutStrictSync;

TEST_F(ASignOfLife, IsARunningStreamToAReachableStandby) {
    stream(c(), "a");
    EXPECT_FALSE(election().winner);

    c().wal_receiver->status = "waiting";
    EXPECT_EQ(election().winner, called("b"));

    stream(c(), "a");
    c().reach = Reach::stalled;
    EXPECT_EQ(election().winner, called("b"));
}

TEST_F(ASignOfLife, IsNotAStreamFromTheLocalServerThatIsDown) {
    stream(c(), "b");
    lose(b(), Reach::refused);
    EXPECT_EQ(election().winner, called("c"));
}

TEST_F(ASignOfLife, EndsWhenThePrimaryHasHandedOver) {
    stream(c(), "a");
    request_switchover_to(b());
    EXPECT_FALSE(election().winner);

    hand_over_to(b());
    EXPECT_EQ(election().winner, called("b"));
}

TEST_F(ASignOfLife, EndsWhenThePrimarysAgentHasGivenAwayItsLocks) {
    stream(c(), "a");
    view.lease->locked_since = start;
    for (const auto* voter : {"b", "c"}) view.lease->votes.push_back({called(voter), true, start, {}, {}});
    EXPECT_EQ(election().winner, called("b"));
}

TEST_F(ASignOfLife, IsThePromotionOfAnotherNodeOnly) {
    b().sessions = std::vector{promoting_session("id")};
    EXPECT_EQ(election().winner, called("b"));

    c().sessions = b().sessions;
    EXPECT_FALSE(election().winner);
}

// a was promoted to timeline 3 and was lost at once. b and c are still on timeline 2.
struct AnOlderTimeline : WithoutStrictSync {
    AnOlderTimeline() {
        state.last_timeline = later_mark.timeline;
        state.last_mark = later_mark;
        state.led_since = start;
    }

    bool is_eligible() const { return election().candidates[1].eligible; }
};

TEST_F(AnOlderTimeline, IsEligibleOnlyIfThereWasNoTimeToFollowTheLostPrimary) {
    state.led_since = start - (policy.failover_after + 2 * policy.lease_ttl + policy.follow_check_after);
    EXPECT_FALSE(is_eligible());

    *state.led_since += 1ns;
    EXPECT_TRUE(is_eligible());
}

TEST_F(AnOlderTimeline, IsNotEligibleIfAnotherStandbyMayHaveFollowed) {
    c().timeline = later_mark.timeline;
    EXPECT_FALSE(is_eligible());

    lose(c(), Reach::silent);
    EXPECT_FALSE(is_eligible());
}

struct TheBestStandby : WithoutStrictSync {
    TheBestStandby() { c().received = Lsn{wal_end.value + 1}; }

    milliseconds agent_timeout() const { return policy.failover_after + policy.primary_start_timeout; }
};

TEST_F(TheBestStandby, IsPassedOverWhenItsAgentStaysAway) {
    state.agentless_since["c"] = start;
    pass(agent_timeout() - 1ns);
    EXPECT_EQ(election().winner, called("c"));

    pass(1ns);
    EXPECT_EQ(election().winner, called("b"));
}

TEST_F(TheBestStandby, StaysEligibleWithAnAgentHoweverLongTheOutageLasts) {
    pass(std::chrono::years{1});
    EXPECT_EQ(election().winner, called("c"));
}

TEST_F(TheBestStandby, NeedsNoAgentSessionWithoutALease) {
    policy.quorum = Quorum::any;
    state.agentless_since["c"] = start;
    pass(agent_timeout());
    EXPECT_EQ(election().winner, called("c"));
}

TEST_F(TheBestStandby, IsNeverTakenForAgentlessByItsOwnAgent) {
    policy.local = view.local = called("c");
    state.agentless_since["c"] = start;
    pass(agent_timeout());
    EXPECT_EQ(election().winner, called("c"));
}

TEST_F(TheBestStandby, IsAwaitedForALimitedTimeWhileItReplaysItsOwnWal) {
    c().replays_own_wal = true;
    pass(policy.primary_start_timeout - 1ns);
    EXPECT_FALSE(election().winner);

    pass(1ns);
    EXPECT_EQ(election().winner, called("b"));
}

TEST_F(TheBestStandby, IsNotAwaitedIfItDiesDuringReplay) {
    c().replays_own_wal = true;
    c().reach = Reach::refused;
    EXPECT_EQ(election().winner, called("b"));
}

using AnElection = StrictCluster;

TEST_F(AnElection, BreaksATieByTheConfigurationOrder) {
    EXPECT_TRUE(better(b(), c(), policy));
    EXPECT_FALSE(better(c(), b(), policy));
}

TEST_F(AnElection, NeedsNewProbesOnlyOfServersThatAnswered) {
    a().reach = Reach::refused;
    a().asked_at = start - 1ms;
    EXPECT_EQ(election().winner, called("b"));

    c().asked_at = start - 1ms;
    EXPECT_FALSE(election().winner);
}

TEST_F(AnElection, CountsReachableStandbysOnlyWithoutPromises) {
    lose(c(), Reach::silent);
    EXPECT_EQ(election().winner, called("b"));

    state.by_promises = false;
    EXPECT_FALSE(election().winner);
}

}  // namespace pgcm::failover::becoming_primary_test
