// The plan of a takeover, and how the agents of both sites learn of it.
#include "failover/membership/members.hpp"
#include "failover/membership/recovery.hpp"
#include "failover/sites.hpp"
#include "two_sites.hpp"

namespace pgcm::failover {
namespace {

struct TakeoverPlan : TwoSites {
    TakeoverPlan() {
        be("d");
        for (auto& node : view.nodes) stop(node, Reach::silent);
    }
    std::string active() const {
        const auto plan = plan_recovery(view, state, policy).value();
        std::string names;
        for (const auto& name : plan.active) names += name.str();
        return names;
    }
};

TEST_F(TakeoverPlan, ActivatesTheSiteIfItCanCommit) {
    EXPECT_EQ(active(), "def");
    stop(e(), Reach::silent);
    EXPECT_EQ(active(), "def");
    stop(f(), Reach::silent);
    EXPECT_EQ(active(), "d");
}

TEST_F(TakeoverPlan, IsLeftToASurvivorOfTheOldSiteWithBetterWal) {
    b() = d();
    b().node = called("b");
    b().sessions = std::vector{agent_session(b().node)};
    b().received = Lsn{0x6000};
    const auto plan = plan_recovery(view, state, policy);
    ASSERT_FALSE(plan);
    EXPECT_EQ(plan.error().obstacle, RecoveryObstacle::better_survivor);
    EXPECT_EQ(plan.error().node, called("b"));
}

TEST_F(TakeoverPlan, CountsAWitnessThatAnswers) {
    add_witness("w", "B").reach = Reach::accepting;
    stop(f(), Reach::silent);
    EXPECT_EQ(active(), "defw");
    view.passive_witnesses[0].reach = Reach::silent;
    EXPECT_EQ(active(), "de") << "two of four voters";
}

TEST_F(TakeoverPlan, CountsNoServerOfAnotherCluster) {
    d().system_identifier = 7;
    f().system_identifier = 8;
    add_witness("w", "B").reach = Reach::silent;
    EXPECT_EQ(active(), "de");
}

TEST_F(TakeoverPlan, LeavesOutAnActiveWitnessThatCannotBeTold) {
    add_witness("w", "B").reach = Reach::silent;
    EXPECT_EQ(active(), "defw");
    policy.site_members.back().is_passive = false;
    EXPECT_EQ(active(), "def");
    view.passive_witnesses[0].reach = Reach::accepting;
    EXPECT_EQ(active(), "defw");
}

TEST_F(TakeoverPlan, KeepsANodeThatIsActiveAlready) {
    policy.site_members[5].is_passive = false;
    stop(f(), Reach::silent);
    EXPECT_EQ(active(), "def");
}

TEST_F(TakeoverPlan, NeedsAMajorityOfTheNodesThatLeadAndTwoOfThem) {
    for (const auto* name : {"v", "w"}) add_witness(name, "B").reach = Reach::accepting;
    policy.site_members[4].leads = policy.site_members[5].leads = false;
    EXPECT_EQ(active(), "def") << "one that leads";

    policy.site_members[4].leads = policy.site_members[5].leads = true;
    stop(f(), Reach::silent);
    EXPECT_EQ(active(), "defvw");
    policy.site_members.push_back({called("g"), "B", true, false, true, true, true});
    EXPECT_EQ(active(), "de") << "two of four that lead";
}

TEST_F(TakeoverPlan, CountsOnlyVoters) {
    for (const auto* name : {"g", "h"}) policy.site_members.push_back({called(name), "B", true, false, false});
    stop(f(), Reach::silent);
    EXPECT_EQ(active(), "defgh");
}

TEST_F(TakeoverPlan, ContinuesOnAPassiveNodeThatIsPromotedAlready) {
    promote(d());
    EXPECT_EQ(active(), "def");
}

// Site A has taken over, and B is lost.
struct CompletedTakeover : TwoSites {
    CompletedTakeover() {
        policy.members = {recovery_term_step, 1};
        be("a");
        lose_site_b();
    }
    RecoveryObstacle obstacle() const { return plan_recovery(view, state, policy).error().obstacle; }
    void adopt(Observation& node) { publish(node, node.node.str(), rules_of(policy)); }
};

TEST_F(CompletedTakeover, IsRecognisedOnlyInTheActiveSite) {
    EXPECT_EQ(obstacle(), RecoveryObstacle::already_recovered);
    d() = c();
    d().node = called("d");
    be("d");
    EXPECT_EQ(obstacle(), RecoveryObstacle::primary_reachable);
    be("a");
    stop(c());
    EXPECT_EQ(obstacle(), RecoveryObstacle::majority_reachable);
}

TEST_F(CompletedTakeover, WaitsOnlyForTheActiveNodesThatAreUp) {
    d() = c();
    d().node = called("d");
    adopt(a());
    adopt(b());
    stream(b(), a());
    EXPECT_FALSE(is_recovery_complete(view, policy));
    stop(c());
    EXPECT_TRUE(is_recovery_complete(view, policy));

    stop(d());
    policy.site_members.clear();
    EXPECT_FALSE(is_recovery_complete(view, policy)) << "with one site, all members are survivors";
}

using Survivor = TwoSites;

TEST_F(Survivor, ThatKeepsLostCommitsDoesNotHoldUpTheTakeover) {
    policy.members = {recovery_term_step, 1};
    promote(a());
    a().mark = PromotionMark{"takeover", Timeline{2}, recovery_term_step};
    a().history = {TimelineSwitch{Timeline{1}, Lsn{0x4000}}};
    vote_for_a(recovery_term_step);
    stop(b());
    c().sessions = a().sessions = std::vector{agent_session(called("a"))};
    publish(a(), "a", rules_of(policy));
    a().synchronous_standby_names = "";
    c().mark = PromotionMark{"old", Timeline{1}, 3};
    c().wal_receiver.reset();
    EXPECT_FALSE(is_recovery_complete(view, policy));
    c().detached = true;
    EXPECT_TRUE(is_recovery_complete(view, policy));
}

TEST_F(Survivor, OfATakeoverDoesNotTurnToTheOldPrimary) {
    be("d");
    d().timeline = Timeline{a().timeline->value + 1};
    d().upstream = Address{"e", 5432};
    a().mark = PromotionMark{"old", *a().timeline, 3};
    const auto acts = [this] { return !decide(view, state, policy).actions.empty(); };
    EXPECT_TRUE(acts());

    d().sessions->emplace_back(recovery_session);
    EXPECT_FALSE(acts());
}

TEST_F(Survivor, SaysWhatItWaitsFor) {
    be("d");
    d().sessions->emplace_back(recovery_session);
    EXPECT_EQ(scan().decision.reasons, (Reasons{{Rule::operation_running, called("d"), {{"operation", "recover"}}}}));
}

// The local node b is in the site that was taken over.
struct OldSite : TwoSites {
    const Edition takeover{recovery_term_step, 1};
    bool is_told() const { return reported_takeover(policy.members, view, policy) == takeover; }
};

TEST_F(OldSite, YieldsToTheMembershipOfASurvivorAndTellsItsPeers) {
    d().members = takeover;
    EXPECT_TRUE(scan().gives(Rule::members_changed));
    EXPECT_EQ(decision.says.above, takeover.term);
    EXPECT_FALSE(decision.says.site_is_active);

    policy.site_members.clear();
    EXPECT_EQ(scan().decision.says.above, 0U);
}

TEST_F(OldSite, YieldsToWhatAPeerTellsWithoutPassingItOn) {
    publish(c(), "c", rules_of(policy) + " | above=" + std::to_string(takeover.term));
    EXPECT_TRUE(scan().gives(Rule::members_changed));
    EXPECT_EQ(decision.says.above, 0U);
}

TEST_F(OldSite, BelievesOnlyOtherAgentsOnServersOfTheCluster) {
    publish(c(), "b", rules_after_takeover());
    publish(c(), "a", rules_of(policy));
    EXPECT_FALSE(reported_takeover(policy.members, view, policy));
    publish(c(), "c", rules_after_takeover());
    EXPECT_TRUE(is_told());

    c().reach = Reach::silent;
    EXPECT_FALSE(is_told());
    c().reach = Reach::accepting;
    b().system_identifier = 7;
    c().system_identifier = 8;
    EXPECT_FALSE(is_told());
    c().system_identifier = 7;
    policy.site_members.clear();
    EXPECT_FALSE(is_told());
}

TEST_F(OldSite, FindsANewerMembershipOnAPassiveNodeButNotOnAnotherCopy) {
    d().members = {3, 2};
    EXPECT_EQ(newest_list(view, policy), &d());
    policy.site_members[3].is_passive = false;
    EXPECT_EQ(newest_list(view, policy), nullptr);
}

}  // namespace
}  // namespace pgcm::failover
