// Without sync.strict, a new primary waits only for standbys that are there.
#include "small_cluster.hpp"

namespace pgcm::failover::lost_standbys_test {

struct NewPrimary : testing::Test, SmallCluster {
    NewPrimary() {
        policy.sync_mode = SyncMode::automatic;
        b().synchronous_standby_names = "*";
        after(1s);
        stop(a());
        after(1s);
        promote(b());
    }
    bool gives_up() { return after(1ms).does(ActionKind::set_sync_names); }
};

TEST_F(NewPrimary, WaitsForAStandbyThatWillFollow) {
    EXPECT_FALSE(gives_up());
    stop(c());
    EXPECT_FALSE(gives_up());
}

TEST_F(NewPrimary, DoesNotWaitWithoutOne) {
    stop(c());
    EXPECT_TRUE(gives_up());
}

TEST_F(NewPrimary, DoesNotWaitForOneInMaintenance) {
    policy.nodes[2].maintenance = "disk";
    EXPECT_TRUE(gives_up());
}

TEST_F(NewPrimary, DoesNotWaitForAnAsynchronousOne) {
    policy.nodes[2].synchronous = false;
    EXPECT_TRUE(gives_up());
}

TEST_F(NewPrimary, IsNoneThatWasThePrimaryBefore) {
    stop(c());
    state.last_primary = called("b");
    EXPECT_FALSE(gives_up());
}

TEST_F(NewPrimary, IsNoneThatANewAgentFinds) {
    stop(c());
    state = {};
    EXPECT_FALSE(gives_up());
}

TEST_F(NewPrimary, KeepsWaitingWithStrict) {
    stop(c());
    policy.sync_strict = true;
    EXPECT_EQ(after(1ms).state.unsynced_since, view.at);
}

TEST_F(NewPrimary, KeepsTheTimeAtWhichItBeganToWaitBesideASecondPrimary) {
    a().reach = Reach::accepting;
    a().role = Role::primary;
    const auto began = after(1ms).view.at;
    stop(c());
    EXPECT_EQ(after(1ms).state.unsynced_since, began);
}

TEST_F(NewPrimary, AStandbyWaitsForNobody) {
    b().role = Role::standby;
    stop(c());
    EXPECT_FALSE(after(1ms).state.unsynced_since);
}

}  // namespace pgcm::failover::lost_standbys_test
