#include "node/archive_keeper.hpp"

#include <gtest/gtest.h>

#include "../failover/watched_cluster.hpp"

namespace pgcm::node {
namespace {

TEST(ArchiveKeeper, LetsADecidedActionGoFirst) {
    failover::WatchedCluster cluster;
    failover::Turn turn;
    turn.view = cluster.view;
    turn.view.local = cluster.policy.local = cluster.a().node;
    ArchiveKeeper keeper;
    turn.state.operation = "end_pause";
    keeper.observe(turn, cluster.policy);

    turn.state.operation.reset();
    turn.decision.actions = {{ActionKind::end_pause, cluster.a().node, ""}};
    keeper.observe(turn, cluster.policy);
    EXPECT_FALSE(keeper.has_work());

    turn.decision.actions.clear();
    keeper.observe(turn, cluster.policy);
    EXPECT_TRUE(keeper.has_work());
}

TEST(ArchiveKeeper, KeepsTheRestrictionWhileAnotherCandidateHasTheVote) {
    failover::WatchedCluster cluster;
    cluster.a().reach = Reach::refused;
    cluster.b().vote = Vote{cluster.c().node, false, 0, {}};
    failover::Turn turn;
    turn.view = cluster.view;
    turn.view.local = cluster.policy.local = cluster.b().node;
    ArchiveKeeper keeper;
    keeper.observe(turn, cluster.policy);

    turn.view.at += 20s;
    keeper.observe(turn, cluster.policy);
    EXPECT_FALSE(keeper.has_work());

    turn.view.nodes[1].vote.reset();
    turn.view.at += 10s;
    keeper.observe(turn, cluster.policy);
    EXPECT_TRUE(keeper.has_work());
}

TEST(ArchiveKeeper, SuspendsTheArchiveOfACandidateWhosePositionIsHidden) {
    failover::WatchedCluster cluster;
    cluster.a().reach = Reach::refused;
    cluster.b().replays_own_wal = true;
    failover::Turn turn;
    turn.view = cluster.view;
    turn.view.local = cluster.policy.local = cluster.b().node;
    turn.view.lease.emplace().locked_since = turn.view.at;
    ArchiveKeeper keeper;
    keeper.observe(turn, cluster.policy);
    EXPECT_FALSE(keeper.has_work());

    turn.view.at += 2s;
    keeper.observe(turn, cluster.policy);
    EXPECT_TRUE(keeper.has_work());
}

}  // namespace
}  // namespace pgcm::node
