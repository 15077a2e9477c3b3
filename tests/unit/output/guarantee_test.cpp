#include "output/guarantee.hpp"

#include <gtest/gtest.h>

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
              "any 1 of 3 nodes may fail; no acknowledged commit is lost; failover after about 500 ms");
    for (const auto& [nodes, count, tolerated] :
         {std::array{1, 1, 0}, {3, 2, 0}, {4, 2, 1}, {5, 1, 1}, {5, 2, 2}, {5, 3, 1}})
        EXPECT_EQ(guarantee_of(strict_policy(nodes, count), 15).tolerated_failures, tolerated) << nodes << " " << count;

    auto sites = strict_policy(3);
    sites.sync_elsewhere = true;
    sites.nodes[2].site = "b";
    EXPECT_EQ(guarantee_of(sites, 15).tolerated_failures, 0);
}

TEST(Guarantee, of_two_nodes_depends_on_a_witness) {
    auto policy = strict_policy(2);
    EXPECT_FALSE(guarantee_of(policy, 15).failover_after) << "one of two voters is no majority";
    policy.witnesses.push_back(NodeName::make("w").value());
    EXPECT_EQ(guarantee_of(policy, 15).tolerated_failures, 0) << "a witness confirms no commit";
    policy.sync_strict = false;
    EXPECT_EQ(guarantee_of(policy, 15).text,
              "any 1 of 3 voters may fail; commits can be lost if a standby fails too; failover after about 7.0 s");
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

TEST(Guarantee, needs_a_primary_that_waits) {
    View view;
    auto& primary = view.nodes.emplace_back();
    primary.reach = Reach::accepting;
    primary.role = Role::primary;
    for (const auto& [names, lossless] : {std::pair{"", false}, {"*", false}, {R"(ANY 1 ("2", "3"))", true}}) {
        primary.synchronous_standby_names = names;
        EXPECT_EQ(guarantee_of(strict_policy(3), view).lossless, lossless) << names;
    }
    EXPECT_TRUE(guarantee_of(strict_policy(3), view).text.ends_with("500 ms"));
    view.nodes.emplace_back().reach = Reach::silent;
    EXPECT_TRUE(guarantee_of(strict_policy(3), view).text.ends_with("500 ms; unreachable already: 1"));
}

}  // namespace
}  // namespace pgcm::output
