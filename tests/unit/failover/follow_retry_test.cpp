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

TEST_F(FailedFollow, KeepsItsDelayIfNoCommitWaits) {
    policy.sync_strict = false;
    EXPECT_EQ(delay_after(5min), 5min);

    policy.sync_strict = true;
    lose(a(), Reach::silent);
    EXPECT_EQ(delay_after(5min), 5min);
}

}  // namespace pgcm::failover::follow_retry_test
