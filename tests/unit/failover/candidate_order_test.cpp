// PROTOCOL.md, "Failover by promises": candidates ask one at a time, so that they do not keep outbidding each other.
#include "strict_cluster.hpp"

namespace pgcm::failover::candidate_order_test {

constexpr auto delay_per_rank = 200ms;
constexpr auto candidate_timeout = 2s;

struct TheSecondBestStandby : StrictCluster {
    TheSecondBestStandby() { policy.nodes[2].priority = 200; }
};

TEST_F(TheSecondBestStandby, AsksIfTheBestOneDoesNothing) {
    pass(delay_per_rank - 1ns);
    EXPECT_FALSE(decide().promises);

    pass(1ns);
    EXPECT_EQ(decide().promises, promise(6, "b"));
}

TEST_F(TheSecondBestStandby, DoesNotAskWithLessWal) {
    pass(delay_per_rank);
    c().received = Lsn{wal_end.value + 1};
    EXPECT_FALSE(decide().promises);
}

TEST_F(TheSecondBestStandby, DoesNotAskFromAnOlderTimeline) {
    pass(delay_per_rank);
    c().timeline = later_mark.timeline;
    c().mark = later_mark;
    EXPECT_FALSE(decide().promises);
}

TEST_F(TheSecondBestStandby, DoesNotOutbidTheBestOne) {
    ask(6);
    pass(delay_per_rank);
    says("c", "promises misses_primary promise=6:c wal=5:0/5000");
    EXPECT_FALSE(decide().promises);

    says("c", "promises misses_primary promise=6:a wal=5:0/5000");
    EXPECT_EQ(decide().promises, promise(7, "b")) << "c does not ask for itself";
}

TEST_F(TheSecondBestStandby, DoesNotCompeteWithTheTargetOfASwitchover) {
    pass(delay_per_rank);
    request_switchover_to(c());
    EXPECT_FALSE(decide().promises);
}

TEST_F(TheSecondBestStandby, IgnoresASwitchoverWhoseTargetIsLost) {
    restart_a_as_standby();
    pass(delay_per_rank);
    request_switchover_to(c());
    lose(c(), Reach::silent);
    ASSERT_EQ(election().winner, called("a"));
    EXPECT_EQ(decide().promises, promise(6, "b"));
}

// Five nodes. The standbys rank d, c, b, e.
struct TheThirdBestStandby : TheSecondBestStandby {
    static constexpr auto own_delay = 2 * 400ms;

    TheThirdBestStandby() {
        add_standby("d", 300);
        add_standby("e", 100);
    }

    void add_standby(const std::string& name, int priority) {
        policy.nodes.push_back({called(name), priority, false, {{name, 5432}}});
        view.nodes.emplace_back(c()).node = called(name);
        says(name, "promises misses_primary above=5");
    }
};

TEST_F(TheThirdBestStandby, WaitsLongerPerRankInALargerCluster) {
    pass(own_delay - 1ns);
    EXPECT_FALSE(decide().promises);

    pass(1ns);
    EXPECT_EQ(decide().promises, promise(6, "b"));
}

TEST_F(TheThirdBestStandby, DoesNotOutbidTheSecondBestAfterTheBestHasPromised) {
    ask(6);
    pass(own_delay);
    says("d", "promises misses_primary promise=6:c wal=5:0/5000");
    EXPECT_EQ(decide().promises, promise(7, "b"));

    says("c", "promises misses_primary promise=6:c wal=5:0/5000");
    EXPECT_FALSE(decide().promises);
    EXPECT_FALSE(status().promise);
}

TEST_F(TheThirdBestStandby, DoesNotDeferToItselfOrToAWorseOrLostCandidate) {
    ask(6);
    pass(own_delay);
    for (const std::string name : {"a", "b", "e"}) says(name, "promises promise=6:" + name + " wal=5:0/5000");
    EXPECT_EQ(decide().promises, promise(7, "b"));
}

struct AStandbyThatPromised : StrictCluster {
    AStandbyThatPromised() {
        promise_term_7_to_c();
        detach_for_promise();
    }
};

TEST_F(AStandbyThatPromised, AsksForItselfAfterATimeout) {
    pass(candidate_timeout - 1ns);
    EXPECT_FALSE(decide().promises);

    pass(1ns);
    EXPECT_EQ(decide().promises, promise(8, "b"));
}

TEST_F(AStandbyThatPromised, AsksForItselfWhenTheCandidateStopsAsking) {
    says("c", "promises misses_primary above=7");
    EXPECT_EQ(decide().promises, promise(8, "b"));
}

}  // namespace pgcm::failover::candidate_order_test
