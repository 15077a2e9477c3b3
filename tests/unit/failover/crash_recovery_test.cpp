#include "failover/crash_recovery.hpp"

#include "strict_cluster.hpp"

namespace pgcm::failover::crash_recovery {

// The server of a, the local node, has crashed 100 MB after its last checkpoint.
struct CrashedPrimary : StrictCluster {
    static constexpr std::uint64_t megabyte = 1 << 20;

    CrashedPrimary() {
        policy.on_crash = OnCrash::automatic;
        policy.local = view.local = a().node;
        lose(a(), Reach::refused);
        view.host->redo = Lsn{100 * megabyte};
        b().received = b().replayed = c().received = c().replayed = Lsn{200 * megabyte};
        says("b", "promises");
        says("c", "promises");
    }
    bool restarts() const { return restarts_after_crash(view, state, policy); }
};

TEST_F(CrashedPrimary, IsReplacedOnlyIfItsRecoveryIsLong) {
    EXPECT_FALSE(restarts());
    view.host->redo = Lsn{180 * megabyte};
    EXPECT_TRUE(restarts());
    view.host->redo.reset();
    EXPECT_TRUE(restarts());
}

TEST_F(CrashedPrimary, IsReplacedAfterAFailedStartWhateverIsLeftToReplay) {
    view.host->redo = Lsn{300 * megabyte};
    EXPECT_TRUE(restarts());
    state.not_before["start"] = view.at;
    EXPECT_FALSE(restarts());

    lose(c(), Reach::refused);
    says("a", "promises");
    EXPECT_TRUE(restarts()) << "agents without a server are no standbys";
}

TEST_F(CrashedPrimary, FollowsAnExplicitSetting) {
    policy.on_crash = OnCrash::restart;
    EXPECT_TRUE(restarts());
    policy.on_crash = OnCrash::failover;
    state.by_promises = false;
    EXPECT_FALSE(restarts());
}

TEST_F(CrashedPrimary, IsRestartedWithoutPromises) {
    state.by_promises = false;
    EXPECT_TRUE(restarts());
}

TEST_F(CrashedPrimary, IsRestartedIfAStandbyCannotTakePart) {
    for (const auto* status : {"can_promise", "promises sick=disk_hangs"}) {
        says("c", status);
        EXPECT_TRUE(restarts()) << status;
    }
    says("c", "promises");
    policy.nodes[2].synchronous = false;
    EXPECT_TRUE(restarts());
}

TEST_F(CrashedPrimary, IsRestartedIfAStandbyHasMoreToReplay) {
    c().replayed = view.host->redo;
    EXPECT_FALSE(restarts());
    c().replayed = Lsn{99 * megabyte};
    EXPECT_TRUE(restarts());
}

TEST_F(CrashedPrimary, IsRestartedIfTheSuccessorCouldNotCommit) {
    policy.sync_count = 2;
    EXPECT_TRUE(restarts());
}

TEST_F(CrashedPrimary, IsRestartedIfTooFewNodesCanPromise) {
    policy.nodes.push_back({called("d"), 100, false, {{"d", 5432}}});
    EXPECT_TRUE(restarts());
}

struct CrashedPrimaryAfterItsHandOver : CrashedPrimary {
    CrashedPrimaryAfterItsHandOver() {
        view.host->process = Process::stopped;
        view.host->directory_role = DataDirectoryRole::primary;
        a().last_contact = state.local_down_since = view.at;
        pass(policy.lease_ttl - 1ns);
    }
};

TEST_F(CrashedPrimaryAfterItsHandOver, JoinsAnElectionThatIsStuck) {
    EXPECT_TRUE(says_rule(Rule::hand_over_after_crash));
    pass(1ns);
    EXPECT_TRUE(plans(ActionKind::start_as_standby));

    says("b", "promises promotes=7");
    EXPECT_TRUE(says_rule(Rule::hand_over_after_crash)) << "its WAL would outbid a promotion that has begun";
}

TEST_F(CrashedPrimaryAfterItsHandOver, StillGivesUpALeaseThatItHolds) {
    pass(1ns);
    hold_lease(5);
    EXPECT_EQ(decide().wish.kind, LeaseWishKind::hand_over);
}

TEST_F(CrashedPrimaryAfterItsHandOver, ReturnsFromAFailedSwitchoverOnlyIfItStarts) {
    state.tried.emplace().why = "the target was lost";
    state.tried->ended_at = view.at;
    EXPECT_FALSE(says_rule(Rule::hand_over_after_crash));

    state.not_before["start"] = view.at;
    EXPECT_TRUE(says_rule(Rule::hand_over_after_crash));
}

}  // namespace pgcm::failover::crash_recovery
