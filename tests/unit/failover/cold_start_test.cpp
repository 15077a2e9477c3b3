// When the active site may lead without having seen a primary.
#include "failover/invariants.hpp"
#include "failover/membership/recovery.hpp"
#include "failover/site_lag.hpp"
#include "failover/sites.hpp"
#include "two_sites.hpp"

namespace pgcm::failover {
namespace {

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
    EXPECT_TRUE(decision.says.site_is_active);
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

TEST_F(ColdStart, IsNotEndedByTheOwnStatusMessage) {
    lose_site_b();
    lose_primary();
    Word vouches;
    vouches.site_is_active = true;
    reports("b", vouches);
    EXPECT_TRUE(waits());
}

TEST_F(ColdStart, BeginsWhenTheEvidenceHasExpired) {
    lose_site_b();
    view.host->site_confirmed_at = view.at;
    view.at += policy.primary_start_timeout - 1ms;
    EXPECT_TRUE(knows_site_is_active(view, state, policy));
    view.at += 1ms;
    EXPECT_FALSE(knows_site_is_active(view, state, policy));
}

TEST_F(ColdStart, DoesNotKeepAStandbyFromFollowingAPrimary) {
    lose_site_b();
    for (auto& node : view.nodes) node.vote = Vote{};
    EXPECT_FALSE(waits());
    EXPECT_TRUE(gives(Rule::primary_without_lease));
}

TEST_F(ColdStart, KeepsAFormerPrimaryDownWithoutALease) {
    policy.quorum = Quorum::any;
    view.lease.reset();
    lose_site_b();
    lose_primary();
    stop(b());
    view.host->process = Process::stopped;
    view.host->directory_role = DataDirectoryRole::primary;
    scan();
    EXPECT_FALSE(scan(10min).does(ActionKind::start));
    EXPECT_TRUE(gives(Rule::site_awaited));

    policy.awaits_passive_site = false;
    EXPECT_TRUE(scan().does(ActionKind::start));
}

TEST_F(ColdStart, ForbidsAskingForPromisesButNotGivingOne) {
    lose_site_b();
    lose_primary();
    ASSERT_TRUE(waits());
    decision.promises = Promise{9, called("c")};
    assert_invariants(view, state, policy, decision);
    decision.promises->to = called("b");
    EXPECT_DEATH(assert_invariants(view, state, policy, decision), "awaited_site");
}

TEST_F(ColdStart, ConcernsNoClusterWithOneSite) {
    scan();
    state.predates_recovery = state.has_lost_commits = true;
    policy.site_members.clear();
    scan();
    EXPECT_FALSE(state.leader_seen_at || state.predates_recovery || state.has_lost_commits);
    EXPECT_FALSE(decision.says.site_is_active);
}

struct LeaderSeen : TwoSites {
    bool is_seen() const {
        State fresh;
        track_sites(fresh, view, policy);
        return fresh.leader_seen_at == view.at;
    }
};

TEST_F(LeaderSeen, IsOnePrimaryWithItsVotes) {
    EXPECT_TRUE(is_seen());
    b().vote = c().vote = Vote{called("b"), false, 4, {}};
    EXPECT_FALSE(is_seen());

    policy.quorum = Quorum::any;
    EXPECT_TRUE(is_seen());
    promote(c());
    EXPECT_FALSE(is_seen());
}

TEST_F(LeaderSeen, IsTheOwnLease) {
    lose_primary();
    view.lease->valid_until = view.at;
    EXPECT_FALSE(is_seen());
    view.lease->valid_until = view.at + 1ms;
    EXPECT_TRUE(is_seen());
}

// f is silent, so the answers of both d and e are needed.
struct SiteInDoubt : TwoSites {
    SiteInDoubt() {
        stop(f(), Reach::silent);
        scan();
    }
    bool is_in_doubt() const { return site_in_doubt(view, policy) == "B"; }
};

TEST_F(SiteInDoubt, IfAnAnswerIsOld) {
    d().asked_at -= 2 * (policy.scan_period + policy.probe_timeout);
    EXPECT_FALSE(is_in_doubt());
    d().asked_at -= 1ms;
    EXPECT_TRUE(is_in_doubt());
}

TEST_F(SiteInDoubt, IfAServerIsOfAnotherCluster) {
    b().system_identifier = 7;
    d().system_identifier = 8;
    EXPECT_TRUE(is_in_doubt());
}

TEST_F(SiteInDoubt, IfAnAgentKnowsOfARecovery) {
    publish(d(), "d", rules_of(policy));
    EXPECT_FALSE(is_in_doubt());
    publish(d(), "d", rules_after_takeover());
    EXPECT_TRUE(is_in_doubt());
}

TEST_F(SiteInDoubt, UnlessAStoppedServerAwaitsItsRepair) {
    stop(e(), Reach::refused);
    EXPECT_TRUE(is_in_doubt()) << "its agent says nothing";
    publish(d(), "e", rules_of(policy) + " | repairing");
    EXPECT_FALSE(is_in_doubt());

    e().reach = Reach::silent;
    EXPECT_TRUE(is_in_doubt()) << "the message may be old";
    e().reach = Reach::refused;
    publish(b(), "e", rules_of(policy));
    EXPECT_TRUE(is_in_doubt()) << "either message may be the newer one";
    publish(b(), "e", rules_after_takeover() + " | repairing");
    EXPECT_TRUE(is_in_doubt());
}

TEST_F(ColdStart, LearnsOfAnUnusableDirectoryOnlyWithoutAPrimary) {
    be("e");
    stop(e(), Reach::refused);
    view.host->process = Process::stopped;
    view.host->rewinding = true;
    scan();
    scan();
    EXPECT_FALSE(decision.says.repairing);
    lose_primary();
    scan();
    EXPECT_TRUE(decision.says.repairing);
    view.host->rewinding = false;
    scan();
    EXPECT_FALSE(decision.says.repairing);
}

TEST_F(SiteInDoubt, CountsOnlyUndelayedNodes) {
    stop(e(), Reach::silent);
    policy.copies[2].delay = 1h;
    EXPECT_TRUE(is_in_doubt()) << "half is not enough";
    policy.copies[1].delay = 1h;
    EXPECT_FALSE(is_in_doubt());
    policy.copies[0].delay = 1h;
    EXPECT_FALSE(is_in_doubt());
}

TEST_F(SiteInDoubt, IsAnotherOneWithAPassiveMember) {
    lose_site_b();
    EXPECT_TRUE(is_in_doubt());
    be("d");
    EXPECT_FALSE(site_in_doubt(view, policy)) << "neither the own site, nor the active one with its primary";
    view.local.reset();
    EXPECT_FALSE(site_in_doubt(view, policy));
}

struct AwaitedSiteAlert : TwoSites {
    AwaitedSiteAlert() {
        lose_site_b();
        lose_primary();
    }
    bool is_raised() const {
        return std::ranges::count(assess_sites(view, policy, 0),
                                  Alert{AlertCode::site_awaited, Severity::critical, {}, {{"site", "B"}}}) > 0;
    }
};

TEST_F(AwaitedSiteAlert, NeedsNoPrimaryAndNoAgentWithEvidence) {
    EXPECT_TRUE(is_raised());
    a().reach = Reach::accepting;
    a().role = Role::primary;
    EXPECT_FALSE(is_raised());
    lose_primary();

    Word vouches;
    vouches.site_is_active = true;
    reports("b", vouches);
    EXPECT_FALSE(is_raised());
}

TEST_F(AwaitedSiteAlert, FollowsTheAgentRatherThanTheFileOfTheOperator) {
    view.host->site_confirmed_at = view.at;
    EXPECT_TRUE(is_raised());
}

TEST_F(AwaitedSiteAlert, IsRaisedElsewhereIfAnAgentOfTheActiveSiteIsInView) {
    view.local.reset();
    EXPECT_FALSE(is_raised());
    reports("c", {});
    EXPECT_TRUE(is_raised());
}

TEST_F(AwaitedSiteAlert, IsNotRaisedByAPassiveNodeAlone) {
    policy.site_members[0].is_passive = true;
    stop(b());
    stop(c());
    be("d");
    EXPECT_FALSE(awaited_site_alert(view, policy));
}

}  // namespace
}  // namespace pgcm::failover
