// What an agent makes of a site that has yet to answer, or cannot be reached.
#include "failover/agent_reports.hpp"
#include "failover/failover.hpp"
#include "two_sites.hpp"

namespace pgcm::failover {
namespace {

struct FirstTurn : TwoSites {
    FirstTurn() {
        be("a");
        d().reach = Reach::unknown;
    }
    bool turns(bool acts = true) {
        Failover failover{policy, state, {}, acts};
        return failover.step({view, 0.5, NodeSeen{true}}).turn.has_value();
    }
};

TEST_F(FirstTurn, OfThePrimaryWaitsForItsOwnSiteOnly) {
    EXPECT_TRUE(turns());
    c().reach = Reach::unknown;
    EXPECT_FALSE(turns());
}

TEST_F(FirstTurn, WaitsForAllWhereNoLeaseRunsOut) {
    EXPECT_FALSE(turns(false));
    be("b");
    EXPECT_FALSE(turns());
    be("a");
    policy.quorum = Quorum::any;
    EXPECT_FALSE(turns());
}

TEST_F(FirstTurn, WaitsForAllWithoutPassiveMembers) {
    policy.site_members.clear();
    EXPECT_FALSE(turns());
}

using DeadLink = TwoSites;

TEST_F(DeadLink, HidesNoAgentOfTheOwnSite) {
    for (auto& node : view.nodes) stop(node, Reach::silent);
    EXPECT_TRUE(has_agent(d(), view, policy));
    d().sessions->clear();
    EXPECT_FALSE(has_agent(d(), view, policy));
}

}  // namespace
}  // namespace pgcm::failover
