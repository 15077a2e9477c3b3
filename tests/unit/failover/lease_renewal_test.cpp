// A lease that is about to end, locks that may become free, and the vote of a standby that needs a repair.
#include "failover/decision_context.hpp"
#include "strict_cluster.hpp"

namespace pgcm::failover::lease_renewal_test {

// The primary b is cut off, and has only the fence margin of its lease left.
struct ExpiringLease : StrictCluster {
    ExpiringLease() {
        make_primary(b());
        lose(c(), Reach::silent);
        state.last_primary = called("b");
        state.serving_since = view.at;
        view.host->directory_role = DataDirectoryRole::primary;
        hold_lease(5);
        pass(policy.lease_ttl - policy.fence_margin);
    }
    void end_fence() {
        lose(b(), Reach::refused);
        view.host->process = Process::stopped;
        state.serving_since.reset();
    }
    bool is_renewed() const { return decide().wish.kind == LeaseWishKind::keep; }
};

TEST_F(ExpiringLease, IsRenewedDuringTheFenceUnlessItIsVoid) {
    state.fencing_since = view.at;
    EXPECT_TRUE(plans(ActionKind::fence) && is_renewed());
    view.lease->slept = true;
    EXPECT_FALSE(is_renewed());
    view.lease->slept = false;
    view.lease->higher_term = 6;
    EXPECT_FALSE(is_renewed());
}

TEST_F(ExpiringLease, IsWaitedForUntilItEndsBeforeTheServerBecomesAStandby) {
    end_fence();
    pass(policy.fence_margin - 1ms);
    EXPECT_TRUE(is_renewed() && decide().actions.empty());
    EXPECT_EQ(decide().look_again_at, view.lease->valid_until);
    EXPECT_FALSE(decide().fence_at);
    pass(1ms);
    EXPECT_FALSE(is_renewed());
    EXPECT_TRUE(plans(ActionKind::start_as_standby));
}

TEST_F(ExpiringLease, LetsTheServerStartAgainOnceItIsRenewed) {
    end_fence();
    hold_lease(5);
    EXPECT_TRUE(plans(ActionKind::start));
}

TEST_F(ExpiringLease, AFormerPrimaryIsRewoundOnlyAfterTheMarkerOfItsSourceHasArrived) {
    end_fence();
    view.lease.emplace();
    make_primary(c(), later_mark);
    c().mark = the_mark;
    a().vote = c().vote = Vote{called("c"), false, 7, {}};
    EXPECT_TRUE(decide().actions.empty() && says_rule(Rule::mark_awaited));
    EXPECT_EQ(decide().look_again_at, view.at + soon);

    state.by_promises = false;
    EXPECT_TRUE(plans(ActionKind::rejoin));
    state.by_promises = true;
    c().mark = later_mark;
    EXPECT_TRUE(plans(ActionKind::rejoin));
}

struct WithoutPromises : StrictCluster {
    WithoutPromises() { state.by_promises = policy.sync_strict = false; }

    DecisionContext context() { return {view, state, policy, b(), leading(view, state, policy), {}}; }
    bool seeks_lease() {
        auto candidate = context();
        may_lead(candidate);
        return candidate.decision.wish.kind == LeaseWishKind::seek;
    }
};

TEST_F(WithoutPromises, OnlyAWorseCandidateWithoutATermIsExpectedToGiveUpItsLock) {
    c().vote->holder = called("c");
    EXPECT_TRUE(seeks_lease());
    c().vote->term = 6;
    EXPECT_FALSE(seeks_lease());
    c().vote->term = 0;
    policy.nodes[2].priority = 200;
    EXPECT_FALSE(seeks_lease());
    policy.nodes[2].priority = 100;
    make_primary(c());
    EXPECT_FALSE(seeks_lease());
}

TEST_F(WithoutPromises, TheLockOfALostNodeBecomesFreeButNotThatOfAnUnknownOne) {
    c().vote = Vote{called("a"), false, 5, {}};
    EXPECT_TRUE(seeks_lease());
    c().vote->holder = called("d");
    EXPECT_FALSE(seeks_lease());
}

TEST_F(WithoutPromises, TheVoteOfANodeUnderRepairIsWithinReach) {
    lose(c(), Reach::refused);
    EXPECT_FALSE(seeks_lease());
    says("c", "repairing");
    EXPECT_TRUE(seeks_lease());
}

TEST_F(WithoutPromises, ARepairIsAnnouncedAndWaitsForTheRequestOfThePrimary) {
    make_primary(c());
    b().vote = Vote{called("c"), false, 5, {}};
    auto repair = context();
    EXPECT_FALSE(prepare_repair(repair));
    EXPECT_TRUE(repair.decision.says.repairing);
    c().rules[agent_session(called("c"))] = "quorum | proxy_request=5:1";
    EXPECT_TRUE(prepare_repair(repair));
}

TEST_F(WithoutPromises, NoRepairIsAnnouncedWhereNobodyVotes) {
    policy.quorum = Quorum::any;
    auto repair = context();
    EXPECT_TRUE(prepare_repair(repair));
    EXPECT_FALSE(repair.decision.says.repairing);
    state.operation = "rejoin";
    EXPECT_FALSE(status().repairing);
}

}  // namespace pgcm::failover::lease_renewal_test
