#include "agent/outage_meter.hpp"

#include <gtest/gtest.h>

namespace pgcm::agent {
namespace {

struct Outages : testing::Test {
    Outages() {
        for (const auto* name : {"a", "b"}) {
            auto& node = view.nodes.emplace_back();
            node.node = NodeName::make(name).value();
            node.reach = Reach::accepting;
            node.role = Role::standby;
            node.timeline = Timeline{1};
        }
        a().role = Role::primary;
        state.last_primary = a().node;
    }
    Observation& a() { return view.nodes[0]; }
    Observation& b() { return view.nodes[1]; }
    std::optional<Outage> at(milliseconds time) {
        for (auto& node : view.nodes) node.asked_at = BootTime{time};
        return meter.observe(view, state);
    }

    View view;
    State state;
    OutageMeter meter;
};

TEST_F(Outages, LastFromTheFailedProbeUntilAStandbyConfirms) {
    EXPECT_FALSE(at(0ms));
    a().reach = Reach::refused;
    EXPECT_FALSE(at(900ms));
    b().role = Role::primary;
    b().synchronous_standby_names = "ANY 1 (c)";
    b().replicas.emplace();
    EXPECT_FALSE(at(1100ms));
    b().replicas->push_back({"c", {}, "streaming", {}, {}, {}, {}});

    const auto outage = at(1280ms).value();
    EXPECT_EQ(outage.duration, 380ms);
    EXPECT_EQ(outage.to, b().node);
    EXPECT_FALSE(outage.is_switchover);
    EXPECT_FALSE(at(2s));
}

TEST_F(Outages, ARequestMakesASwitchover) {
    a().switchover = SwitchoverRequest{"id", a().node, b().node, Timeline{1}, "alice", {}, WallTime{1h}, {}};
    at(0ms);
    a().switchover.reset();
    a().reach = Reach::refused;
    at(100ms);
    b().role = Role::primary;
    EXPECT_TRUE(at(200ms).value().is_switchover);
}

}  // namespace
}  // namespace pgcm::agent
