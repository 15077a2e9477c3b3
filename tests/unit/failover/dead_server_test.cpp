// Whether a stopped server is started, rebuilt or replaced (PROTOCOL.md, "A server that died").
#include "hosted_cluster.hpp"

namespace pgcm::failover::dead_server_test {
namespace {

// The primary b has died, at `start`. With Quorum::majority its agent has the lease.
struct Crash : HostedCluster {
    explicit Crash(Quorum quorum = Quorum::any, OnCrash on_crash = OnCrash::restart) : HostedCluster(quorum) {
        policy.on_crash = on_crash;
        if (view.lease) view.lease->valid_until = start;
        be_primary();
        scan();
        stop(b());
        view.host->process = Process::stopped;
        view.host->timeline = Timeline{1};
        scan();
    }
    void lose_lease() { view.lease.emplace(); }
    LeaseWishKind lease_request_after(nanoseconds time) { return scan(time).decision.wish.kind; }
};

TEST(CrashRestart, is_immediate_if_all_other_nodes_are_standbys) {
    EXPECT_TRUE(Crash().does(ActionKind::start));
}

TEST(CrashRestart, waits_for_an_earlier_node_that_may_start_as_a_primary_too) {
    Crash cluster;
    Crash::stop(cluster.a());
    EXPECT_FALSE(cluster.scan(3s - 1ns).does(ActionKind::start));
    EXPECT_TRUE(cluster.scan(1ns).does(ActionKind::start));
}

TEST(CrashRestart, needs_proof_that_the_server_is_stopped) {
    Crash answers;
    answers.b().reach = Reach::rejecting;
    EXPECT_TRUE(answers.scan().gives(Rule::local_process_runs));
    EXPECT_TRUE(answers.decision.actions.empty());
    Crash unknown;
    unknown.view.host->process = Process::unknown;
    EXPECT_TRUE(unknown.scan().decision.actions.empty());
}

TEST(CrashRestart, is_repeated_without_a_new_host_check_only_after_the_start_timeout) {
    Crash cluster;
    cluster.view.host->directory_role = DataDirectoryRole::standby;
    cluster.state.local_started_at = start;
    EXPECT_FALSE(cluster.after(cluster.policy.primary_start_timeout - 1ns).does(ActionKind::start));
    EXPECT_TRUE(cluster.after(1ns).does(ActionKind::start));
}

TEST(CrashRestart, takes_a_rejecting_node_for_a_successor_once_one_could_be_elected) {
    Crash cluster;
    Crash::stop(cluster.a(), Reach::rejecting);
    Crash::stop(cluster.c());
    EXPECT_TRUE(cluster.scan(cluster.policy.failover_after - 1ns).does(ActionKind::start));
    EXPECT_FALSE(cluster.scan(1ns).does(ActionKind::start));
    EXPECT_TRUE(cluster.gives(Rule::another_primary_lives));
}

TEST(CrashRestart, is_not_risked_by_an_agent_that_never_saw_the_server_run) {
    Crash cluster;
    cluster.b().last_contact.reset();
    EXPECT_FALSE(cluster.scan().does(ActionKind::start));
}

TEST(CrashRestart, is_as_a_standby_if_a_newer_timeline_gets_no_primary) {
    Crash cluster;
    cluster.c().timeline = Timeline{2};
    EXPECT_TRUE(cluster.scan(15s - 1ns).decision.actions.empty());
    EXPECT_TRUE(cluster.scan(1ns).does(ActionKind::start_as_standby));
}

TEST(CrashRestart, is_as_a_standby_beside_another_primary_if_nobody_has_the_lease) {
    Crash cluster(Quorum::majority);
    Crash::promote(cluster.a());
    EXPECT_TRUE(cluster.scan().decision.actions.empty());
    cluster.lose_lease();
    EXPECT_TRUE(cluster.scan().does(ActionKind::start_as_standby));
}

TEST(CrashRestart, of_an_unhealthy_node_waits_only_while_there_is_a_lease_to_hand_over) {
    Crash cluster(Quorum::majority);
    cluster.state.gave_way = cluster.view.taken_at;
    Crash::stop(cluster.a(), Reach::silent);
    EXPECT_TRUE(cluster.scan().decision.actions.empty());
    cluster.lose_lease();
    EXPECT_TRUE(cluster.scan().does(ActionKind::start_as_standby));
}

TEST(CrashRestart, does_not_delay_the_fence_that_ends_a_smart_shutdown) {
    Crash cluster;
    cluster.view.host->process = Process::running;
    cluster.b().reach = Reach::rejecting;
    cluster.b().sqlstate = waits_for_clients;
    cluster.state.not_before["fence"] = start + 1h;
    EXPECT_TRUE(cluster.scan(cluster.policy.failover_after).does(ActionKind::fence));
}

TEST(CrashRejoin, accepts_a_primary_on_the_same_timeline) {
    Crash cluster;
    cluster.a().role = Role::primary;
    EXPECT_TRUE(cluster.scan().does(ActionKind::rejoin));
}

TEST(CrashRejoin, discards_a_newer_timeline_only_for_a_primary_elected_with_all_commits) {
    Crash cluster(Quorum::majority);
    cluster.lose_lease();
    cluster.be_strict();
    cluster.view.host->timeline = Timeline{3};
    Crash::promote(cluster.a());
    cluster.a().mark = PromotionMark{"a", Timeline{2}, 6};
    cluster.vote_for_a(6);
    EXPECT_TRUE(cluster.scan().does(ActionKind::rejoin));
    cluster.vote_for_a(8);
    EXPECT_FALSE(cluster.scan().does(ActionKind::rejoin)) << "another node may have been primary with term 7";
}

TEST(CrashRejoin, replaces_an_unreadable_directory_only_if_a_rewind_left_it) {
    Crash cluster;
    Crash::promote(cluster.a());
    cluster.view.host->directory_role = DataDirectoryRole::unknown;
    EXPECT_TRUE(cluster.scan().decision.actions.empty());
    cluster.view.host->rewinding = true;
    EXPECT_TRUE(cluster.scan().does(ActionKind::rejoin));
}

TEST(CrashHandOver, waits_for_new_probes_only_while_the_lease_is_held) {
    Crash cluster(Quorum::majority, OnCrash::failover);
    EXPECT_EQ(cluster.lease_request_after(0s), LeaseWishKind::keep);
    cluster.lose_lease();
    EXPECT_EQ(cluster.lease_request_after(0s), LeaseWishKind::hand_over);
}

TEST(CrashHandOver, needs_a_host_check_that_is_not_older_than_the_crash) {
    Crash cluster(Quorum::majority);
    cluster.view.host->directory_role = DataDirectoryRole::empty;
    cluster.view.host->looked_at = start - 1ns;
    EXPECT_EQ(cluster.after(1ms).decision.wish.kind, LeaseWishKind::keep);
    cluster.view.host->looked_at = start;
    EXPECT_EQ(cluster.after(1ms).decision.wish.kind, LeaseWishKind::hand_over);
}

TEST(CrashHandOver, is_immediate_with_a_stalled_disk_where_a_lease_is_used) {
    for (const auto quorum : {Quorum::majority, Quorum::any}) {
        Crash cluster(quorum);
        cluster.view.host->disk_stalled = true;
        EXPECT_EQ(cluster.lease_request_after(1ms) == LeaseWishKind::hand_over, quorum == Quorum::majority);
    }
}

TEST(CrashHandOver, gives_an_unmanaged_server_the_start_timeout) {
    Crash cluster(Quorum::majority);
    cluster.policy.managed = false;
    EXPECT_EQ(cluster.lease_request_after(cluster.policy.primary_start_timeout - 1ns), LeaseWishKind::keep);
    EXPECT_EQ(cluster.lease_request_after(1ns), LeaseWishKind::hand_over);
}

TEST(CrashHandOver, does_not_take_an_earlier_primary_that_starts_up_for_the_current_one) {
    Crash cluster(Quorum::majority, OnCrash::failover);
    for (const auto* name : {"w1", "w2"}) {
        cluster.policy.witnesses.push_back(called(name));
        cluster.view.witnesses.emplace_back(cluster.c()).node = called(name);
    }
    cluster.state.last_primary = called("a");
    Crash::stop(cluster.a(), Reach::rejecting);
    EXPECT_EQ(cluster.scan(1ms).decision.wish.to, called("c"));
}

TEST(CrashHandOver, counts_the_wait_for_a_replaying_standby_from_the_crash) {
    Crash cluster(Quorum::majority, OnCrash::failover);
    cluster.state.no_primary_since = start + cluster.policy.probe_timeout;
    cluster.a().replays_own_wal = true;
    EXPECT_FALSE(cluster.scan(cluster.policy.primary_start_timeout - 1ns).decision.wish.to);
    EXPECT_EQ(cluster.scan(1ns).decision.wish.to, called("c"));
}

TEST(StoppedForSwitchover, does_not_apply_to_a_later_crash) {
    Crash cluster;
    cluster.state.tried = TriedSwitchover{"id", "", start - 1ns};
    EXPECT_TRUE(cluster.scan().does(ActionKind::start));
    cluster.state.tried->ended_at = start;
    EXPECT_FALSE(cluster.scan().does(ActionKind::start));
}

TEST(StoppedForSwitchover, soon_returns_as_a_voter) {
    Crash cluster(Quorum::majority);
    cluster.lose_lease();
    cluster.state.tried = TriedSwitchover{"id", "", start};
    EXPECT_TRUE(cluster.scan(3s - 1ns).decision.actions.empty());
    EXPECT_TRUE(cluster.scan(1ns).does(ActionKind::start_as_standby));
}

TEST(StoppedForSwitchover, returns_as_the_primary_with_its_lease_only_after_a_failure) {
    Crash cluster(Quorum::majority, OnCrash::failover);
    cluster.state.tried = TriedSwitchover{"id", "the target lags", start};
    EXPECT_TRUE(cluster.scan(cluster.policy.failover_after).does(ActionKind::start));
    cluster.state.tried->why.clear();
    EXPECT_EQ(cluster.lease_request_after(0s), LeaseWishKind::hand_over);
}

TEST(StoppedForSwitchover, returns_without_a_lease_only_well_before_the_others_elect) {
    Crash cluster(Quorum::any, OnCrash::failover);
    cluster.state.tried = TriedSwitchover{"id", "the target lags", start};
    EXPECT_TRUE(cluster.scan(7s - 1ns).does(ActionKind::start));
    EXPECT_FALSE(cluster.scan(1ns).does(ActionKind::start));
}

}  // namespace
}  // namespace pgcm::failover::dead_server_test
