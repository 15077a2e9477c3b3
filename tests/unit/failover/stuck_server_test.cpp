#include "failover/stuck_server.hpp"

#include "strict_cluster.hpp"

namespace pgcm::failover {
namespace {

// b streams from the primary a.
struct StuckServer : StrictCluster {
    StuckServer() {
        make_primary(a());
        stream(b(), "a");
        list_replica(a(), "b");
        b().server_version = 130000;
        view.host->directory_role = DataDirectoryRole::standby;
        pass(0s);
        update();
    }
    void go_down(Reach reach, const std::string& sqlstate = "") {
        lose(b(), reach);
        b().sqlstate = sqlstate;
        update();
    }
    void stall_stream() {
        a().replicas->front().sent = Lsn{wal_end.value + 1};
        b().wal_receiver->message_age = 3s;
    }
    bool is_stalled() { return is_stream_stalled(b(), a(), view); }
};

TEST_F(StuckServer, BackendsOfADeadPostmasterAreKilledAtOnce) {
    view.host->orphaned = true;
    EXPECT_FALSE(plans(ActionKind::stop));  // a new postmaster accepts connections
    go_down(Reach::refused);
    EXPECT_EQ(decide().actions, (std::vector{Action{ActionKind::stop, called("b"), std::string{orphaned_backends}}}));
    EXPECT_TRUE(says_rule(Rule::postmaster_died));

    view.host->looked_at -= 1ms;
    EXPECT_FALSE(plans(ActionKind::stop));
    pass(0s);
    policy.managed = false;
    EXPECT_FALSE(plans(ActionKind::stop));
}

TEST_F(StuckServer, OneWhoseLoginsFailIsRestartedOnce) {
    for (const auto& [sqlstate, restarts] :
         {std::pair{"58P01", true}, {"XX001", true}, {"53300", false}, {"28P01", false}}) {
        b().sqlstate = sqlstate;
        EXPECT_EQ(plans(ActionKind::stop), restarts) << sqlstate;
    }
    go_down(Reach::rejecting, "58P01");
    EXPECT_TRUE(plans(ActionKind::stop) && says_rule(Rule::logins_fail));
    state.local_started_at = view.at;
    EXPECT_FALSE(plans(ActionKind::stop));
    state.local_started_at.reset();
    view.host->process = Process::stopped;
    EXPECT_FALSE(plans(ActionKind::stop));
}

TEST_F(StuckServer, AStandbyThatAStartDoesNotCureRejoins) {
    a().vote.emplace().holder = called("a");
    a().vote->term = 5;
    c().vote = a().vote;
    go_down(Reach::rejecting, "58P01");
    state.local_started_at = b().asked_at - 1ms;
    EXPECT_EQ(decide().actions, (std::vector{Action{ActionKind::rejoin, called("a"), ""}}));
    EXPECT_TRUE(says_rule(Rule::logins_fail));
    EXPECT_FALSE(says_rule(Rule::local_process_runs)) << "that is a reason to leave the server alone";

    const auto rejoins_after = [&](const auto& change) {
        const auto before = std::tuple{view, state, policy};
        change();
        const bool rejoins = plans(ActionKind::rejoin);
        std::tie(view, state, policy) = before;
        return rejoins;
    };
    EXPECT_FALSE(rejoins_after([&] { state.local_started_at = b().asked_at; }));
    EXPECT_FALSE(rejoins_after([&] { b().sqlstate = "57P03"; }));
    EXPECT_FALSE(rejoins_after([&] { policy.managed = false; }));
    EXPECT_FALSE(rejoins_after([&] { view.host->directory_role = DataDirectoryRole::primary; }));
    EXPECT_FALSE(rejoins_after([&] { view.host.reset(); }));
    EXPECT_FALSE(rejoins_after([&] { lose(a(), Reach::silent); }));
}

TEST_F(StuckServer, APrimaryKeepsItsLeaseMeanwhileAndIsFencedIfTheRestartDoesNotHelp) {
    lose(a(), Reach::silent);
    view.host->directory_role = DataDirectoryRole::primary;
    hold_lease(5);
    go_down(Reach::rejecting, "58P01");
    EXPECT_TRUE(plans(ActionKind::stop));

    const auto serving_since = std::exchange(state.serving_since, std::nullopt);
    state.operation = "stop";
    EXPECT_EQ(decide().wish.kind, LeaseWishKind::keep);
    state.operation.reset();
    state.serving_since = serving_since;
    state.local_started_at = view.at;
    EXPECT_TRUE(plans(ActionKind::fence));
}

TEST_F(StuckServer, AStandbyThatHangsIsRestarted) {
    go_down(Reach::stalled);
    pass(policy.primary_start_timeout - 1ms);
    EXPECT_FALSE(plans(ActionKind::stop));
    pass(1ms);
    EXPECT_TRUE(plans(ActionKind::stop) && says_rule(Rule::standby_hangs));

    b().reach = Reach::rejecting;  // its recovery may take long
    EXPECT_FALSE(plans(ActionKind::stop));
    b().reach = Reach::stalled;
    view.host->directory_role = DataDirectoryRole::primary;
    EXPECT_FALSE(plans(ActionKind::stop));
    view.host->directory_role = DataDirectoryRole::standby;
    view.host->process = Process::stopped;
    EXPECT_FALSE(plans(ActionKind::stop));
}

TEST_F(StuckServer, AShutdownThatHangsAfterItsCheckpointIsEnded) {
    lose(a(), Reach::silent);
    hold_lease(5);
    view.host->directory_role = DataDirectoryRole::primary;
    view.host->cluster_state = "shut down";
    go_down(Reach::rejecting, "57P03");
    b().message = "the database system is shutting down";
    pass(3s - 1ms);
    EXPECT_FALSE(plans(ActionKind::stop));
    pass(1ms);
    EXPECT_TRUE(plans(ActionKind::stop) && says_rule(Rule::local_process_runs));

    const auto stops_after = [&](const auto& change) {
        const auto before = std::tuple{view, state};
        change();
        const bool stops = plans(ActionKind::stop);
        std::tie(view, state) = before;
        return stops;
    };
    EXPECT_FALSE(stops_after([&] { view.host->cluster_state = "shutting down"; }));
    EXPECT_FALSE(stops_after([&] { view.host->process = Process::stopped; }));
    EXPECT_FALSE(stops_after([&] { b().message = "the database system is starting up"; }));
    EXPECT_FALSE(stops_after([&] { b().sqlstate = "53300"; }));
    EXPECT_FALSE(stops_after([&] { state.by_promises = false; }));
}

TEST_F(StuckServer, AStreamThatDeliversNothingIsRestartedAfterASecondProbe) {
    stall_stream();
    a().took = 100ms;
    update();
    EXPECT_EQ(decide().look_again_at, view.at + 300ms);
    pass(299ms);
    EXPECT_FALSE(plans(ActionKind::detach));
    pass(1ms);
    EXPECT_TRUE(plans(ActionKind::detach) && says_rule(Rule::stream_stalled) && !says_rule(Rule::follows));
    b().server_version = 120000;
    EXPECT_FALSE(plans(ActionKind::detach));
}

TEST_F(StuckServer, AStreamWithoutAWalsenderIsStalledOnceThePrimaryHasMoreWal) {
    stall_stream();
    a().replicas->clear();
    a().written = wal_end;
    EXPECT_FALSE(is_stalled());
    a().written = Lsn{wal_end.value + 1};
    EXPECT_TRUE(is_stalled());
}

TEST_F(StuckServer, NotOneThatIsIdleSlowOrHeldUpByItsOwnHost) {
    stall_stream();
    EXPECT_TRUE(is_stalled());
    b().wal_receiver->message_age = 2999ms;
    EXPECT_FALSE(is_stalled());
    stall_stream();
    a().replicas->front().sent = wal_end;
    EXPECT_FALSE(is_stalled());
    stall_stream();
    a().replicas->front().application_name = "c";
    EXPECT_FALSE(is_stalled());
    a().replicas->front().application_name = "b";
    view.host->disk_stalled = true;
    EXPECT_FALSE(is_stalled());
    view.host->disk_stalled = false;
    b().received = Lsn{wal_end.value + (2ULL << 20U)};
    a().replicas->front().sent = Lsn{b().received->value + 1};
    EXPECT_FALSE(is_stalled());
}

}  // namespace
}  // namespace pgcm::failover
