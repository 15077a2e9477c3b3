#include "agent/route_check.hpp"

#include <gtest/gtest.h>

#include "../failover/watched_cluster.hpp"

namespace pgcm::agent {
namespace {

// The agents of a, b and c, which exchange their status once a second.
struct Routes : testing::Test, failover::WatchedCluster {
    config::Config config;
    std::array<http::CheckLog, 3> logs;
    std::array<RouteCheck, 3> agents{{{config, logs[0]}, {config, logs[1]}, {config, logs[2]}}};

    // Each node is checked from that address. Returns those that were not routed at any time.
    std::string unrouted_with(const std::array<std::string, 3>& checkers, std::string_view path = "/primary") {
        std::set<char> found;
        for (int second = 0; second < 60; ++second) {
            view.at += 1s;
            for (std::size_t i = 0; i < agents.size(); ++i) {
                const auto& node = view.nodes[i];
                if (second % 3 == 0) logs.at(i).record(checkers.at(i), path, view.at);
                view.local = node.node;
                agents.at(i).observe(view);
                reports(node, with_health_checkers("promises", agents.at(i).checkers()));
                if (agents.at(i).problem()) found.insert(node.host.front());
            }
        }
        return {found.begin(), found.end()};
    }
};

TEST_F(Routes, OfALoadBalancerMayStartAndStop) {
    EXPECT_EQ(unrouted_with({"10.0.0.50", "10.0.0.50", "10.0.1.50"}), "");
    EXPECT_EQ(load_balancers_text(view), "10.0.0.50");
    EXPECT_EQ(unrouted_with({}), "");
    EXPECT_EQ(load_balancers_text(view), "");
}

TEST_F(Routes, MustLeadToEveryNode) {
    EXPECT_EQ(unrouted_with({"fd00::50", "fd00::50", ""}), "c");
    EXPECT_EQ(unrouted_with({"fd00::50", "", ""}), "bc");
}

TEST_F(Routes, AreNotInferredFromOtherRequests) {
    EXPECT_EQ(unrouted_with({"", "10.0.0.7", ""}), "");
    EXPECT_EQ(unrouted_with({"127.0.0.1", "127.0.0.1", ""}), "");
    EXPECT_EQ(unrouted_with({"10.0.0.50", "10.0.0.50", ""}, "/replica"), "");
}

TEST_F(Routes, IncludeTheAddressOfTheLostPrimary) {
    reports(a(), "promises ip=10.0.0.9");
    agents[1].observe(view);
    lose(a());
    agents[1].observe(view);
    EXPECT_EQ(agents[1].problem(), "its network.virtual_ip is not 10.0.0.9");
}

}  // namespace
}  // namespace pgcm::agent
