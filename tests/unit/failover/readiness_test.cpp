#include "failover/readiness.hpp"

#include "failover/agent_reports.hpp"
#include "failover/alerts.hpp"
#include "failover/promises.hpp"
#include "small_cluster.hpp"

namespace pgcm::failover {
namespace {

struct Readiness : testing::Test, SmallCluster {
    Readiness() {
        for (auto& node : view.nodes)
            node.sessions = {agent_session(a().node), agent_session(b().node), agent_session(c().node)};
        policy.mode = FailoverMode::manual;  // outlook_test.cpp has the failovers
    }

    std::string alerts() const {
        std::string text;
        for (const auto& alert : assess_readiness(view, policy))
            text += std::string(name_of(alert.code)) + " " + alert.node->str() + ";";
        return text;
    }
};

TEST_F(Readiness, MissingAgent) {
    EXPECT_EQ(alerts(), "");
    for (auto& node : view.nodes) std::erase(*node.sessions, agent_session(c().node));
    EXPECT_EQ(alerts(), "agent_missing c;");
    EXPECT_EQ(std::ranges::count(assess(view, policy), AlertCode::agent_missing, &Alert::code), 1);
    stop(c());
    EXPECT_EQ(alerts(), "");
}

TEST_F(Readiness, AnAsynchronousClusterLacksNoSynchronousStandby) {
    policy.sync_mode = SyncMode::automatic;
    EXPECT_EQ(std::ranges::count(assess(view, policy), AlertCode::sync_degraded, &Alert::code), 1);
    for (auto& node : policy.nodes) node.synchronous = false;
    EXPECT_EQ(std::ranges::count(assess(view, policy), AlertCode::sync_degraded, &Alert::code), 0);
}

TEST_F(Readiness, AMissingAgentMayBeHeld) {
    for (auto& node : view.nodes) std::erase(*node.sessions, agent_session(c().node));
    view.planned.emplace();
    EXPECT_EQ(assess_readiness(view, policy).front().facts, (Facts{{"may_be_held", true}}));
}

TEST_F(Readiness, NoAgentAtAll) {
    for (auto& node : view.nodes) node.sessions->clear();
    EXPECT_EQ(alerts(), "");
    policy.quorum = Quorum::majority;
    EXPECT_EQ(alerts(), "agent_missing a;agent_missing b;agent_missing c;");
    policy.quorum = Quorum::any;
    policy.members = Edition{1, 1};
    EXPECT_EQ(alerts(), "agent_missing a;agent_missing b;agent_missing c;");
}

TEST_F(Readiness, HiddenStatusEndsPromises) {
    policy.quorum = Quorum::majority;
    policy.sync_mode = SyncMode::quorum;
    policy.sync_strict = true;
    EXPECT_EQ(can_promise(view, policy), true);
    b().hides_agent_status = true;
    EXPECT_EQ(can_promise(view, policy), false);
    EXPECT_EQ(alerts(), "agent_status_hidden b;");
}

TEST_F(Readiness, HostAlertsReachOtherHosts) {
    Alerts own;
    for (const auto code : {AlertCode::disk_full, AlertCode::wal_diverged, AlertCode::hook_failed}) {
        own.push_back({code, Severity::warning, {}, {}});
        EXPECT_EQ(is_host_alert(code), code != AlertCode::hook_failed);
    }
    const auto message = with_host_alerts("rules", own, view);
    EXPECT_EQ(message, "rules | alert=disk_full alert=wal_diverged");
    EXPECT_EQ(read_word(word_in(message), {}), Word{});
    a().rules = {{agent_session(b().node), message}, {agent_session(c().node), message}};
    EXPECT_EQ(alerts(), "disk_full b;wal_diverged b;disk_full c;wal_diverged c;");
}

TEST_F(Readiness, OnlyRulesThatLockClientsOutMustBeEqual) {
    b().hba_rules = {{3, "app", false}, {4, "reports", false}};
    EXPECT_EQ(alerts(), "");
    a().hba_rules = {{1, "no reports", true}, {2, "app", false}};
    EXPECT_EQ(alerts(), "");
    b().hba_rules->push_back({5, "no app", true});
    c().hba_rules.emplace();
    ASSERT_EQ(alerts(), "hba_differs b;hba_differs c;");
    EXPECT_EQ(assess_readiness(view, policy).back().facts, (Facts{{"line", 2}, {"only_on", "a"}}));
    policy.nodes[2].nofailover = true;
    EXPECT_EQ(alerts(), "hba_differs b;");
    view.nodes.pop_back();
    policy.nodes[2].nofailover = false;
    EXPECT_EQ(alerts(), "hba_differs b;");
}

TEST_F(Readiness, AFailedPoolerIsAnAlertOfTheHost) {
    const auto message = with_host_alerts("rules", {{AlertCode::pooler_failed, Severity::warning, {}, {}}}, view);
    a().rules = {{agent_session(c().node), message}};
    EXPECT_EQ(alerts(), "pooler_failed c;");
}

TEST_F(Readiness, MaintenanceIsANoticeAlsoWithoutAPrimary) {
    policy.nodes[2].maintenance = "alice: new disk";
    const Alerts notice{{AlertCode::maintenance, Severity::notice, called("c"), {{"why", "alice: new disk"}}}};
    EXPECT_EQ(assess_readiness(view, policy), notice);
    stop(a());
    stop(c());
    EXPECT_EQ(assess_readiness(view, policy), notice);
    policy.nodes.pop_back();
    EXPECT_EQ(alerts(), "");
}

TEST_F(Readiness, APlannedOperationIsScheduledUntilItsFirstStep) {
    const auto notice = [](const std::string& phase, const Fact& detail) {
        const Facts facts{{"title", "switchover"}, {"by", "alice"}, {"state", phase}, detail};
        return Alerts{{AlertCode::operation_planned, Severity::notice, std::nullopt, facts}};
    };
    b().planned = PlannedSummary{"id", "switchover", "alice", WallTime{1h}, ""};
    EXPECT_EQ(assess_readiness(view, policy), Alerts{}) << "only the primary's catalog is current";

    a().planned = b().planned;
    EXPECT_EQ(assess_readiness(view, policy), notice("scheduled", {"not_before", format_time(WallTime{1h})}));
    a().planned->step = "drain";
    EXPECT_EQ(assess_readiness(view, policy), notice("in progress", {"step", "drain"}));
    a().planned = PlannedSummary{"id", "switchover", "alice", std::nullopt, ""};
    EXPECT_EQ(assess_readiness(view, policy), notice("in progress", {"step", ""}));
}

TEST_F(Readiness, AlertsOfAReload) {
    std::string names;
    for (const auto& [code, name] : enum_names<AlertCode>)
        if (is_caused_by_reload(code)) names += std::string(name) + " ";
    EXPECT_EQ(names, "primary_without_lease configuration_differs agent_missing agent_cannot_connect ");
}

}  // namespace
}  // namespace pgcm::failover
