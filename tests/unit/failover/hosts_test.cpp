#include "failover/hosts.hpp"

#include <gtest/gtest.h>

#include "failover/outlook.hpp"
#include "failover/readiness.hpp"
#include "watched_cluster.hpp"

namespace pgcm::failover::hosts_test {

// Three relaxed nodes, and two votes in an etcd with a member on each of their hosts.
struct SharedHosts : testing::Test, WatchedCluster {
    std::vector<EtcdMember>& members = view.placement.etcd;

    SharedHosts() : WatchedCluster(cluster_of(0b111, 0, {called("etcd"), called("etcd-2")})) {
        for (auto& vote : view.witnesses) vote.host = "endpoint";
        members = {{"a", true}, {"b", true}, {"c", true}};
    }
    int tolerance() const { return present_tolerance(all_outlooks(view, policy), view, policy); }
    bool has_etcd_without(const Hosts& lost) const { return outlives(view.witnesses[1], lost, view); }
};

TEST_F(SharedHosts, CountOnce) {
    EXPECT_EQ(all_hosts(view), (Hosts{"a", "b", "c"}));
    EXPECT_TRUE(has_shared_host(view));
    EXPECT_EQ(tolerance(), 1);

    members = {{"x", true}, {"y", true}, {"z", true}};
    EXPECT_EQ(all_hosts(view).size(), 6U);
    EXPECT_FALSE(has_shared_host(view));
    EXPECT_EQ(tolerance(), 2);
    stop_streaming(c());
    EXPECT_EQ(tolerance(), 1);
}

TEST_F(SharedHosts, OneMemberHasAllVotesOfEtcd) {
    members = {{"x", true}};
    EXPECT_EQ(tolerance(), 1);
    members.clear();
    EXPECT_TRUE(has_etcd_without({"a", "b"}));
    EXPECT_EQ(tolerance(), 2) << "votes, as nothing is known of hosts";
}

TEST_F(SharedHosts, EtcdNeedsAMajorityOfMembersThatAreUp) {
    EXPECT_TRUE(has_etcd_without({"a"}));
    EXPECT_FALSE(has_etcd_without({"a", "b"}));
    EXPECT_TRUE(outlives(c(), {"a", "b"}, view));
    members[2].is_down = true;
    EXPECT_FALSE(has_etcd_without({"a"}));

    members[2].is_down = false;
    lose(c());
    EXPECT_TRUE(has_etcd_without({"c"}));
    EXPECT_FALSE(outlook_without(a().node, view, policy).primary);
}

TEST_F(SharedHosts, EtcdNeedsAnEndpointUnlessAProxyIsInFront) {
    members[1].is_endpoint = members[2].is_endpoint = false;
    EXPECT_FALSE(has_etcd_without({"a"}));
    EXPECT_TRUE(has_etcd_without({"b"}));
    members[0].is_endpoint = false;
    EXPECT_TRUE(has_etcd_without({"a"}));
}

TEST_F(SharedHosts, AMemberThatIsDownIsNamedWhileEtcdAnswers) {
    const auto alerts = [&] {
        return std::ranges::count(assess_readiness(view, policy), called("etcd"), &Alert::node);
    };
    EXPECT_EQ(alerts(), 0);
    members.push_back({"x", false, true});
    EXPECT_EQ(alerts(), 1);
    EXPECT_EQ(tolerance(), 0);
    lose(view.witnesses[0]);
    EXPECT_EQ(alerts(), 0);
    view.witnesses.clear();
    EXPECT_EQ(alerts(), 0);
}

TEST(SharedHost, MayTakeTheLeaderOfEtcdWithIt) {
    WatchedCluster cluster{cluster_of(0b111, 1, {called("etcd")})};
    cluster.view.placement.etcd = {{"x"}, {"b"}, {"c"}};
    EXPECT_EQ(outlook_without(called("a"), cluster.view, cluster.policy).outage, 850ms);
    cluster.view.placement.etcd[0].host = "a";
    EXPECT_EQ(outlook_without(called("a"), cluster.view, cluster.policy).outage, 4850ms);
}

TEST(SharedHost, OfThePrimaryAndAnotherVoterRaisesAnAlertUnlessItIsATrial) {
    WatchedCluster cluster;
    cluster.view.placement.hosts["b"] = "a";
    EXPECT_TRUE(has_shared_host(cluster.view));
    EXPECT_EQ(all_outlooks(cluster.view, cluster.policy).at(1).lost, called("c"));
    EXPECT_EQ(assess_readiness(cluster.view, cluster.policy).at(0).code, AlertCode::failover_impossible);
    cluster.view.placement.hosts["c"] = "a";
    EXPECT_TRUE(assess_readiness(cluster.view, cluster.policy).empty());
}

TEST(Sites, TwoNodesInEachOfTwoCannotElect) {
    WatchedCluster cluster{cluster_of(0b1111, 1, {called("w")})};
    EXPECT_TRUE(site_outlooks(cluster.view, cluster.policy).empty());
    for (auto& node : cluster.policy.nodes) node.site = node.name < called("c") ? "east" : "west";

    const auto sites = site_outlooks(cluster.view, cluster.policy);
    EXPECT_EQ(sites.at("east").reasons.at(0).rule, Rule::standbys_missing);
    EXPECT_EQ(sites.at("west").primary, called("a"));
    cluster.view.placement.hosts["w"] = "c";
    EXPECT_FALSE(site_outlooks(cluster.view, cluster.policy).at("west").primary);
}

}  // namespace pgcm::failover::hosts_test
