// How an agent recognizes the servers of its cluster, and the agents that use the same rules.
#include "small_cluster.hpp"

namespace pgcm::failover::cluster_identity_test {

struct SameCluster : testing::Test, SmallCluster {};

TEST_F(SameCluster, TheNearestKnownSystemIdentifierApplies) {
    c().system_identifier = 3;
    EXPECT_EQ(cluster_system(view), 3U);
    b().system_identifier = 2;
    EXPECT_EQ(cluster_system(view), 2U);
    view.host->system_identifier = 1;
    EXPECT_EQ(cluster_system(view), 1U);
}

TEST_F(SameCluster, ThePauseOfAForeignServerOnTheLocalPortIsIgnored) {
    stop(a());
    b().pause.emplace();
    view.host->system_identifier = b().system_identifier = 1;
    EXPECT_TRUE(pause_of(view));
    b().system_identifier = 2;
    EXPECT_FALSE(pause_of(view));
}

TEST_F(SameCluster, TheRulesIgnoreNodeOrderAndUnusedSyncSettings) {
    const auto before = rules_of(policy);
    std::swap(policy.nodes.front(), policy.nodes.back());
    policy.sync_count = 2;
    EXPECT_EQ(rules_of(policy), before);
}

TEST_F(SameCluster, APublishedTtlMustBePositive) {
    EXPECT_EQ(ttl_in("failover.quorum=majority lease.ttl=1ms"), 1ms);
    EXPECT_FALSE(ttl_in("failover.quorum=majority lease.ttl=0ms"));
}

}  // namespace pgcm::failover::cluster_identity_test
