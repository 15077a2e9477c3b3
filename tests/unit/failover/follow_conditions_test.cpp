// When the standby b is repointed, and when it is left alone (PROTOCOL.md, "Following").
#include "hosted_cluster.hpp"

namespace pgcm::failover::follow_conditions_test {
namespace {

// The primary a has the lease of a strict cluster. b does not stream yet.
struct Strict : HostedCluster {
    Strict() : HostedCluster(Quorum::majority) {
        be_strict();
        vote_for_a(6);
        a().mark = b().mark = PromotionMark{"a", Timeline{1}, 6};
        b().synchronous_standby_names = R"(ANY 1 ("a", "c"))";
    }
    bool repoints_after(nanoseconds time) { return scan(time).does(ActionKind::follow); }
};

TEST(RepointStandby, needs_the_marker_of_a_new_timeline_only_with_promises) {
    Strict cluster;
    Strict::promote(cluster.a());
    EXPECT_TRUE(cluster.repoints_after(0s));
    cluster.state.by_promises = true;
    EXPECT_FALSE(cluster.repoints_after(0s));
    EXPECT_TRUE(cluster.gives(Rule::mark_awaited));
    EXPECT_EQ(cluster.decision.look_again_at, start + 10ms) << "the first commit waits for this standby";
}

TEST(RepointStandby, is_retried_sooner_for_the_candidate_that_has_its_promise) {
    for (const auto& [candidate, timeout] : {std::pair{"a", 2s}, {"c", 15s}}) {
        Strict cluster;
        cluster.state.by_promises = true;
        cluster.state.promise = Promise{6, called(candidate)};
        cluster.b().upstream = Address{"a", 5432};
        cluster.scan();
        EXPECT_FALSE(cluster.repoints_after(timeout - 1ns));
        EXPECT_TRUE(cluster.repoints_after(1ns));
    }
}

TEST(RepointStandby, leaves_a_working_stream_alone) {
    Strict cluster;
    Strict::stream(cluster.b(), cluster.a());
    cluster.state.parted_from = called("a");
    cluster.state.last_timeline = Timeline{2};
    EXPECT_TRUE(cluster.scan().gives(Rule::follows));
    cluster.state.by_promises = true;
    cluster.a().mark.reset();
    EXPECT_TRUE(cluster.scan().gives(Rule::follows));
    EXPECT_TRUE(cluster.decision.actions.empty());
}

TEST(RepointStandby, reports_no_position_for_a_diverged_standby_that_still_replays) {
    HostedCluster cluster;
    cluster.state.parted_from = called("a");
    cluster.b().replays_own_wal = true;
    const auto reason = cluster.scan().decision.reasons.at(0);
    EXPECT_EQ(reason.rule, Rule::diverged);
    EXPECT_EQ(std::ranges::count(reason.facts, "lsn", &Fact::key), 0);
}

TEST(RepointStandby, changes_nothing_on_a_server_of_another_cluster_during_a_pause) {
    HostedCluster cluster;
    cluster.a().pause.emplace();
    cluster.b().wal_retrieve_retry_interval = "5s";
    cluster.state.system_identifier = 1;
    EXPECT_TRUE(cluster.scan().does(ActionKind::set_retry_interval));
    cluster.b().system_identifier = 2;
    EXPECT_TRUE(cluster.scan().decision.actions.empty());
}

// Another node was promoted after a, and is gone.
struct Outlived : Strict {
    Outlived() { state.last_timeline = Timeline{2}; }
};

TEST(OutlivedSuccessor, delays_following_for_one_ttl) {
    Outlived cluster;
    cluster.scan();
    EXPECT_FALSE(cluster.repoints_after(cluster.policy.lease_ttl - 1ns));
    EXPECT_TRUE(cluster.repoints_after(1ns));
}

TEST(OutlivedSuccessor, matters_only_where_the_lease_alone_protects_commits) {
    Outlived without_lease;
    without_lease.policy.quorum = Quorum::any;
    EXPECT_TRUE(without_lease.repoints_after(0s));

    Outlived not_strict;
    not_strict.policy.sync_strict = false;
    EXPECT_TRUE(not_strict.repoints_after(0s));

    Outlived with_promises;
    with_promises.reports("a", read_word("promises", {}));
    EXPECT_TRUE(with_promises.repoints_after(0s));
}

// b streams under a name that commits do not wait for.
struct Misnamed : Strict {
    Misnamed() {
        b().server_version = 130000;
        b().upstream = Address{"a", 5432};
        b().wal_receiver.emplace().status = "streaming";
        a().replicas = {Replica{"walreceiver", {}, "streaming", {}, {}, {}, {}}};
    }
};

TEST(MisnamedStandby, waits_until_its_vote_can_be_spared_only_if_it_needs_a_restart) {
    Misnamed cluster;
    EXPECT_TRUE(cluster.repoints_after(0s));
    cluster.b().server_version = 120020;
    EXPECT_FALSE(cluster.repoints_after(0s));
    EXPECT_TRUE(cluster.gives(Rule::vote_needed));
}

TEST(MisnamedStandby, is_restarted_once_its_vote_can_be_spared) {
    Misnamed cluster;
    cluster.b().server_version = 120020;
    cluster.scan();
    EXPECT_TRUE(cluster.repoints_after(1h));
}

TEST(MisnamedStandby, is_not_inferred_from_a_backup_or_another_node) {
    Misnamed cluster;
    cluster.a().replicas->front().state = "backup";
    Misnamed::stream(cluster.c(), cluster.a());
    EXPECT_FALSE(cluster.repoints_after(0s));
}

TEST(MisnamedStandby, is_left_alone_if_its_conninfo_cannot_be_read) {
    Misnamed cluster;
    cluster.b().missing = {{"primary_conninfo", "pg_monitor"}};
    EXPECT_FALSE(cluster.repoints_after(0s));
}

}  // namespace
}  // namespace pgcm::failover::follow_conditions_test
