#include "failover/contact.hpp"

#include "strict_cluster.hpp"

namespace pgcm::failover {
namespace {

struct Contact : StrictCluster {
    Contact() { a().last_contact = view.at - 1s; }

    bool waits_for_primary() const { return says_rule(Rule::primary_may_return) && !status().misses; }
    void pass_in_contact(nanoseconds time) {
        pass(time);
        for (auto& node : view.nodes)
            if (node.reach == Reach::accepting) node.last_contact = view.at;
        update();
    }
    void be_primary() {
        make_primary(b());
        state.last_primary = called("b");
        pass_in_contact(0s);
    }
};

TEST_F(Contact, OneStallDoesNotSlowDownAFailover) {
    says("c", "promises misses_primary above=5 stalls=1:2000");
    EXPECT_FALSE(waits_for_primary());
}

TEST_F(Contact, AfterTwoStallsASilentPrimaryIsWaitedForHalfAsLongAgain) {
    says("c", "promises misses_primary above=5 stalls=1:2000");
    says("b", "promises stalls=1:9000");  // an old message of this agent
    state.stalls = {1, 1600ms};
    EXPECT_EQ(status().stalls, state.stalls);
    pass(2999ms);
    EXPECT_TRUE(waits_for_primary());
    a().reach = Reach::silent;
    EXPECT_TRUE(waits_for_primary());
    a().reach = Reach::refused;
    EXPECT_FALSE(waits_for_primary());
    a().reach = Reach::silent;
    pass(1ms);
    EXPECT_FALSE(waits_for_primary());

    state.stalls = {2, policy.lease_ttl};
    pass(policy.lease_ttl - 3s);
    EXPECT_FALSE(waits_for_primary());
}

TEST_F(Contact, AnActionWaitsLongerForASilentNodeWithoutAMajority) {
    const auto last_answer = *a().last_contact;
    const auto is_abandoned_after = [&](nanoseconds silence) {
        return has_stopped_answering(&a(), state, policy, last_answer + silence);
    };
    policy.scan_period = policy.probe_timeout = 1s;
    policy.lease_ttl = 7s;
    EXPECT_FALSE(is_abandoned_after(2999ms));
    EXPECT_TRUE(is_abandoned_after(3s));

    state.no_majority_since = view.at;
    EXPECT_FALSE(is_abandoned_after(6999ms));
    EXPECT_TRUE(is_abandoned_after(7s));

    a().reach = Reach::accepting;
    EXPECT_FALSE(is_abandoned_after(1h));
    a().reach = Reach::silent;
    a().last_contact.reset();
    EXPECT_FALSE(is_abandoned_after(1h));
    EXPECT_FALSE(has_stopped_answering(nullptr, state, policy, view.at));
}

TEST_F(Contact, ASwitchoverDoesNotWait) {
    state.stalls = {2, 3s};
    hand_over_to(b());
    EXPECT_FALSE(waits_for_primary());
}

TEST_F(Contact, APrimaryCountsItsStallsAndForgetsThem) {
    be_primary();
    pass_in_contact(1500ms);
    EXPECT_EQ(state.stalls, Stalls{});
    pass_in_contact(3s);
    pass_in_contact(1501ms);
    pass_in_contact(policy.lease_ttl);
    EXPECT_EQ(state.stalls, (Stalls{2, 3s}));

    pass_in_contact(5min - policy.lease_ttl - 1ms);
    EXPECT_EQ(state.stalls.count, 2U);
    pass_in_contact(1ms);
    EXPECT_EQ(state.stalls, Stalls{});
    EXPECT_FALSE(state.stalled_at);
}

TEST_F(Contact, AStallOfItsServerOrOfAllLinksCountsButNotARestart) {
    be_primary();
    const auto away_for_two_seconds = [this](Observation& node, Reach reach) {
        node.reach = reach;
        pass_in_contact(1s);
        node.reach = Reach::accepting;
        pass_in_contact(1s);
        return std::exchange(state.stalls, {}).count;
    };
    EXPECT_EQ(away_for_two_seconds(b(), Reach::stalled), 1U);
    EXPECT_EQ(away_for_two_seconds(c(), Reach::silent), 1U);
    EXPECT_EQ(away_for_two_seconds(b(), Reach::refused), 0U);
    EXPECT_EQ(away_for_two_seconds(b(), Reach::rejecting), 0U);
}

TEST_F(Contact, AStandbyCountsNone) {
    pass_in_contact(0s);
    pass_in_contact(3s);
    EXPECT_EQ(state.stalls, Stalls{});
}

TEST_F(Contact, AfterAnOutageOfAllLinksThePrimaryGetsTimeToReappear) {
    c().reach = Reach::silent;
    pass_in_contact(1s);
    pass_in_contact(4s);
    EXPECT_TRUE(waits_for_primary());
    c().reach = Reach::accepting;
    a().reach = Reach::refused;
    pass_in_contact(1s);
    pass_in_contact(1999ms);
    EXPECT_TRUE(waits_for_primary());

    auto* const lost = &a();
    lost->reach = Reach::accepting;
    EXPECT_FALSE(waits_for_primary());
    lost->reach = Reach::refused;
    pass_in_contact(1ms);
    EXPECT_FALSE(waits_for_primary());
}

TEST_F(Contact, NotAfterALongOneNorOneFromBeforeItsLoss) {
    state.majority_back_at = view.at - 1ms;
    EXPECT_FALSE(waits_for_primary());
    pass(2 * policy.lease_ttl - 1s);
    state.majority_back_at = view.at;
    EXPECT_FALSE(waits_for_primary());
}

TEST_F(Contact, AStandbyWithoutAMajorityDoesNotAskAndSaysSoAfterALease) {
    a().last_contact.reset();
    c().reach = Reach::silent;
    pass_in_contact(1s);
    EXPECT_FALSE(decide().promises);
    pass_in_contact(policy.lease_ttl - 1ms);
    EXPECT_FALSE(status().no_majority);
    pass_in_contact(1ms);
    EXPECT_TRUE(status().no_majority);

    says("a", "promises repairing");
    EXPECT_FALSE(update().no_majority_since);
    b().rules.clear();
    policy.quorum = Quorum::any;
    EXPECT_FALSE(update().no_majority_since);
}

TEST_F(Contact, TheOthersPassItOver) {
    c().received = Lsn{0x6000};
    EXPECT_EQ(election().winner, called("c"));
    says("c", "promises no_majority");
    says("b", "promises no_majority");  // an old message of this agent
    EXPECT_EQ(election().winner, called("b"));
}

TEST_F(Contact, AStandbyWithoutItsMarkerFollowsTheBestOneIfThatElectsByPromises) {
    state.by_promises = false;
    state.follows.reset();
    b().mark.reset();
    pass(policy.failover_after);
    c().received = Lsn{0x6000};
    says("c", "promises");
    EXPECT_TRUE(plans(ActionKind::follow));
    says("c", "can_promise");
    EXPECT_FALSE(plans(ActionKind::follow));
}

TEST_F(Contact, WithoutPromisesOnlyAfterCatchingUpWithIt) {
    policy.sync_mode = SyncMode::automatic;
    policy.sync_strict = state.by_promises = false;
    pass(policy.failover_after);
    c().received = Lsn{0x6000};
    EXPECT_FALSE(plans(ActionKind::follow));
    says("c", "no_majority");
    EXPECT_EQ(decide().actions, (std::vector{Action{ActionKind::follow, called("c"), {}}}));

    const auto running = b();
    b().received = b().replayed = std::nullopt;
    EXPECT_FALSE(plans(ActionKind::follow));
    b() = running;

    state.parted_from = called("c");
    EXPECT_TRUE(status().abstains && decide().actions.empty());
    state.parted_from.reset();
    b().upstream = Address{"c", 5432};
    EXPECT_TRUE(!status().abstains && decide().actions.empty());
    b().received = Lsn{0x6000};
    policy.nodes[2].priority = 200;
    EXPECT_EQ(election().winner, called("b"));
}

}  // namespace
}  // namespace pgcm::failover
