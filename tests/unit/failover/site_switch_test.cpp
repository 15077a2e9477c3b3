// The steps of a switch of sites, and its checks before and after.
#include "failover/membership/site_switch.hpp"
#include "failover/site_lag.hpp"
#include "two_sites.hpp"

namespace pgcm::failover {
namespace {

struct SwitchOrder : TwoSites {
    std::string steps(const char* site, std::optional<NodeName> preferred = {}) {
        const auto plan = plan_site_switch(site, called("a"), view, policy, preferred);
        if (!plan) return "none";
        std::string text;
        for (const auto& [kind, member] : *plan)
            text += std::string{"+->"}.at(static_cast<std::size_t>(kind)) + member.str();
        return text;
    }
};

TEST_F(SwitchOrder, ExchangesOneVoterAtATime) {
    EXPECT_EQ(steps("B"), "+d-c+e>d-b+f-a");
    EXPECT_EQ(steps("B", called("f")), "+f-c+d>f-b+e-a");
    EXPECT_EQ(steps("A"), "");
}

TEST_F(SwitchOrder, DropsADeadNodeFirstAndAddsOneLast) {
    stop(b());
    stop(d());
    EXPECT_EQ(steps("B"), "+e-b+f>e-c+d-a");
    EXPECT_EQ(against_site_switch("B", view, policy, true), "");
    EXPECT_EQ(against_site_switch("B", view, policy, false), "d is down, or has no agent");
    stop(e());
    EXPECT_EQ(steps("B"), "none");
}

TEST_F(SwitchOrder, BeginsOnlyWhenAReturningAdaptiveStandbyStreams) {
    for (auto* node : {&d(), &e(), &f()}) receive(*node, a());
    policy.sync_adaptive = true;
    EXPECT_EQ(against_site_switch("B", view, policy, false), "");

    stop(c(), Reach::refused);
    a().sessions = std::vector{agent_session(called("c"))};
    EXPECT_EQ(against_site_switch("B", view, policy, false), "c does not stream yet");
    EXPECT_EQ(against_site_switch("B", view, policy, true), "");
    a().sessions->clear();
    EXPECT_EQ(against_site_switch("B", view, policy, false), "");
}

TEST_F(SwitchOrder, UndoesWhatWasDone) {
    policy.site_members[2].is_passive = true;
    policy.site_members[3].is_passive = false;
    EXPECT_EQ(steps("A"), "+c-d");
}

TEST_F(SwitchOrder, ThatWasAbandonedRaisesAnAlert) {
    receive(e(), a());
    policy.site_members[3].is_passive = false;
    EXPECT_EQ(assess_sites(view, policy, 0),
              (Alerts{{AlertCode::site_split, Severity::warning, {}, {{"site", "B"}, {"active", "A"}}}}));
    a().planned.emplace().kind = "site_switch";
    EXPECT_TRUE(assess_sites(view, policy, 0).empty());
}

TEST_F(SwitchOrder, KeepsThePrimaryThoughItIsTheLeastUseful) {
    policy.nodes[0].priority = 1;
    EXPECT_EQ(steps("B"), "+d-c+e>d-a+f-b");
}

TEST_F(SwitchOrder, IsEmptyWithOneSite) {
    policy.site_members.clear();
    EXPECT_EQ(steps("B"), "");
}

TEST_F(SwitchOrder, LeavesAWitnessOutsideBothSitesAlone) {
    add_witness("w", "C").reach = Reach::accepting;
    policy.site_members.back().is_passive = false;
    EXPECT_EQ(steps("B"), "+d-c+e>d-b+f-a");
}

TEST_F(SwitchOrder, KeepsThreeVotersWhereASiteHasFewer) {
    policy.site_members.erase(policy.site_members.begin() + 2);
    EXPECT_EQ(steps("B"), "+d+e>d-b+f-a");
}

TEST_F(SwitchOrder, KeepsAsManyVotersAsTheSiteOfThePrimaryHas) {
    for (const auto* name : {"u", "v"}) {
        add_witness(name, "A").reach = Reach::accepting;
        policy.site_members.back().is_passive = false;
    }
    EXPECT_EQ(steps("B"), "+d-v+e-u+f>d-c-b-a");

    policy.site_members[5] = {called("f"), "B", false, false, false};
    EXPECT_EQ(steps("B"), "+d-v+e-u-c>d-b-a") << "f is active, but has no vote";
}

TEST_F(SwitchOrder, MovesTheMembersWithoutAVoteLast) {
    policy.site_members.push_back({called("g"), "A", false, true, false});
    add_witness("w", "B").reach = Reach::accepting;
    policy.site_members.back().votes = false;
    EXPECT_EQ(steps("B"), "+d-g-c+e>d-b+f-a+w");
}

TEST_F(SwitchOrder, TakesVotesAwayWhereNoneCanCome) {
    for (const auto* name : {"t", "u", "v"}) {
        add_witness(name, "A").reach = Reach::accepting;
        policy.site_members.back().is_passive = false;
    }
    stop(f());
    EXPECT_EQ(steps("B"), "+d-v+e-u-t-c>d-b+f-a");
    f() = e();
    f().node = called("f");
    f().sessions = std::vector{agent_session(f().node)};
    policy.site_members[5].votes = false;
    EXPECT_EQ(steps("B"), "+d-v+e-u-t-c>d-b+f-a");
}

TEST_F(SwitchOrder, CountsOnlyVotesAndOnlyNodesThatLead) {
    policy.site_members[5].is_passive = false;
    policy.site_members[5].leads = false;
    EXPECT_EQ(steps("B"), "-c+d-b+e>d-a");
    policy.site_members[4].leads = false;
    EXPECT_EQ(steps("B"), "none");
}

TEST_F(SwitchOrder, DoesNotCountOnAnActiveNodeThatIsDown) {
    policy.site_members[5].is_passive = false;
    stop(f());
    EXPECT_EQ(steps("B"), "-c+d-b+e>d-a");
}

TEST_F(SwitchOrder, NeedsATargetThatMayBePromoted) {
    for (auto& member : policy.site_members) member.is_eligible = member.site == "A";
    EXPECT_EQ(steps("B"), "none");
}

struct SwitchChecks : TwoSites {
    SwitchChecks() {
        for (auto* node : {&d(), &e(), &f()}) receive(*node, a());
    }
    std::string obstacle(bool accepts_losses = false) const {
        return against_site_switch("B", view, policy, accepts_losses);
    }
};

TEST_F(SwitchChecks, EachNodeThatLeadsMustStream) {
    EXPECT_EQ(obstacle(), "");
    f().wal_receiver->status = "starting";
    EXPECT_EQ(obstacle(), "f does not stream");
    f().wal_receiver.reset();
    EXPECT_EQ(obstacle(), "f does not stream");

    policy.site_members[5].leads = false;
    EXPECT_EQ(obstacle(), "");
    policy.site_members[5].leads = true;
    promote(f());
    EXPECT_EQ(obstacle(), "");
}

TEST_F(SwitchChecks, EachVoterMustBeUp) {
    f().sessions->clear();
    EXPECT_EQ(obstacle(), "f is down, or has no agent");
    policy.site_members[5].votes = false;
    add_witness("w", "B").reach = Reach::silent;
    EXPECT_EQ(obstacle(), "w is down, or has no agent");
    view.passive_witnesses[0].reach = Reach::accepting;
    EXPECT_EQ(obstacle(), "");
}

TEST_F(SwitchChecks, ThreeVotersIncludeThoseOfBothSites) {
    policy.site_members[5].votes = false;
    const std::string too_few = "it has 2 voters, and needs three to fail over by itself";
    EXPECT_EQ(obstacle(true), too_few);

    add_witness("w", "C");
    EXPECT_EQ(obstacle(), too_few);
    policy.site_members.back().is_passive = false;
    EXPECT_EQ(obstacle(), "");

    policy.site_members.back().site = "A";
    policy.witnesses = {called("w")};
    EXPECT_EQ(obstacle(), too_few);
    policy.witnesses = {called("etcd")};
    EXPECT_EQ(obstacle(), "");
}

TEST_F(SwitchChecks, TwoNodesMustBeEligible) {
    policy.site_members[5].is_eligible = false;
    EXPECT_EQ(obstacle(), "");
    policy.site_members[4].is_eligible = false;
    EXPECT_EQ(obstacle(), "fewer than two of its nodes may be promoted");
    EXPECT_EQ(obstacle(true), "");
}

TEST_F(SwitchChecks, OnlyAnAdaptivePrimaryWaitsForItsStandby) {
    a().sessions->push_back(agent_session(called("c")));
    EXPECT_EQ(obstacle(), "");
    policy.sync_adaptive = true;
    EXPECT_EQ(obstacle(), "c does not stream yet");
    stream(c(), a());
    EXPECT_EQ(obstacle(), "");
    lose_primary();
    EXPECT_EQ(obstacle(), "");
}

TEST_F(SwitchChecks, TheSiteIsActiveOnceItHasThePrimaryAndAllVotes) {
    const auto missing = [this](const char* site) { return against_active_site(site, view, policy); };
    add_witness("w", "C");
    policy.site_members.back().is_passive = false;
    EXPECT_EQ(missing("A"), "");
    EXPECT_EQ(missing("B"), "the primary is not in site B");

    publish(a(), "b", "voters=1/00000000");
    EXPECT_EQ(missing("A"), "the agent of b uses another membership version");
    a().synchronous_standby_names = "ANY 1 (b, c)";
    EXPECT_EQ(missing("A"), "commits on a wait for a standby");
    policy.site_members[3].is_passive = false;
    EXPECT_EQ(missing("A"), "d is still active");
    policy.site_members[2].is_passive = true;
    EXPECT_EQ(missing("A"), "c is still passive");
    lose_primary();
    EXPECT_EQ(missing("A"), "there is no primary");
}

TEST_F(SwitchChecks, SplitVotesAreReportedWithOnePrimaryAndNoSwitch) {
    const auto is_split = [this] {
        return std::ranges::count(assess_sites(view, policy, 0), AlertCode::site_split, &Alert::code) > 0;
    };
    policy.site_members[3].is_passive = false;
    a().planned.emplace().kind = "rolling_restart";
    EXPECT_TRUE(is_split());
    promote(b());
    EXPECT_FALSE(is_split());
}

}  // namespace
}  // namespace pgcm::failover
