// When the standby b may try to replace its lost primary (PROTOCOL.md, "Becoming primary").
#include "hosted_cluster.hpp"

namespace pgcm::failover::standby_candidacy_test {
namespace {

struct Outage : HostedCluster {
    explicit Outage(Quorum quorum = Quorum::any) : HostedCluster(quorum) {
        scan();
        stop(a());
        scan();
    }
    SmallCluster& elect_without_state_file() {
        state.memory_lost = true;
        return scan(policy.failover_after);
    }
};

TEST(CandidateWithoutState, is_promoted_only_if_at_most_one_node_is_missing) {
    Outage cluster;
    EXPECT_TRUE(cluster.elect_without_state_file().does(ActionKind::promote));
    cluster.policy.nodes.push_back({called("d"), 100, false, {}});
    cluster.view.nodes.emplace_back(cluster.a()).node = called("d");
    EXPECT_FALSE(cluster.elect_without_state_file().does(ActionKind::promote));
    EXPECT_TRUE(cluster.gives(Rule::memory_lost));
}

TEST(CandidateWithoutState, does_not_count_a_standby_with_an_unknown_position) {
    Outage cluster;
    cluster.c().received = cluster.c().replayed = std::nullopt;
    EXPECT_FALSE(cluster.elect_without_state_file().does(ActionKind::promote));
}

TEST(CandidateWithoutState, relies_on_the_commit_quorum_in_a_strict_cluster) {
    Outage cluster;
    cluster.be_strict();
    cluster.policy.sync_count = 2;
    cluster.state.last_sync_names = R"(ANY 2 ("b", "c"))";
    cluster.b().synchronous_standby_names = R"(ANY 2 ("a", "c"))";
    Outage::stop(cluster.c());
    EXPECT_TRUE(cluster.elect_without_state_file().does(ActionKind::promote));
}

TEST(CandidateLocks, are_not_taken_early_in_manual_mode_or_without_a_state_file) {
    EXPECT_EQ(Outage(Quorum::majority).decision.wish.kind, LeaseWishKind::seek);

    Outage manual(Quorum::majority);
    manual.policy.mode = FailoverMode::manual;
    EXPECT_EQ(manual.scan().decision.wish.kind, LeaseWishKind::none);

    Outage without_state(Quorum::majority);
    without_state.state.memory_lost = true;
    EXPECT_EQ(without_state.scan().decision.wish.kind, LeaseWishKind::none);
}

TEST(CandidateLocks, are_urgent_for_a_switchover_target_only_if_it_may_take_over) {
    Outage cluster(Quorum::majority);
    cluster.b().switchover = Outage::request(cluster.a(), cluster.b());
    cluster.b().sessions->push_back(handover_session("id"));
    EXPECT_TRUE(cluster.scan().decision.wish.soon);
    cluster.policy.nodes[1].nofailover = true;
    EXPECT_EQ(cluster.scan().decision.wish, LeaseWish{});
}

}  // namespace
}  // namespace pgcm::failover::standby_candidacy_test
