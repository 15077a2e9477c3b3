// How long a standby waits before it tries again to follow the primary.
#include "strict_cluster.hpp"

namespace pgcm::failover::follow_retry_test {

struct FailedFollow : StrictCluster {
    FailedFollow() { make_primary(a()); }

    milliseconds delay_after(milliseconds planned) {
        state.not_before["follow"] = view.at + planned;
        return to_ms(update().not_before.at("follow") - view.at);
    }
    void let_c_stream() {
        stream(c(), "a");
        list_replica(a(), "c");
        a().replicas->back().state = "streaming";
    }
};

TEST_F(FailedFollow, IsRepeatedSoonWhileCommitsLackAStandby) {
    EXPECT_EQ(delay_after(5min), 4s);
    EXPECT_EQ(delay_after(1s), 1s);

    let_c_stream();
    EXPECT_EQ(delay_after(5min), 5min);
    policy.nodes[2].synchronous = false;
    EXPECT_EQ(delay_after(5min), 4s);
}

TEST_F(FailedFollow, HastensNoOtherAction) {
    state.not_before["promote"] = view.at + 5min;
    EXPECT_EQ(update().not_before.at("promote"), view.at + 5min);
}

TEST_F(FailedFollow, KeepsItsDelayIfNoCommitWaits) {
    policy.sync_strict = false;
    EXPECT_EQ(delay_after(5min), 5min);

    policy.sync_strict = true;
    lose(a(), Reach::silent);
    EXPECT_EQ(delay_after(5min), 5min);
}

TEST_F(FailedFollow, ARequestedRebuildDoesNotWaitForLong) {
    const auto delay = [&] {
        state.not_before["rejoin"] = view.at + 5min;
        return update().not_before.at("rejoin") - view.at;
    };
    EXPECT_EQ(delay(), 5min);
    a().rebuild.emplace().node = called("c");
    EXPECT_EQ(delay(), 5min);
    a().rebuild->node = called("b");
    EXPECT_EQ(delay(), 4s);
    view.taken_at += 1h;
    EXPECT_EQ(delay(), 5min);
}

}  // namespace pgcm::failover::follow_retry_test
