#include "failover/agent_reports.hpp"

#include <gtest/gtest.h>

#include "failover/alerts.hpp"
#include "failover/membership/recovery.hpp"
#include "failover/readiness.hpp"
#include "model/agent_status.hpp"
#include "watched_cluster.hpp"

namespace pgcm::failover::agent_reports_test {

struct AgentReports : testing::Test, WatchedCluster {
    static Alert alert(AlertCode code, const std::string& message, Severity severity = Severity::warning) {
        return {code, severity, called("b"), {{"message", message}}};
    }
    // As another host reads them.
    Alerts sent(const Alerts& alerts) {
        a().rules[agent_session(b().node)] = with_host_alerts("rules", alerts, view);
        return host_alerts_of(b(), view);
    }
    std::string readiness() const {
        std::string text;
        for (const auto& one : assess_readiness(view, policy))
            text +=
                std::string{name_of(one.severity)} + " " + std::string{name_of(one.code)} + " " + one.node->str() + ";";
        return text;
    }
};

TEST_F(AgentReports, CarryAnyTextAndTheSeverity) {
    const Alerts alerts{alert(AlertCode::server_exited, "FATAL:  \"a|b\" */ 100% + \\ \xc3\xa4\n"),
                        alert(AlertCode::upgrade_unfinished, "later", Severity::notice)};
    EXPECT_EQ(sent(alerts), alerts);
    EXPECT_EQ(a().rules[agent_session(b().node)].find("*/"), std::string::npos);
    EXPECT_EQ(decode_status_text("%4%zz%"), "%4%zz%");
}

TEST_F(AgentReports, KeepTheServersWordsOfALongMessage) {
    const auto sent_text = [&](const std::string& text) {
        return std::get<std::string>(sent({alert(AlertCode::operation_failed, text)}).at(0).facts.at(0).value);
    };
    const std::string fits = std::string(234, 'x') + "FATAL:";
    EXPECT_EQ(sent_text(fits), fits);
    EXPECT_EQ(sent_text(fits + "y"), "FATAL:y");
    EXPECT_EQ(sent_text(std::string(240, 'x') + "PANIC: FATAL:"), "PANIC: FATAL:");
    EXPECT_EQ(sent_text(std::string(300, 'x')), std::string(240, 'x'));
}

TEST_F(AgentReports, FitTheSmallestServer) {
    const Alerts alerts{alert(AlertCode::server_exited, "abcdef"), alert(AlertCode::disk_full, "")};
    const auto with_capacity = [&](int capacity) {
        c().status_capacity = capacity;
        return with_host_alerts("rules", alerts, view);
    };
    EXPECT_EQ(with_capacity(103), "rules | alert=server_exited alert=disk_full why.server_exited=abc");
    EXPECT_EQ(with_capacity(63), "rules | alert=server_exited");
    EXPECT_EQ(with_capacity(62), "rules | alert=disk_full");
    EXPECT_EQ(with_capacity(10), "rules");
}

TEST_F(AgentReports, ListTheWitnessesWithoutALogin) {
    WatchedCluster cluster{cluster_of(0b11, 0, {called("v"), called("w"), called("x"), called("y")})};
    auto seen_by_b = cluster.view;
    seen_by_b.witnesses[1].reach = Reach::rejecting;
    seen_by_b.witnesses[2].reach = Reach::unknown;
    seen_by_b.witnesses[3].reach = Reach::silent;
    const auto message = with_failed_logins("rules", seen_by_b);
    EXPECT_EQ(message, "rules | no_login=1,3");

    cluster.a().rules[agent_session(called("b"))] = message;
    std::string logins;
    for (const auto& witness : cluster.view.witnesses)
        if (is_logged_in(cluster.b(), witness, cluster.view)) logins += witness.node.str();
    EXPECT_EQ(logins, "vx");
}

TEST_F(AgentReports, ATimerStandsForAnAgent) {
    policy.quorum = Quorum::any;
    policy.members = {};
    for (const auto& node : view.nodes) stop_agent(node);
    EXPECT_FALSE(expects_agents(view, policy));

    b().timer_run = TimerRun{150s, "rules | alert=pooler_failed"};
    EXPECT_FALSE(expects_agents(view, policy));
    a().timer_run = TimerRun{1h, ""};
    lose(c());
    EXPECT_TRUE(expects_agents(view, policy));
    EXPECT_TRUE(has_agent(b(), view, policy));
    EXPECT_TRUE(is_logged_in(b(), a(), view));
    EXPECT_EQ(host_alerts_of(b(), view).at(0).code, AlertCode::pooler_failed);
    b().timer_run->age += 1ms;
    EXPECT_FALSE(has_agent(b(), view, policy));
    EXPECT_FALSE(expects_agents(view, policy));
    policy.failover_after = 51s;
    EXPECT_TRUE(has_agent(b(), view, policy));
}

TEST_F(AgentReports, HiddenSessionsProveNothing) {
    stop_agent(c());
    c().sessions.reset();
    EXPECT_TRUE(has_agent(c(), view, policy));
    EXPECT_TRUE(is_logged_in(b(), c(), view));
}

using EvidenceAlerts = AgentReports;

TEST_F(EvidenceAlerts, AMissingLoginDefeatsTheFailover) {
    EXPECT_EQ(readiness(), "");
    log_out(c(), b());
    ASSERT_EQ(readiness(), "warning agent_cannot_connect c;warning failover_impossible a;");
    const auto alerts = assess_readiness(view, policy);
    EXPECT_EQ(alerts[0].facts, (Facts{{"server", "b"}}));
    EXPECT_EQ(alerts[1].facts, (Facts{{"rule", "standbys_missing"}, {"about", "b"}, {"in_hand", 1}, {"needed", 2}}));
}

TEST_F(EvidenceAlerts, NoFailoverIsMissedWhereNoneIsWanted) {
    lose(c());
    EXPECT_EQ(readiness(), "warning failover_impossible a;");
    policy.mode = FailoverMode::manual;
    EXPECT_EQ(readiness(), "");
    policy.mode = FailoverMode::automatic;
    policy.sync_count = 2;
    EXPECT_EQ(readiness(), "");
    policy.sync_count = 1;
    a().pause = b().pause = Pause{"alice", "", {}, {}};
    EXPECT_EQ(readiness(), "");
}

TEST_F(EvidenceAlerts, WeakDurabilityUnderStrict) {
    a().weak_durability = b().weak_durability = {{"synchronous_commit", "remote_write", ""}, {"fsync", "off", ""}};
    EXPECT_EQ(readiness(), "critical commits_not_durable a;warning commits_not_durable b;");
    EXPECT_EQ(assess_readiness(view, policy)[0].facts,
              (Facts{{"setting", "synchronous_commit"}, {"value", "remote_write"}}));

    a().weak_durability = b().weak_durability = {{"synchronous_commit", "off", "role app"}};
    EXPECT_EQ(readiness(), "warning commits_not_durable a;");
    EXPECT_EQ(assess_readiness(view, policy)[0].facts.back(), (Fact{"scope", "role app"}));
}

TEST_F(EvidenceAlerts, ANonPromotableStandbyMayDoWithoutFsync) {
    auto& copy = view.copies.emplace_back(c());
    copy.node = policy.copies.emplace_back().name = called("d");
    copy.weak_durability = {{"fsync", "off", ""}};
    EXPECT_EQ(readiness().find("commits_not_durable"), std::string::npos);
}

TEST_F(EvidenceAlerts, ALoneServerIsAWarningOnlyAfterARecovery) {
    view.nodes.resize(1);
    policy.nodes.resize(1);
    policy.instance = "sales";
    const auto no_standby = [&] {
        const auto alerts = assess(view, policy);
        const auto found = std::ranges::find(alerts, AlertCode::no_standby, &Alert::code);
        return found != alerts.end() ? std::optional{*found} : std::nullopt;
    };
    EXPECT_EQ(no_standby(), (Alert{AlertCode::no_standby, Severity::notice, {}, {}, "sales"}));
    policy.members.term = recovery_term_step;
    EXPECT_EQ(no_standby().value().severity, Severity::warning);
    policy.members.term += single_restore_offset;
    EXPECT_EQ(no_standby().value().severity, Severity::notice);
}

TEST_F(EvidenceAlerts, WeakDurabilityWithoutStrict) {
    policy.sync_strict = false;
    const auto alerts_with = [&](const WeakDurability& weakness) {
        a().weak_durability = {weakness};
        return readiness() == "critical commits_not_durable a;";
    };
    EXPECT_TRUE(alerts_with({"synchronous_commit", "local", ""}));
    EXPECT_FALSE(alerts_with({"synchronous_commit", "remote_write", ""}));
    a().weak_durability = {{"synchronous_commit", "off", "role app"}};
    EXPECT_EQ(readiness(), "");

    policy.nodes[1].synchronous = false;
    EXPECT_TRUE(alerts_with({"synchronous_commit", "off", ""}));
    policy.nodes[2].synchronous = false;
    EXPECT_FALSE(alerts_with({"synchronous_commit", "off", ""}));
    policy.nodes[1].synchronous = policy.nodes[2].synchronous = true;
    policy.sync_mode = SyncMode::off;
    EXPECT_FALSE(alerts_with({"synchronous_commit", "off", ""}));
    EXPECT_TRUE(alerts_with({"fsync", "off", ""}));
}

TEST_F(EvidenceAlerts, AnArchiveThatStallsForAMinute) {
    a().archive_stall = 60s - 1ms;
    EXPECT_EQ(readiness(), "");
    a().archive_stall = 60s;
    EXPECT_EQ(readiness(), "warning archive_failing a;");
}

TEST_F(EvidenceAlerts, HostsRespondIfTheyRefuseOrStream) {
    b().reach = Reach::silent;
    c().reach = Reach::unresolved;
    EXPECT_TRUE(majority_responds(view));
    a().replicas->clear();
    EXPECT_FALSE(majority_responds(view));
    c().reach = Reach::refused;
    EXPECT_TRUE(majority_responds(view));
}

TEST(UnsyncedFiles, WeakenTheDurabilityOfThatNode) {
    WatchedCluster cluster;
    cluster.reports(cluster.b(), with_unsynced_files("promises"));
    EXPECT_TRUE(weak_durability_of(cluster.a(), cluster.view).empty());
    EXPECT_EQ(weak_durability_of(cluster.b(), cluster.view).at(0), (WeakDurability{"fsync", "not yet in effect", ""}));

    cluster.b().weak_durability = {{"fsync", "off", ""}};
    EXPECT_EQ(weak_durability_of(cluster.b(), cluster.view).at(0).value, "off");
}

}  // namespace pgcm::failover::agent_reports_test
