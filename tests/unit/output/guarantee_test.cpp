#include "output/guarantee.hpp"

#include <gtest/gtest.h>

#include "../failover/watched_cluster.hpp"
#include "output/metrics.hpp"

namespace pgcm::output {
namespace {

Policy strict_policy(int nodes, int count = 1) {
    Policy policy;
    for (int i = 1; i <= nodes; ++i) policy.nodes.emplace_back().name = NodeName::make(std::to_string(i)).value();
    policy.quorum = Quorum::majority;
    policy.failover_after = policy.lease_ttl;
    policy.sync_mode = SyncMode::quorum;
    policy.sync_strict = true;
    policy.sync_count = count;
    return policy;
}

TEST(Guarantee, counts_the_failures_that_strict_mode_tolerates) {
    EXPECT_EQ(guarantee_of(strict_policy(3), 15).text,
              "any 1 of 3 nodes may fail; no acknowledged commit is lost; failover after about 850 ms");
    for (const auto& [nodes, count, tolerated] :
         {std::array{1, 1, 0}, {3, 2, 0}, {4, 2, 1}, {5, 1, 1}, {5, 2, 2}, {5, 3, 1}})
        EXPECT_EQ(guarantee_of(strict_policy(nodes, count), 15).tolerated_failures, tolerated) << nodes << " " << count;

    auto sites = strict_policy(3);
    sites.sync_elsewhere = true;
    sites.nodes[2].site = "b";
    EXPECT_EQ(guarantee_of(sites, 15).tolerated_failures, 0);
}

TEST(Guarantee, names_sites_and_a_longer_wait_with_its_cause_and_end) {
    failover::WatchedCluster cluster;
    cluster.reports(cluster.a(), "promises stalls=2:4000 stalls_end=300");
    for (auto& node : cluster.policy.nodes) node.site = node.name == cluster.c().node ? "west" : "east";
    const auto guarantee = guarantee_of(cluster.policy, cluster.view);
    EXPECT_EQ(guarantee.text,
              "any 1 of 3 nodes may fail; writes can stop if site east fails; site west may fail; no acknowledged "
              "commit is lost; failover after about 6.8 s, of which 6.0 s because the primary has stalled repeatedly "
              "(until 00:05:00 UTC)");
    EXPECT_EQ(guarantee.failover_after, 6500ms);

    Figures figures;
    figures.fresh = true;
    const auto text =
        metrics(cluster.view, {}, Verdict::healthy, figures, guarantee) + with_guarantee("{}", guarantee, Layout::line);
    for (const auto* part :
         {"cause=\"stalls\"} 6\n", "cause=\"stalls\"} 300\n", "site=\"east\"} 0\n", "} 6.85\n",
          R"({"cause":"stalls","added_ms":6000,"until":"1970-01-01T00:05:00)", R"({"site":"west","primary":"a")"})
        EXPECT_NE(text.find(part), std::string::npos) << part;
}

TEST(Guarantee, of_two_nodes_depends_on_a_witness) {
    auto policy = strict_policy(2);
    EXPECT_FALSE(guarantee_of(policy, 15).failover_after) << "one of two voters is no majority";
    policy.witnesses.push_back(NodeName::make("w").value());
    EXPECT_EQ(guarantee_of(policy, 15).tolerated_failures, 0) << "a witness confirms no commit";
    policy.sync_strict = false;
    EXPECT_EQ(guarantee_of(policy, 15).text,
              "any 1 of 3 voters may fail; commits can be lost if a standby fails too; failover after about 9.3 s");
    policy.witnesses.clear();
    policy.quorum = Quorum::any;
    EXPECT_TRUE(guarantee_of(policy, 15).text.ends_with("a network partition can leave two primaries"));
}

TEST(Guarantee, is_weaker_for_postgresql_12_manual_mode_and_unmanaged_names) {
    auto policy = strict_policy(3);
    EXPECT_EQ(guarantee_of(policy, 12).failover_after, 7s);
    policy.mode = FailoverMode::manual;
    EXPECT_FALSE(guarantee_of(policy, 15).failover_after);
    policy.sync_mode = SyncMode::off;
    EXPECT_FALSE(guarantee_of(policy, 15).lossless);
}

struct PresentGuarantee : testing::Test, failover::WatchedCluster {
    Guarantee now() const { return guarantee_of(policy, view); }
};

TEST_F(PresentGuarantee, needs_a_primary_that_waits) {
    for (const auto& [names, lossless] : {std::pair{"", false}, {"*", false}, {"ANY 1 (b, c)", true}}) {
        a().synchronous_standby_names = names;
        EXPECT_EQ(now().lossless, lossless) << names;
    }
    c().weak_durability = {{"fsync", "off", ""}};
    EXPECT_EQ(now().text,
              "any 1 of 3 nodes may fail; commits can be lost, because fsync is off on c; failover after about 850 ms");
    EXPECT_FALSE(now().lossless);
}

TEST_F(PresentGuarantee, needs_all_agents_to_be_strict) {
    a().rules[agent_session(c().node)] = failover::rules_of(failover::cluster_of(0b111));
    EXPECT_FALSE(now().lossless);
}

TEST_F(PresentGuarantee, shrinks_with_each_loss) {
    lose(c());
    EXPECT_EQ(now().text,
              "writes can stop if a or b fails; no acknowledged commit is lost; no failover to rely on; "
              "unreachable already: 1");
    EXPECT_EQ(now().tolerated_failures, 0);
    EXPECT_FALSE(now().failover_after);
    lose(a());
    EXPECT_EQ(now().text, "none while there is no primary");
}

}  // namespace
}  // namespace pgcm::output
