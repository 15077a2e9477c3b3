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

using CutOffTakeover = TwoSites;

TEST_F(CutOffTakeover, IsAnnouncedUntilTheActiveSiteLeadsAgain) {
    be("e");
    Failover failover{policy, state};
    const auto announces = [&] {
        failover.step({view, 0.5, NodeSeen{true}});
        return read_word(word_in(failover.remark()), {}).promoting;
    };
    const auto primary = a();
    lose_primary();
    EXPECT_FALSE(announces());

    e().sessions->emplace_back(recovery_session);
    EXPECT_TRUE(announces());
    e().sessions->pop_back();
    EXPECT_TRUE(announces());
    a() = primary;
    EXPECT_FALSE(announces());
}

TEST_F(CutOffTakeover, LeavesItsSiteInDoubtUntilAllNodesAnswer) {
    be("b");
    stop(d(), Reach::silent);
    e().asked_at = f().asked_at = view.at;
    EXPECT_EQ(site_in_doubt(view, policy), std::nullopt);
    publish(e(), "e", rules_of(policy) + " | promoting");
    EXPECT_EQ(site_in_doubt(view, policy), "B");

    d() = f();
    d().node = called("d");
    EXPECT_EQ(site_in_doubt(view, policy), std::nullopt);
}

using DeadLink = TwoSites;

TEST_F(DeadLink, HidesNoAgentOfTheOwnSite) {
    for (auto& node : view.nodes) stop(node, Reach::silent);
    EXPECT_TRUE(has_agent(d(), view, policy));
    d().sessions->clear();
    EXPECT_FALSE(has_agent(d(), view, policy));
    a().sessions = std::vector{agent_session(d().node)};
    EXPECT_TRUE(has_agent(d(), view, policy)) << "only its own server refuses the agent";
}

}  // namespace
}  // namespace pgcm::failover
