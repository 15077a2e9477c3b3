#include "agent/alert_filter.hpp"

#include <gtest/gtest.h>

namespace pgcm::agent {
namespace {

struct AlertFilterTest : testing::Test {
    AlertFilter filter;
    View view;
    NodeName a = *NodeName::make("a"), b = *NodeName::make("b");

    bool reports(AlertCode code, const NodeName& node) {
        return !filter.apply({{code, Severity::warning, node, {}}}, view).empty();
    }
    void request_switchover() {
        view.nodes.emplace_back().switchover = SwitchoverRequest{"id", a, b, {}, {}, {}, view.taken_at + 1h, {}};
    }
};

TEST_F(AlertFilterTest, FailuresAreReportedAtOnce) {
    EXPECT_TRUE(reports(AlertCode::no_primary, a));
    EXPECT_TRUE(reports(AlertCode::node_unreachable, a));
    request_switchover();
    EXPECT_TRUE(reports(AlertCode::node_unreachable, a));
    EXPECT_TRUE(reports(AlertCode::node_unreachable, b));
    EXPECT_TRUE(reports(AlertCode::many_primaries, a));
}

TEST_F(AlertFilterTest, PlannedWorkIsReportedIfItLasts) {
    request_switchover();
    for (const auto code : {AlertCode::no_primary, AlertCode::node_unreachable, AlertCode::agent_missing}) {
        EXPECT_FALSE(reports(code, a));
        view.at += AlertFilter::grace_period;
        EXPECT_TRUE(reports(code, a));
    }
    view.nodes.clear();
    view.at += AlertFilter::grace_period;
    EXPECT_TRUE(reports(AlertCode::no_primary, a));
}

}  // namespace
}  // namespace pgcm::agent
