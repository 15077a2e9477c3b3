// How often a standby decides anew during an election.
#include "strict_cluster.hpp"

namespace pgcm::failover::election_interval_test {

struct ElectionInterval : StrictCluster {
    ElectionInterval() { state.no_primary_since = view.at; }

    void grow_to(std::size_t size) {
        while (policy.nodes.size() < size) {
            auto member = policy.nodes.back();
            auto seen = c();
            seen.node = member.name = called("n" + std::to_string(policy.nodes.size()));
            policy.nodes.push_back(std::move(member));
            view.nodes.push_back(std::move(seen));
        }
    }
    nanoseconds interval() const { return decide().look_again_at.value_or(view.at) - view.at; }
};

TEST_F(ElectionInterval, GrowsWithTheCluster) {
    EXPECT_EQ(interval(), 10ms);
    grow_to(9);
    EXPECT_EQ(interval(), 40ms);
}

TEST_F(ElectionInterval, GrowsFasterOnceThePromiseCounts) {
    promise_term_7_to_c();
    detach_for_promise();
    ASSERT_TRUE(status().reached);
    EXPECT_EQ(interval(), 10ms);
    grow_to(9);
    EXPECT_EQ(interval(), 70ms);
}

}  // namespace pgcm::failover::election_interval_test
