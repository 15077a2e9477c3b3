// A cascading standby follows, and is never prepared to be the primary (PROTOCOL.md, "The parties").
#include "hosted_cluster.hpp"

namespace pgcm::failover::non_promotable_standby_test {
namespace {

// The local node d is configured to stream from `upstream`, and does not stream yet.
struct Cascade : HostedCluster {
    explicit Cascade(std::string_view upstream = "b") {
        policy.local = view.local = called("d");
        policy.copies = {{called("d"), 100, true, {}, false, {}, false, called(upstream)}};
        view.copies.emplace_back(c()).node = called("d");
    }
    Observation& d() { return view.copies[0]; }
};

TEST(NonPromotable, rejoins_if_its_wal_differs_from_that_of_the_primary) {
    Cascade cluster;
    cluster.state.parted_from = called("a");
    EXPECT_TRUE(cluster.scan().does(ActionKind::rejoin));
}

TEST(NonPromotable, catches_up_from_the_primary_only_if_it_streams_from_there) {
    Cascade cluster;
    cluster.a().written = Lsn{0x9000000};
    EXPECT_EQ(cluster.scan().decision.actions.at(0), (Action{ActionKind::follow, called("b"), {}}));
    Cascade::stream(cluster.d(), cluster.a());
    EXPECT_TRUE(cluster.scan().decision.actions.empty());
}

TEST(NonPromotable, follows_at_once_if_its_upstream_is_the_primary) {
    EXPECT_TRUE(Cascade("a").scan().does(ActionKind::follow));
}

TEST(NonPromotable, gives_its_upstream_time_for_a_restart) {
    Cascade cluster;
    Cascade::stop(cluster.b());
    EXPECT_TRUE(cluster.scan().decision.actions.empty());
    cluster.scan(cluster.decision.look_again_at.value() - start);
    EXPECT_EQ(cluster.decision.actions.at(0), (Action{ActionKind::follow, called("a"), {}}));
}

TEST(NonPromotable, rejoins_after_the_conflict_timeout_if_it_was_promoted) {
    Cascade cluster;
    Cascade::promote(cluster.d());
    cluster.scan();
    EXPECT_FALSE(cluster.scan(cluster.policy.conflict_after - 1ns).does(ActionKind::rejoin));
    EXPECT_TRUE(cluster.scan(1ns).does(ActionKind::rejoin));
}

TEST(NonPromotable, is_started_after_a_crash_without_a_rebuild) {
    Cascade cluster;
    Cascade::stop(cluster.d());
    cluster.view.host->process = Process::stopped;
    EXPECT_EQ(cluster.scan().decision.actions.at(0).kind, ActionKind::start);
}

TEST(NonPromotable, gets_no_settings_that_only_a_future_primary_needs) {
    Cascade cluster("a");
    Cascade::stream(cluster.d(), cluster.a());
    cluster.a().failover_slots = {{"subscription"}};
    cluster.d().syncs_slots = false;
    cluster.d().wal_retrieve_retry_interval = "5s";
    EXPECT_TRUE(cluster.scan().decision.actions.empty());
    cluster.a().pause.emplace();
    EXPECT_TRUE(cluster.scan().decision.actions.empty());
}

}  // namespace
}  // namespace pgcm::failover::non_promotable_standby_test
