// PROTOCOL.md, "Sites": the primary's agent loads a new membership first.
#include "failover/membership/reload_order.hpp"

#include "two_sites.hpp"

namespace pgcm::failover::reload_order_test {

// The standby b has just seen it. The agent of the primary a has its votes, and the previous membership.
struct ANewMembership : TwoSites {
    ANewMembership() { report_of_primary(policy.members); }

    void report_of_primary(Edition members) {
        auto loaded = policy;
        loaded.members = members;
        publish(a(), "a", rules_of(loaded));
    }
    bool waits() const { return awaits_primary_reload(newest, known_since, view, policy); }

    Edition newest{3, 2};
    BootTime known_since = view.at;
};

TEST_F(ANewMembership, WaitsUntilThePrimaryHasLoadedItAndHasItsVotesAgain) {
    EXPECT_TRUE(waits());

    report_of_primary(newest);
    for (auto& node : view.nodes) node.vote = Vote{};
    EXPECT_TRUE(waits());

    vote_for_a(3);
    EXPECT_FALSE(waits());
}

TEST_F(ANewMembership, WaitsOnPassiveNodesButNotOnThePrimary) {
    be("d");
    EXPECT_TRUE(waits());
    be("a");
    EXPECT_FALSE(waits());
}

TEST_F(ANewMembership, WaitsNoLongerThanTheLeaseLasts) {
    view.at += policy.lease_ttl - policy.fence_margin - 1ms;
    EXPECT_TRUE(waits());
    view.at += 1ms;
    EXPECT_FALSE(waits());
}

TEST_F(ANewMembership, DelaysNoElection) {
    lose_primary();
    EXPECT_FALSE(waits());
}

TEST_F(ANewMembership, DoesNotWaitBesideTwoPrimaries) {
    c().role = Role::primary;
    EXPECT_FALSE(waits());
}

TEST_F(ANewMembership, OfATakeoverIsLoadedAtOnce) {
    newest = {recovery_term_step, 1};
    EXPECT_FALSE(waits());
}

TEST_F(ANewMembership, DoesNotWaitWithoutALease) {
    policy.quorum = Quorum::any;
    EXPECT_FALSE(waits());
}

TEST_F(ANewMembership, DoesNotWaitInOneSite) {
    policy.site_members.clear();
    EXPECT_FALSE(waits());
}

}  // namespace pgcm::failover::reload_order_test
