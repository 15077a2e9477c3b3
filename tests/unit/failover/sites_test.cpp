#include "failover/membership/recovery.hpp"
#include "failover/membership/site_switch.hpp"
#include "failover/site_lag.hpp"
#include "model/relay.hpp"
#include "two_sites.hpp"

namespace pgcm::failover {
namespace {

struct Relay : TwoSites {
    std::string source(const char* name) { return source_of(*policy.find(called(name)), view, a(), policy).node.str(); }
};

TEST_F(Relay, IsTheFirstNodeOfTheSiteThatStreamsFromThePrimary) {
    EXPECT_EQ(source("f"), "a");
    receive(e(), a());
    EXPECT_EQ(source("d") + source("e") + source("f"), "aae");
    receive(d(), a());
    EXPECT_EQ(source("d") + source("e") + source("f"), "add");
}

TEST_F(Relay, IsNeitherDelayedNorFarBehindItsFollower) {
    receive(d(), a());
    a().written = e().received = Lsn{0x5000 + most_relay_lag_bytes + 1};
    EXPECT_EQ(source("e") + source("f"), "ad");
    policy.copies[0].delay = 1h;
    EXPECT_EQ(source("f"), "a");
}

struct ColdStart : TwoSites {
    bool waits() {
        scan();
        return awaited_site(view, state, policy) == "B" && gives(Rule::site_awaited);
    }
};

TEST_F(ColdStart, NeedsAMajorityOfTheOtherSite) {
    lose_primary();
    stop(d(), Reach::silent);
    EXPECT_FALSE(waits());
    stop(e(), Reach::silent);
    EXPECT_TRUE(waits());
}

TEST_F(ColdStart, CountsNoNodeThatARecoveryHasLocked) {
    lose_primary();
    for (auto* node : {&d(), &e()}) node->sessions->emplace_back(recovery_session);
    EXPECT_TRUE(waits());
}

TEST_F(ColdStart, WaitsBesideAPromotedPassiveNode) {
    lose_primary();
    promote(d());
    EXPECT_TRUE(waits());
}

TEST_F(ColdStart, IsNoOrdinaryFailover) {
    lose_site_b();
    scan();
    lose_primary();
    EXPECT_FALSE(waits());
    scan(policy.primary_start_timeout + policy.failover_after + 3 * policy.lease_ttl);
    EXPECT_TRUE(waits());
}

TEST_F(ColdStart, BeginsWithASuspension) {
    lose_site_b();
    scan();
    lose_primary();
    view.lease->slept = true;
    EXPECT_TRUE(waits());
}

TEST_F(ColdStart, EndsByTheOperatorAPeerOrTheConfiguration) {
    lose_site_b();
    lose_primary();
    ASSERT_TRUE(waits());

    view.host->site_confirmed_at = view.at;
    EXPECT_FALSE(waits());
    EXPECT_TRUE(decision.says.site_is_active);
    view.host->site_confirmed_at.reset();

    policy.awaits_passive_site = false;
    EXPECT_FALSE(waits());
    policy.awaits_passive_site = true;

    c().sessions->push_back(agent_session(called("c")));
    b().sessions->push_back(agent_session(called("c")));
    Word vouches;
    vouches.site_is_active = true;
    reports("c", vouches);
    EXPECT_FALSE(waits());
    EXPECT_FALSE(decision.says.site_is_active);  // or two agents would vouch for each other for ever
}

using LostCommits = TwoSites;

TEST_F(LostCommits, MayBeOnANodeThatShowsNoPosition) {
    a().mark = PromotionMark{"takeover", *a().timeline, recovery_term_step};
    d().detached = d().replays_own_wal = true;
    EXPECT_TRUE(may_keep_lost_commits(d(), view, policy));

    d().mark = a().mark;
    EXPECT_FALSE(may_keep_lost_commits(d(), view, policy));
}

using Survivor = TwoSites;

TEST_F(Survivor, OfATakeoverDoesNotTurnToTheOldPrimary) {
    be("d");
    d().timeline = Timeline{a().timeline->value + 1};
    const auto acts = [this] { return !decide(view, state, policy).actions.empty(); };
    EXPECT_TRUE(acts());

    d().sessions->emplace_back(recovery_session);
    EXPECT_FALSE(acts());
}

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

struct CostOfTakeover : TwoSites {};

TEST_F(CostOfTakeover, IsThatOfTheBestNode) {
    receive(d(), a());
    a().written = Lsn{0x5400};
    e().received = Lsn{0x5300};
    EXPECT_EQ(site_lags(view, policy).at(0).bytes, 0x100U);
    EXPECT_TRUE(assess_sites(view, policy, 0x100).empty());
    EXPECT_EQ(assess_sites(view, policy, 0xFF).at(0).code, AlertCode::site_behind);
}

TEST_F(CostOfTakeover, GrowsWhileTheSiteIsSilent) {
    be("a");
    receive(d(), a());
    SiteLagMeter meter;
    view.taken_at = WallTime{1h};
    meter.observe(view, policy);

    lose_site_b();
    a().written = Lsn{0x5400};
    view.taken_at += 40s;
    EXPECT_EQ(site_lags(view, policy), (std::vector<SiteLag>{{"B"}}));
    meter.observe(view, policy);
    a().rules[agent_session(called("a"))] = meter.with_report(rules_of(policy));
    EXPECT_EQ(site_lags(view, policy).at(0).time, 40s);
    EXPECT_EQ(assess_sites(view, policy, 1U << 20U).at(0).code, AlertCode::site_behind);
}

}  // namespace
}  // namespace pgcm::failover
