// PROTOCOL.md, "Switchover": the standbys that move to the target before the primary stops, and the target's election.
#include "failover/switchover_cascade.hpp"

#include "strict_cluster.hpp"

namespace pgcm::failover::switchover_cascade_test {

using Names = std::vector<NodeName>;

// The primary a is asked to hand over to c.
struct ARequestedSwitchover : StrictCluster {
    ARequestedSwitchover() {
        make_primary(a());
        a().synchronous_standby_names = R"(ANY 1 ("b", "c"))";
        a().sessions = std::vector{agent_session(called("a")), agent_session(called("c"))};
        a().switchover = SwitchoverRequest{"id", called("a"), called("c"), Timeline{2}, "alice", {}, WallTime{1h}, {}};
        for (const auto* name : {"b", "c"}) list_replica(a(), name);
        stream(b(), "a");
        stream(c(), "a");
        state.no_primary_since.reset();
    }

    Observation& add_standby(const std::string& name) {
        policy.nodes.push_back({called(name), 100, false, {{name, 5432}}});
        view.nodes.push_back(Observation{c()});
        view.nodes.back().node = called(name);
        list_replica(a(), name);
        return view.nodes.back();
    }
    void grow_to_five_nodes() {
        add_standby("d");
        add_standby("e");
        a().synchronous_standby_names = R"(ANY 2 ("b", "c", "d", "e"))";
    }
    void repoint(Observation& standby, const std::string& upstream) {
        std::erase_if(*a().replicas, [&](const Replica& one) { return one.application_name == standby.node.str(); });
        stream(standby, upstream);
    }
    Names cascading() { return cascading_standbys(a(), view, state, policy); }
};

TEST_F(ARequestedSwitchover, MovesTheOtherStandbyToTheTarget) {
    EXPECT_EQ(cascading(), Names{called("b")});
    EXPECT_EQ(decide().actions, std::vector{(Action{ActionKind::follow, called("c"), std::string(has_no_less)})});
    EXPECT_TRUE(says_rule(Rule::switchover_asked));
}

TEST_F(ARequestedSwitchover, LeavesAMovedStandbyThereAndWatchesTheTarget) {
    repoint(b(), "c");
    EXPECT_EQ(cascading(), Names{called("b")});
    EXPECT_TRUE(decide().actions.empty());
    EXPECT_EQ(decide().look_again_at, view.at + 50ms);
}

TEST_F(ARequestedSwitchover, CountsTheStreamFromTheTargetAsFollowing) {
    repoint(b(), "c");
    EXPECT_FALSE(update().not_following_since);

    b().wal_receiver.reset();
    EXPECT_TRUE(update().not_following_since);

    stream(b(), "c");
    a().switchover->declined = "paused";
    EXPECT_TRUE(update().not_following_since);
}

TEST_F(ARequestedSwitchover, ReturnsTheStandbyToThePrimaryWhenTheTargetIsLost) {
    for (auto& node : view.nodes) node.vote = Vote{called("a"), false, 5, {}};
    repoint(b(), "c");
    lose(c(), Reach::silent);
    EXPECT_EQ(decide().actions, std::vector{(Action{ActionKind::follow, called("a"), ""})});
}

TEST_F(ARequestedSwitchover, MovesNobodyOnceItIsDeclinedOrHasExpired) {
    a().switchover->declined = "paused";
    EXPECT_EQ(cascading(), Names{});

    a().switchover->declined.clear();
    view.taken_at = a().switchover->until;
    EXPECT_EQ(cascading(), Names{});
}

TEST_F(ARequestedSwitchover, MovesNobodyOnceItHasExpiredByTheClockOfThePrimary) {
    a().server_time = a().switchover->until - 1ms;
    EXPECT_EQ(cascading(), Names{called("b")});

    a().server_time = a().switchover->until;
    EXPECT_EQ(cascading(), Names{});
}

TEST_F(ARequestedSwitchover, MovesNobodyIfItWasForAnotherPrimary) {
    a().switchover->from = called("b");
    EXPECT_EQ(cascading(), Names{});

    a().switchover->from = called("a");
    a().switchover->timeline = Timeline{1};
    EXPECT_EQ(cascading(), Names{});
}

TEST_F(ARequestedSwitchover, MovesNobodyIfThePrimaryWouldDeclineIt) {
    policy.nodes[2].nofailover = true;
    EXPECT_EQ(cascading(), Names{});
}

TEST_F(ARequestedSwitchover, MovesNobodyWithoutPromises) {
    state.by_promises = false;
    EXPECT_EQ(cascading(), Names{});
}

TEST_F(ARequestedSwitchover, MovesNobodyWhileSubscribersWaitForStandbys) {
    a().synchronized_standby_slots = "pgcm_b,pgcm_c";
    EXPECT_NE(cascading(), Names{}) << "the last subscription was dropped";
    for (auto& node : view.nodes) node.failover_slots = {{"orders", true, true}};
    EXPECT_EQ(cascading(), Names{});
    a().synchronized_standby_slots = "";
    EXPECT_NE(cascading(), Names{}) << "subscribers wait for no standby";
}

TEST_F(ARequestedSwitchover, KeepsAsManyStandbysAsCommitsWaitFor) {
    grow_to_five_nodes();
    EXPECT_EQ(cascading(), (Names{called("d"), called("e")}));
    EXPECT_FALSE(plans(ActionKind::follow));
    EXPECT_TRUE(says_rule(Rule::follows));
}

TEST_F(ARequestedSwitchover, CountsTheTargetOnce) {
    grow_to_five_nodes();
    a().switchover->to = called("b");
    a().sessions->push_back(agent_session(called("b")));
    EXPECT_EQ(cascading(), (Names{called("d"), called("e")}));
}

TEST_F(ARequestedSwitchover, CountsOnlyStandbysThatCommitsMayWaitFor) {
    add_standby("d");
    add_standby("e");
    policy.nodes[1].synchronous = policy.nodes[2].synchronous = false;
    EXPECT_EQ(cascading(), (Names{called("b"), called("e")}));
}

TEST_F(ARequestedSwitchover, MovesNobodyIfAStandbyThatMustStayDoesNotStream) {
    grow_to_five_nodes();
    repoint(b(), "d");
    EXPECT_EQ(cascading(), Names{});

    lose(b(), Reach::silent);
    EXPECT_EQ(cascading(), Names{});
}

TEST_F(ARequestedSwitchover, MovesOnlyStandbysWhoseWalIsKnownToFit) {
    auto& stray = add_standby("d");
    repoint(stray, "b");
    a().upstream = Address{"c", 5432};  // left over from its time as a standby
    EXPECT_EQ(cascading(), Names{called("b")});
}

// The primary a has stopped, and b is its target.
struct TheTarget : StrictCluster {
    TheTarget() {
        a().reach = Reach::refused;
        says("c", "promises above=5");
        request_switchover_to(b());
    }
};

TEST_F(TheTarget, AsksForPromisesAsSoonAsThePrimaryHasHandedOver) {
    EXPECT_TRUE(says_rule(Rule::primary_missed_by_few));

    hand_over_to(b());
    EXPECT_EQ(decide().promises, promise(6, "b"));
}

TEST_F(TheTarget, TakesTheVotesWhileItWaitsForPromises) {
    ask(6);
    says("c", "promises misses_primary above=5");
    EXPECT_EQ(decide().wish.promised, 0U);

    hand_over_to(b());
    EXPECT_EQ(decide().wish.promised, 6U);
    hold_lease(6);
    EXPECT_FALSE(plans(ActionKind::promote));
}

TEST_F(TheTarget, ProbesLessOftenUntilItsStreamEnds) {
    EXPECT_EQ(decide().look_again_at, view.at + 10ms);

    stream(b(), "a");
    EXPECT_EQ(decide().look_again_at, view.at + 30ms);

    pass(2s);
    EXPECT_EQ(decide().look_again_at, view.at + 50ms);
}

}  // namespace pgcm::failover::switchover_cascade_test
