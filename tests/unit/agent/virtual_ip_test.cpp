#include <gtest/gtest.h>

#include "../failover/small_cluster.hpp"
#include "agent/virtual_ip/claim.hpp"

namespace pgcm::agent {
namespace {

using Kind = AddressClaim::Kind;

struct VirtualIp : testing::Test, failover::SmallCluster {
    VirtualIp() {
        policy.lease_ttl = 7s;
        policy.fence_margin = 2s;
        policy.scan_period = policy.probe_timeout = 1s;
        for (auto& node : view.nodes) node.asked_at = view.at - 1s;
    }

    void become_primary() {
        stop(a());
        promote(b());
    }
    std::pair<Kind, milliseconds> claim() const {
        const auto claimed = claim_address(view, policy);
        return {claimed.kind, claimed.until == BootTime{} ? 0ms : to_ms(claimed.until - view.at)};
    }
};

TEST_F(VirtualIp, is_released_by_a_standby_also_without_a_primary) {
    EXPECT_EQ(claim().first, Kind::release);
    stop(b());
    EXPECT_EQ(claim().first, Kind::release);
    stop(a());
    EXPECT_EQ(claim().first, Kind::none);
    b().reach = Reach::accepting;
    b().role = Role::standby;
    EXPECT_EQ(claim().first, Kind::release);
}

TEST_F(VirtualIp, without_a_lease_belongs_to_the_only_primary) {
    promote(b());
    EXPECT_EQ(claim().first, Kind::none);
    stop(a());
    EXPECT_EQ(claim(), std::pair(Kind::assign, 6000ms));
    policy.scan_period = 9s;
    EXPECT_EQ(claim(), std::pair(Kind::assign, 29000ms));
}

TEST_F(VirtualIp, lasts_as_long_as_the_lease) {
    policy.quorum = Quorum::majority;
    become_primary();
    EXPECT_EQ(claim().first, Kind::none);

    view.lease.emplace().valid_until = view.at + 5s;
    EXPECT_EQ(claim(), std::pair(Kind::assign, 5000ms));
    stop(b(), Reach::stalled);
    EXPECT_EQ(claim(), std::pair(Kind::extend, 5000ms));
    view.at += 3s;
    EXPECT_EQ(claim().first, Kind::none);
}

TEST_F(VirtualIp, stays_while_a_restarted_agent_waits_for_its_lease) {
    policy.quorum = Quorum::majority;
    become_primary();
    view.lease.emplace();
    b().vote.emplace().holder = c().vote.emplace().holder = b().node;
    EXPECT_EQ(claim(), std::pair(Kind::assign, 6000ms));
}

TEST_F(VirtualIp, must_be_the_same_for_each_agent_that_runs) {
    EXPECT_FALSE(node_without_virtual_ip("10.0.0.9", view));
    auto& status = a().rules[agent_session(c().node)];
    for (const std::string other : {"", "10.0.0.90"}) {
        status = with_virtual_ip("rules", other);
        EXPECT_EQ(node_without_virtual_ip("10.0.0.9", view), c().node);
    }
    status = with_virtual_ip("rules", "10.0.0.9");
    EXPECT_FALSE(node_without_virtual_ip("10.0.0.9", view));
}

TEST(VirtualIpInterface, is_that_of_its_subnet_unless_something_else_has_assigned_it) {
    using boost::asio::ip::make_address;
    std::vector<InterfaceAddress> assigned{{make_address("10.0.1.1"), 1, 24, true},
                                           {make_address("10.0.0.9"), 2, 32, false},
                                           {make_address("10.0.0.1"), 3, 24, true},
                                           {make_address("fd00::1"), 4, 64, true}};
    EXPECT_EQ(interface_for(make_address("10.0.0.9"), assigned).value(), 3U);
    EXPECT_EQ(interface_for(make_address("fd00::9"), assigned).value(), 4U);
    EXPECT_EQ(interface_for(make_address("10.0.2.9"), assigned).value(), std::nullopt);
    EXPECT_FALSE(interface_for(make_address("10.0.0.1"), assigned));

    assigned[1].is_permanent = true;
    EXPECT_FALSE(interface_for(make_address("10.0.0.9"), assigned));
    assigned[1] = {make_address("10.0.0.9"), 2, 24, false};  // by DHCP
    EXPECT_FALSE(interface_for(make_address("10.0.0.9"), assigned));
}

}  // namespace
}  // namespace pgcm::agent
