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

}  // namespace
}  // namespace pgcm::node
