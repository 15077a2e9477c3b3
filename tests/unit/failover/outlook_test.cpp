#include "failover/outlook.hpp"

#include <gtest/gtest.h>

#include "failover/agent_reports.hpp"
#include "failover/alerts.hpp"
#include "failover/contact.hpp"
#include "failover/manual_checks.hpp"
#include "failover/readiness.hpp"
#include "failover/soundness.hpp"
#include "watched_cluster.hpp"

namespace pgcm::failover::outlook_test {

struct Cluster : WatchedCluster {
    using WatchedCluster::WatchedCluster;

    // The next primary with the outage in ms, or the obstacles.
    std::string without(const char* lost) const {
        const auto outlook = outlook_without(called(lost), view, policy);
        std::string text = outlook.primary ? outlook.primary->str() : "";
        if (outlook.outage) text += " " + std::to_string(outlook.outage->count());
        for (const auto& reason : outlook.reasons)
            text += std::string{name_of(reason.rule)} + (reason.node ? " " + reason.node->str() : "") + ";";
        return text;
    }
    Facts first_facts(const char* lost) const {
        return outlook_without(called(lost), view, policy).reasons.at(0).facts;
    }
    int tolerance() const { return present_tolerance(all_outlooks(view, policy), view, policy); }
};

Policy pair_with_witness() {
    return cluster_of(0b11, 0, {called("w")});
}

TEST(Outlook, OfAHealthyCluster) {
    Cluster cluster;
    EXPECT_EQ(cluster.without("a"), "b 850");
    EXPECT_EQ(cluster.without("b"), "a 0");
    EXPECT_EQ(cluster.tolerance(), 1);
    cluster.b().round_trip = 80ms;
    cluster.c().round_trip = 30ms;
    EXPECT_EQ(cluster.without("a"), "b 2450");
}

TEST(Outlook, DoesNotDependOnWhereAndWhenItIsAsked) {
    Cluster cluster;
    cluster.view.local = called("b");
    cluster.stop_agent(cluster.b());
    const auto election = outlook_without(called("a"), cluster.view, cluster.policy).election.value();
    EXPECT_EQ(election.winner, called("c"));
    EXPECT_EQ(election.candidates[0].reasons.at(0).facts.at(0), (Fact{"reach", "silent"}));

    Cluster pair{pair_with_witness()};
    pair.policy.nodes[0].addresses = {{"a", 5432}};
    pair.b().upstream = Address{"a", 5432};
    pair.b().wal_receiver = WalReceiver{"streaming", "a", 5432, {}, Timeline{1}, 0ms};
    EXPECT_TRUE(pair.without("a").starts_with("b "));
}

TEST(Outlook, AWriteBetweenTwoProbesIsNoStalledStream) {
    Cluster cluster;
    auto& to_b = cluster.a().replicas->front();
    auto& to_c = cluster.a().replicas->back();
    cluster.b().wal_receiver = WalReceiver{"streaming", "a", 5432, {}, Timeline{1}, 4s};
    to_b.flushed = position(cluster.b());
    to_b.sent = to_c.flushed = Lsn{to_b.flushed.value().value + 1};
    EXPECT_EQ(cluster.without("c"), "commits_would_wait a;");
    to_b.flushed = to_b.sent;
    EXPECT_EQ(cluster.without("c"), "a 0");
}

TEST(Outlook, CountsOnlyOnASuccessorThatClientsReach) {
    Cluster cluster;
    cluster.reports(cluster.b(), "promises alert=not_routed");
    EXPECT_EQ(cluster.without("a"), "c 850");
    cluster.reports(cluster.c(), "promises alert=not_routed");
    EXPECT_EQ(cluster.without("a"), "not_routed b;not_routed c;");
}

TEST(Outlook, NamesASuccessorWithAnotherDefect) {
    Cluster cluster;
    cluster.reports(cluster.b(), "promises alert=start_would_fail");
    EXPECT_TRUE(cluster.without("a").starts_with("not_serving b;"));
}

TEST(Outlook, NeedsOnePrimary) {
    Cluster cluster;
    cluster.b().role = Role::primary;
    EXPECT_EQ(cluster.without("c"), "many_primaries;");
    cluster.a().role = cluster.b().role = Role::standby;
    EXPECT_EQ(cluster.without("c"), "no_primary;");
    for (auto& node : cluster.view.nodes) node.reach = Reach::silent;
    EXPECT_EQ(cluster.tolerance(), 0);
}

TEST(Outlook, AfterALoss) {
    Cluster cluster;
    cluster.lose(cluster.c());
    EXPECT_EQ(cluster.without("a"), "lease_out_of_reach b;standbys_missing b;commits_would_wait b;");
    EXPECT_EQ(cluster.first_facts("a"), (Facts{{"within_reach", 1}, {"needed", 2}}));
    EXPECT_EQ(cluster.without("b"), "lease_out_of_reach a;commits_would_wait a;");
    EXPECT_EQ(all_outlooks(cluster.view, cluster.policy).size(), 2U);
    EXPECT_EQ(cluster.tolerance(), 0);
}

TEST(Outlook, ThePrimaryNeedsRipeVotes) {
    for (const auto& spoil :
         std::vector<void (*)(Observation&)>{[](Observation& voter) { voter.vote->ripens = true; },
                                             [](Observation& voter) { voter.vote->holder = called("b"); },
                                             [](Observation& voter) { voter.vote.reset(); }}) {
        Cluster cluster;
        spoil(cluster.c());
        EXPECT_EQ(cluster.without("b"), "lease_out_of_reach a;");
        EXPECT_EQ(cluster.without("c"), "a 0");
    }
}

TEST(Outlook, AVoteThatIsNotRenewedIsOfNoUse) {
    Cluster cluster;
    cluster.c().vote->silent = cluster.policy.lease_ttl;
    EXPECT_EQ(cluster.tolerance(), 1);
    EXPECT_TRUE(assess_readiness(cluster.view, cluster.policy).empty());
    *cluster.c().vote->silent += 1ms;
    EXPECT_EQ(cluster.without("b"), "lease_out_of_reach a;");
    EXPECT_EQ(cluster.without("a"), "lease_out_of_reach b;lease_out_of_reach c;");
    const auto alerts = assess_readiness(cluster.view, cluster.policy);
    EXPECT_EQ(std::ranges::count(alerts, AlertCode::agent_cannot_connect, &Alert::code), 1);
}

TEST(Outlook, AFullServerLocksItsAgentOut) {
    Cluster cluster;
    cluster.c().sqlstate = "53300";
    EXPECT_EQ(cluster.tolerance(), 0);

    Cluster five{cluster_of(0b11111, 2)};
    five.policy.nodes[2].nofailover = true;
    five.c().sqlstate = "53300";
    EXPECT_EQ(five.tolerance(), 1);
}

TEST(Outlook, ATimerThatHasStoppedTakesNoPart) {
    Cluster cluster;
    cluster.stop_agent(cluster.c());
    cluster.c().timer_run = TimerRun{1h, ""};
    EXPECT_EQ(cluster.without("a"), "standbys_missing b;commits_would_wait b;");
}

TEST(Outlook, PromisesNoTimeDuringAnOperation) {
    for (const bool is_due : {false, true}) {
        Cluster planned, switching, rebuilding;
        planned.a().planned.emplace().not_before = WallTime{is_due ? 0s : 1s};
        switching.a().switchover.emplace().to = called("b");
        switching.a().switchover->until = rebuilding.a().rebuild.emplace().at = WallTime{is_due ? 1s : -1h};
        for (const auto* cluster : {&planned, &switching, &rebuilding})
            EXPECT_EQ(cluster->without("b"), is_due ? "a" : "a 0");
    }
}

TEST(Outlook, ADamagedStandbyIsTheLastChoice) {
    Cluster cluster;
    cluster.reports(cluster.b(), "promises alert=start_would_fail");
    EXPECT_EQ(switchover_target(cluster.view, {}, cluster.policy), called("c"));
    EXPECT_FALSE(needs_forced_switchover(cluster.b(), cluster.a(), cluster.view));
    cluster.reports(cluster.b(), "promises alert=not_serving");
    EXPECT_FALSE(is_sound(called("b"), cluster.view, cluster.policy));
    EXPECT_TRUE(needs_forced_switchover(cluster.b(), cluster.a(), cluster.view));
}

TEST(Outlook, EveryCandidateNeedsItsLogins) {
    Cluster cluster;
    cluster.log_out(cluster.c(), cluster.b());
    EXPECT_EQ(cluster.without("a"), "standbys_missing b;commits_would_wait b;lease_out_of_reach c;");
    EXPECT_EQ(cluster.first_facts("a"), (Facts{{"in_hand", 1}, {"needed", 2}}));

    Cluster pair{pair_with_witness()};
    pair.view.witnesses[0].vote->stranger = true;
    EXPECT_EQ(pair.without("a"), "lease_out_of_reach b;");
    pair.view.witnesses[0].vote.reset();
    EXPECT_TRUE(pair.without("a").starts_with("b "));
    pair.reports(pair.b(), "no_login=0");
    EXPECT_EQ(pair.without("a"), "lease_out_of_reach b;");
}

TEST(Outlook, StandbysNeedAgentsAndReplication) {
    Cluster cluster;
    cluster.reports(cluster.c(), "promises alert=replication_refused");
    EXPECT_EQ(cluster.without("a"), "commits_would_wait b;");

    Cluster behind;
    behind.stop_streaming(behind.c());
    EXPECT_EQ(behind.without("a"), "standbys_missing b;commits_would_wait b;standbys_missing c;");
    EXPECT_EQ(behind.without("b"), "commits_would_wait a;");

    Cluster unleased{cluster_of(0b11)};
    EXPECT_EQ(unleased.without("a"), "b " + std::to_string(expected_failover(unleased.policy, false, 0ms).count()));
    unleased.b().timer_run = TimerRun{10s, ""};
    EXPECT_EQ(unleased.without("a"), "b");
    unleased.b().timer_run.reset();
    unleased.stop_agent(unleased.b());
    EXPECT_EQ(unleased.without("a"), "agent_missing b;");
}

TEST(Outlook, AMissingAgentDelaysTheElection) {
    Cluster cluster{cluster_of(0b11111, 2)};
    cluster.stop_agent(cluster.a());
    EXPECT_EQ(cluster.without("a"), "b 850");
    cluster.stop_agent(cluster.b());
    EXPECT_EQ(cluster.without("a"), "c");
}

TEST(Outlook, PromisesNeedAMajorityOfTheNodes) {
    auto policy = cluster_of(0b11111, 3);
    policy.witnesses = {called("w"), called("x")};
    Cluster cluster{policy};
    for (auto* standby : {&cluster.view.nodes[3], &cluster.view.nodes[4]}) cluster.lose(*standby);
    EXPECT_EQ(cluster.first_facts("a"), (Facts{{"in_hand", 2}, {"needed", 3}}));
    cluster.a().rules.clear();
    EXPECT_EQ(cluster.without("a"), "commits_would_wait b;commits_would_wait c;");
}

TEST(Outlook, ExplainsWhyNobodyIsElected) {
    Cluster cluster;
    cluster.policy.nodes[1].nofailover = cluster.policy.nodes[2].nofailover = true;
    EXPECT_EQ(cluster.without("a"), "nofailover b;nofailover c;");

    Cluster paused;
    paused.a().pause = paused.b().pause = paused.c().pause = Pause{"alice", "", {}, {}};
    EXPECT_EQ(paused.without("a"), "paused;");

    Cluster manual;
    manual.policy.mode = FailoverMode::manual;
    EXPECT_EQ(manual.without("a"), "manual_mode b;");
    EXPECT_EQ(Cluster{cluster_of(0b1)}.without("a"), "no_primary;");
}

TEST(Outlook, ComparesTheStandbysWithThePrimary) {
    Cluster pair{pair_with_witness()};
    pair.policy.max_lag_bytes = 10;
    pair.a().written = Lsn{110};
    EXPECT_TRUE(pair.without("a").starts_with("b "));
    pair.a().written = Lsn{111};
    EXPECT_EQ(pair.without("a"), "lag_over_max b;");
    pair.policy.max_lag_bytes.reset();
    pair.a().timeline = Timeline{2};
    EXPECT_EQ(pair.without("a"), "older_than_last_seen b;");
}

TEST(Outlook, CommitsWaitUntilALostStandbyIsDropped) {
    Cluster pair{pair_with_witness()};
    pair.policy.sync_degrade_after = 3s;
    pair.policy.scan_period = 200ms;
    pair.policy.probe_timeout = 40ms;
    EXPECT_EQ(pair.without("b"), "a 3240");
    EXPECT_EQ(pair.without("w"), "a 0");
    pair.a().synchronous_standby_names = "";
    EXPECT_EQ(pair.without("b"), "a 0");

    Cluster three{cluster_of(0b111)};
    three.a().replicas->front().sync_state = "sync";
    EXPECT_NE(three.without("b"), "a 0");
    EXPECT_EQ(three.without("c"), "a 0");
    three.policy.nodes[1].synchronous = false;
    EXPECT_NE(three.without("c"), "a 0");
}

TEST(Outlook, OnlyAListedStandbyReplacesALostOneAtOnce) {
    Cluster three{cluster_of(0b111)};
    three.a().synchronous_standby_names = "ANY 1 (c)";
    EXPECT_EQ(three.without("b"), "a 0");
    EXPECT_NE(three.without("c"), "a 0");
    three.a().synchronous_standby_names = "ANY 1 (*)";
    EXPECT_EQ(three.without("c"), "a 0");

    three.policy.sync_mode = SyncMode::off;
    three.a().synchronous_standby_names = "ANY 1 (c, east)";
    EXPECT_EQ(three.without("c"), "commits_would_wait a;");
    three.policy.nodes[0].addresses = {{"a", 5432}};
    three.a().replicas->front().application_name = "east";
    three.b().upstream = Address{"a", 5432};
    three.b().wal_receiver = WalReceiver{"streaming", "a", 5432, {}, Timeline{1}, 0ms};
    EXPECT_EQ(three.without("c"), "a 0");

    Cluster strict;
    strict.a().synchronous_standby_names = "ANY 1 (c)";
    EXPECT_EQ(strict.without("c"), "a 0") << "its agent lists the other one at once";
}

TEST(Outlook, ANewPrimaryWaitsForTheStandbysThatItNamesIfSomeAreLeft) {
    const auto delay = [](Cluster cluster, const char* names) {
        const auto outage = [&] { return outlook_without(called("a"), cluster.view, cluster.policy).outage.value(); };
        const auto without_names = outage();
        cluster.b().synchronous_standby_names = names;
        return outage() - without_names;
    };
    Cluster three{cluster_of(0b111)};
    EXPECT_EQ(delay(Cluster{pair_with_witness()}, "*"), 0ms);
    EXPECT_EQ(delay(three, "*"), 0ms);
    EXPECT_EQ(delay(three, "ANY 2 (a, c)"), three.policy.sync_degrade_after);

    three.policy.nodes[2].maintenance = "disk";
    EXPECT_EQ(delay(three, "ANY 2 (a, c)"), 0ms);
}

TEST(Outlook, AStalledStreamConfirmsNothing) {
    Cluster cluster;
    cluster.c().wal_receiver = WalReceiver{"streaming", "a", 5432, {}, Timeline{1}, 10s};
    EXPECT_EQ(cluster.without("b"), "a 0");
    cluster.a().replicas->back().sent = Lsn{200};
    EXPECT_EQ(cluster.without("b"), "commits_would_wait a;");
}

TEST(Outlook, AStandbyThatRejectsLoginsIsNotCountedOn) {
    Cluster cluster;
    cluster.c().reach = Reach::rejecting;
    EXPECT_EQ(cluster.without("b"), "commits_would_wait a;");

    Cluster five{cluster_of(0b11111, 2)};
    five.c().reach = Reach::rejecting;
    EXPECT_EQ(five.without("a"), "b") << "nor is it taken for a primary that is alive";
}

TEST(Outlook, AWitnessConfirmsNoCommit) {
    Cluster pair{pair_with_witness()};
    pair.stop_streaming(pair.b());
    EXPECT_EQ(pair.without("w"), "a 0");
}

TEST(Outlook, NoLossIsFreeWhileCommitsWait) {
    Cluster pair{cluster_of(0b11, 1, {called("w")})};
    EXPECT_EQ(pair.without("w"), "a 0");
    pair.stop_streaming(pair.b());
    EXPECT_EQ(pair.without("w"), "commits_would_wait a;");
}

TEST(Outlook, AStandbyNeedsItsAgentAlsoWhereTheCandidateHidesItsSessions) {
    Cluster cluster;
    cluster.stop_agent(cluster.c());
    cluster.b().sessions.reset();
    EXPECT_EQ(cluster.without("a"), "standbys_missing b;commits_would_wait b;");
}

TEST(Outlook, UnmanagedNamesAreNeverRelaxed) {
    Cluster cluster{cluster_of(0b111)};
    cluster.policy.sync_mode = SyncMode::off;
    cluster.a().replicas->front().sync_state = "sync";
    EXPECT_EQ(cluster.without("b"), "a");
    cluster.a().synchronous_standby_names = cluster.b().synchronous_standby_names = "ANY 2 (a, b, c)";
    EXPECT_EQ(cluster.without("c"), "commits_would_wait a;");
    EXPECT_EQ(cluster.without("a"), "commits_would_wait b;");
    cluster.policy.sync_mode = SyncMode::automatic;
    EXPECT_TRUE(cluster.without("a").starts_with("b "));
}

TEST(Outlook, VotesAtOneAddressAreLostTogether) {
    Cluster cluster{cluster_of(0b11, 0, {called("w"), called("x")})};
    EXPECT_EQ(all_outlooks(cluster.view, cluster.policy).size(), 4U) << "their addresses are unknown";
    for (auto& witness : cluster.view.witnesses) witness.host = "etcd";
    EXPECT_EQ(all_outlooks(cluster.view, cluster.policy).size(), 3U);
    EXPECT_EQ(cluster.without("w"), "lease_out_of_reach a;");
    ++cluster.view.witnesses[1].port;
    EXPECT_EQ(cluster.without("w"), "a 0");
}

TEST(Tolerance, CountsImpairedVotersAsLost) {
    const auto five = [] { return Cluster{cluster_of(0b11111, 2)}; };
    EXPECT_EQ(five().tolerance(), 2);
    for (const auto& impair : std::vector<void (*)(Cluster&)>{
             [](Cluster& it) { it.lose(it.c()); }, [](Cluster& it) { it.stop_streaming(it.c()); },
             [](Cluster& it) { it.log_out(it.c(), it.b()); },
             [](Cluster& it) { it.reports(it.c(), "promises alert=replication_refused"); }}) {
        auto cluster = five();
        impair(cluster);
        EXPECT_EQ(cluster.tolerance(), 1);
    }

    auto cluster = five();
    for (auto* standby : {&cluster.b(), &cluster.c()}) cluster.log_out(*standby, cluster.a());
    EXPECT_EQ(cluster.tolerance(), 1) << "each single loss is survived";

    Cluster large{cluster_of(0b1111, 0, {called("v"), called("w"), called("x")})};
    EXPECT_EQ(large.tolerance(), 3);
    large.lose(large.view.witnesses[0]);
    EXPECT_EQ(large.tolerance(), 2);
}

TEST(Tolerance, OfAConfiguration) {
    EXPECT_EQ(configured_tolerance(cluster_of(0b11111)), 2);
    EXPECT_EQ(configured_tolerance(cluster_of(0b11111, 1)), 1);
    EXPECT_EQ(configured_tolerance(cluster_of(0b11111, 3)), 1);
    EXPECT_EQ(configured_tolerance(cluster_of(0b1, 1)), 0);
    auto unleased = cluster_of(0b1111);
    unleased.quorum = Quorum::any;
    EXPECT_EQ(configured_tolerance(unleased), 3);
    unleased.nodes[3].nofailover = true;
    EXPECT_EQ(configured_tolerance(unleased), 2);
}

TEST(ExpectedFailover, WaitsForTheLeaseOrTheTimer) {
    auto policy = cluster_of(0b111);
    policy.scan_period = 200ms;
    policy.probe_timeout = 50ms;
    policy.failover_after = 2s;
    policy.lease_ttl = 5s;
    EXPECT_EQ(expected_failover(policy, false, 0ms), 5600ms);
    policy.quorum = Quorum::any;
    EXPECT_EQ(expected_failover(policy, false, 10ms), 2800ms);
}

TEST(Outlook, IncludesTheWaitsThatAreInForce) {
    Cluster cluster;
    cluster.reports(cluster.a(), "promises stalls=1:4000 stalls_end=50 slow_answers=900:99");
    EXPECT_EQ(cluster.without("a"), "b 850");
    EXPECT_TRUE(delays_without(cluster.a(), cluster.view, cluster.policy).empty());

    const FailoverDelay slow{DelayCause::slow_answers, 300ms, WallTime{70s}};
    cluster.reports(cluster.b(), std::string{word_in(with_slow_answers("rules | promises stalls=1:2000", slow))});
    EXPECT_EQ(with_slow_answers("rules", {}), "rules");
    EXPECT_EQ(cluster.without("a"), "b 7150");
    EXPECT_EQ(outlook_without(called("a"), cluster.view, cluster.policy).delays,
              (std::vector{slow, FailoverDelay{DelayCause::stalls, 6s, WallTime{50s}}}));

    Cluster relaxed{cluster_of(0b111)};
    relaxed.reports(relaxed.a(), "stalls=2:4000");
    EXPECT_TRUE(outlook_without(called("a"), relaxed.view, relaxed.policy).delays.empty());

    State state;
    EXPECT_FALSE(end_of_stalls(state, cluster.view));
    state.stalled_at = cluster.view.at - 1min;
    EXPECT_EQ(end_of_stalls(state, cluster.view), cluster.view.taken_at + 4min);
}

TEST(Outlook, WithoutPromisesStrictModeToleratesNoSecondFault) {
    Cluster cluster{cluster_of(0b11111, 2)};
    EXPECT_EQ(cluster.tolerance(), 2);
    for (const auto& node : cluster.view.nodes) cluster.reports(node, "");
    EXPECT_EQ(cluster.tolerance(), 1);
    cluster.policy.quorum = Quorum::any;
    EXPECT_FALSE(is_strict_without_promises(cluster.view, cluster.policy));
}

TEST(Outlook, StatesNoTimeBesideAStandbyThatOnlyTheAgentsSee) {
    Cluster cluster{cluster_of(0b11111, 2)};
    cluster.c().reach = Reach::silent;
    EXPECT_EQ(cluster.without("a"), "b") << "its agent is connected to the others";
    cluster.lose(cluster.c());
    EXPECT_EQ(cluster.without("a"), "b 850");
    cluster.c().reach = Reach::rejecting;
    EXPECT_EQ(cluster.without("a"), "b");
    cluster.stop_streaming(cluster.c());
    EXPECT_EQ(cluster.without("a"), "b 850");
}

TEST(Outlook, PromisesNothingByAnOutdatedMembership) {
    Cluster cluster;
    cluster.view.local = called("c");
    cluster.policy.members = Edition{9, 1};
    EXPECT_EQ(cluster.without("a"), "b 850");
    cluster.a().members = Edition{9, 2};
    EXPECT_EQ(cluster.without("a"), "members_changed c;");
    EXPECT_EQ(cluster.tolerance(), 0);
    cluster.policy.members = Edition{};
    EXPECT_EQ(cluster.without("a"), "b 850") << "a monitor with a file of its own";
}

TEST(Outlook, AnOpenSessionProvesNoNewLogin) {
    for (const auto* rejecting : {"a", "c", "w"}) {
        Cluster cluster{cluster_of(0b111, 1, {called("w")})};
        cluster.a().rules[agent_session(called("b"))] = with_failed_logins("rules", cluster.view, {called(rejecting)});
        for (const auto* voter : cluster.view.voters())
            EXPECT_EQ(is_logged_in(cluster.b(), *voter, cluster.view), voter->node != called(rejecting)) << rejecting;
    }
}

TEST(Evidence, AnInterruptedChangeAndTheCommitsThatItHoldsRaiseAlerts) {
    Cluster cluster;
    const auto raises = [&](AlertCode code) {
        return std::ranges::count(assess(cluster.view, cluster.policy), code, &Alert::code);
    };
    EXPECT_EQ(raises(AlertCode::change_unfinished), 0);
    const SyncRules holds{SyncMode::quorum, 1, true, true};
    Transition{called("a"), holds, holds, 0ms, {called("a"), called("c")}}.apply_to(cluster.policy);
    EXPECT_EQ(raises(AlertCode::change_unfinished), 1);
    cluster.a().sessions->emplace_back("pgcm-lock/join");
    EXPECT_EQ(raises(AlertCode::change_unfinished), 0);
    for (const auto& node : cluster.policy.nodes) EXPECT_EQ(node.nofailover, node.name == called("c"));

    cluster.a().commit_wait = 6s;
    EXPECT_EQ(raises(AlertCode::commits_wait), 1);
    cluster.a().sessions->pop_back();
    EXPECT_EQ(assess_readiness(cluster.view, cluster.policy).at(0).severity, Severity::warning);
    cluster.policy.sync_degrade_after = 6s;
    EXPECT_EQ(raises(AlertCode::commits_wait), 0);
    EXPECT_EQ(assess_readiness(cluster.view, cluster.policy).at(0).severity, Severity::notice);
}

TEST(Evidence, AFailoverSlotNeedsAPersistentCopyOnEachStandby) {
    Cluster cluster;
    cluster.a().failover_slots = {{"orders", false, true}};
    cluster.b().failover_slots = {{"orders", true, false}};
    cluster.c().failover_slots = {{"orders", true, true}};
    const auto alert = assess_logical_slots(cluster.view).value();
    EXPECT_EQ(alert.severity, Severity::warning);
    EXPECT_EQ(alert.facts, (Facts{{"slots", "orders"}, {"standbys", "b"}, {"unready", "orders"}}));
    EXPECT_FALSE(assess_logical_slots(cluster.view, called("c")));
    cluster.a().inventory.emplace().slots = {{"orders", false, true, {}, {}, {}}};
    cluster.b().inventory.emplace();
    cluster.lose(cluster.b());
    EXPECT_FALSE(assess_logical_slots(cluster.view));
}

TEST(Evidence, ASwitchoverNeedsTheAgentsOfItsTargetAndOfEnoughOthers) {
    Cluster cluster{cluster_of(0b11111, 2)};
    cluster.view.local = called("a");
    State state;
    const auto missing = [&](std::string_view silent) {
        const auto responds = [&](const NodeName& node) { return silent.find(node.str()) == std::string_view::npos; };
        return agents_for_switchover(cluster.view, state, cluster.policy, called("c"))
            .missing(responds)
            .value_or(NodeName{})
            .str();
    };
    EXPECT_EQ(missing("bcde"), "");
    state.by_promises = true;
    EXPECT_EQ(agents_for_switchover(cluster.view, state, cluster.policy, called("c")).nodes.size(), 4U);
    EXPECT_EQ(missing("c"), "c");
    EXPECT_EQ(missing("b"), "");
    EXPECT_EQ(missing("bd"), "d");
    cluster.stop_agent(cluster.b());
    EXPECT_EQ(missing("bd"), "") << "the target adopts b";
}

}  // namespace pgcm::failover::outlook_test
