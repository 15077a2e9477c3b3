// When actions begin, and what their results change.
#include "failover/sites.hpp"
#include "stepped_agent.hpp"

namespace pgcm::failover::action_sequence_test {
namespace {

// It does not stream from the primary b yet.
struct Standby : SteppedAgent {
    Standby() : SteppedAgent(Quorum::any) { be_standby_of_b(); }
    // An action that precedes all others of its decision.
    Action begin_setting() {
        local().wal_retrieve_retry_interval = "5s";
        return begin(ActionKind::set_retry_interval);
    }
    void lose_primary() {
        b().reach = Reach::refused;
        turn();
    }
    void begin_promotion() {
        lose_primary();
        now += failover.policy().failover_after;
        begin(ActionKind::promote);
    }
    bool has_failure(const std::string& action) const { return failover.failures().contains(action); }
};

TEST(ActionQueue, runs_each_action_once) {
    Standby agent;
    agent.learn(ActionEnded{agent.begin_setting()});
    ASSERT_TRUE(agent.begins(ActionKind::follow));
    EXPECT_FALSE(agent.learn(ActionEnded{*agent.last.begin}).begin);
}

TEST(ActionQueue, is_dropped_after_an_action_that_failed_or_never_ran) {
    Standby failed;
    failed.fail(failed.begin_setting());
    EXPECT_FALSE(failed.last.begin);
    Standby skipped;
    EXPECT_FALSE(skipped.learn(ActionEnded{skipped.begin_setting(), {}, false}).begin);
}

TEST(ActionQueue, waits_for_a_probe_after_the_last_action) {
    Standby agent;
    const auto follow = agent.begin(ActionKind::follow);
    agent.now += 100ms;
    agent.learn(ActionEnded{follow});
    EXPECT_FALSE(agent.learn(ScanPeriodOver{}).begin);
    agent.local().asked_at = agent.now;
    EXPECT_EQ(agent.learn(NodeSeen{}).begin, follow);
}

TEST(ActionQueue, also_waits_for_a_check_of_the_data_directory_if_the_server_is_down) {
    Standby agent;
    agent.be_down();
    agent.view.host->directory_role = DataDirectoryRole::primary;
    const auto rejoin = agent.begin(ActionKind::rejoin);
    agent.now += 100ms;
    agent.learn(ActionEnded{rejoin});
    agent.local().asked_at = agent.now;
    EXPECT_FALSE(agent.learn(NodeSeen{}).begin);
    agent.view.host->looked_at = agent.now;
    EXPECT_EQ(agent.learn(HostSeen{}).begin, rejoin);
}

TEST(ActionResult, of_a_follow_counts_as_neither_start_nor_switchover) {
    Standby agent;
    agent.learn(ActionEnded{agent.begin(ActionKind::follow)});
    EXPECT_FALSE(agent.state().local_started_at);
    EXPECT_EQ(agent.state().starts_in_vain, 0);
    EXPECT_FALSE(agent.state().tried);
}

TEST(ActionResult, of_a_follow_starts_no_timer_if_the_standby_streams_already) {
    Standby agent;
    const auto follow = agent.begin(ActionKind::follow);
    agent.stream_from_b();
    agent.turn();
    agent.learn(ActionEnded{follow});
    EXPECT_FALSE(agent.state().not_following_since);
}

TEST(ActionResult, of_a_setting_does_not_hide_that_the_standby_has_diverged) {
    Standby agent;
    agent.fail(agent.begin(ActionKind::follow), ErrorCode::parted);
    agent.now += 1s;
    agent.learn(ActionEnded{agent.begin_setting()});
    EXPECT_EQ(agent.state().parted_from, called("b"));
    EXPECT_EQ(agent.state().not_following_since, start);
}

TEST(ActionBackoff, applies_to_a_checked_rejoin_that_fails_for_another_cause_than_commits) {
    Standby agent;
    agent.fail(agent.begin(ActionKind::follow), ErrorCode::parted);
    auto rejoin = agent.begin(ActionKind::rejoin);
    rejoin.value = unless_it_has_commits;
    agent.fail(rejoin);
    EXPECT_TRUE(agent.has_failure("rejoin"));
}

TEST(ActionBackoff, applies_to_a_rejoin_that_finds_diverged_wal_and_ends_with_streaming) {
    Standby agent;
    agent.fail(agent.begin(ActionKind::follow), ErrorCode::parted);
    agent.fail(agent.begin(ActionKind::rejoin), ErrorCode::parted);
    EXPECT_TRUE(agent.turn().actions.empty());

    agent.stream_from_b();
    agent.turn();
    EXPECT_FALSE(agent.has_failure("rejoin"));
    EXPECT_FALSE(agent.state().parted_from);
}

TEST(ActionBackoff, grows_for_a_follow_that_fails_while_the_standby_streams_under_another_name) {
    PromisingAgent agent;
    agent.b().reach = Reach::accepting;
    agent.b().mark = agent.local().mark;
    agent.b().replicas = {Replica{"walreceiver", {}, "streaming", {}, {}, {}, {}}};
    agent.local().server_version = 150000;
    agent.local().wal_receiver = WalReceiver{"streaming", "b", 5432, {}, Timeline{1}, 0ms};

    for (const auto pause : {1s, 2s}) {
        agent.fail(agent.begin(ActionKind::follow));
        agent.turn();
        EXPECT_EQ(agent.state().not_before.at("follow"), agent.now + pause);
        agent.now += pause;
    }
}

TEST(ActionBackoff, applies_to_a_former_primary_until_it_accepts_connections_as_a_standby) {
    SteppedAgent agent;
    agent.be_down();
    for (int attempt = 0; attempt < 2; ++attempt) {
        agent.now += 100ms;
        agent.learn(ActionEnded{agent.begin(ActionKind::start_as_standby)});
        EXPECT_EQ(agent.state().local_started_at, agent.now);
    }
    EXPECT_TRUE(agent.state().not_before.contains("start_as_standby"));

    agent.be_standby();
    agent.local().reach = Reach::accepting;
    agent.turn();
    EXPECT_TRUE(agent.state().not_before.empty());
}

TEST(ActionBackoff, does_not_end_because_the_primary_is_lost) {
    Standby agent;
    agent.fail(agent.begin(ActionKind::follow));
    agent.lose_primary();
    EXPECT_TRUE(agent.has_failure("follow"));
}

TEST(ActionBackoff, grows_on_a_streaming_standby_that_still_needs_the_action) {
    Standby agent;
    agent.stream_from_b();
    agent.b().failover_slots = {{"subscription"}};
    agent.local().syncs_slots = true;
    agent.local().primary_conninfo = "host=b";  // slot synchronization needs a dbname
    for (const auto pause : {1s, 2s, 4s}) {
        const auto follow = agent.begin(ActionKind::follow);
        agent.turn();
        agent.fail(follow);
        agent.turn();
        EXPECT_EQ(agent.state().not_before.at("follow"), agent.now + pause);
        agent.now += pause;
    }
}

TEST(ActionBackoff, ends_with_streaming_whether_another_action_is_due_or_delayed) {
    for (const auto elapsed : {0s, 1s}) {
        Standby agent;
        agent.fail(agent.begin(ActionKind::follow));
        agent.fail(agent.begin_setting());
        agent.now += elapsed;
        agent.stream_from_b();
        agent.turn();
        EXPECT_FALSE(agent.has_failure("follow"));
        EXPECT_TRUE(agent.has_failure("set_retry_interval"));
    }
}

TEST(ActionBackoff, takes_a_standby_for_recovered_when_it_streams_and_accepts_connections) {
    Standby agent;
    EXPECT_FALSE(agent.failover.has_come_through(agent.view));
    agent.stream_from_b();
    EXPECT_TRUE(agent.failover.has_come_through(agent.view));
    agent.local().reach = Reach::rejecting;
    EXPECT_FALSE(agent.failover.has_come_through(agent.view));
}

TEST(ActionBackoff, is_not_caused_by_a_hook_that_agrees) {
    Standby agent;
    agent.begin_promotion();
    agent.learn(HookReplied{});
    EXPECT_TRUE(agent.state().not_before.empty());
}

TEST(LastPromotionCheck, fails_if_the_primary_is_back) {
    Standby agent;
    agent.begin_promotion();
    agent.b().reach = Reach::accepting;
    agent.turn();
    EXPECT_FALSE(agent.failover.may_promote(agent.now));
}

TEST(LastPromotionCheck, fails_if_a_node_with_a_newer_timeline_is_back) {
    Standby agent;
    agent.c().timeline = Timeline{2};
    agent.lose_primary();
    agent.c().reach = Reach::stalled;
    agent.begin_promotion();
    agent.c().reach = Reach::accepting;
    agent.turn();
    EXPECT_FALSE(agent.failover.may_promote(agent.now));
}

TEST(LastPromotionCheck, ignores_the_timeline_of_another_cluster) {
    Standby agent;
    agent.b().system_identifier = 1;
    agent.stream_from_b();
    agent.turn();
    agent.begin_promotion();
    agent.c().system_identifier = 2;
    agent.c().timeline = Timeline{9};
    agent.turn();
    EXPECT_TRUE(agent.failover.may_promote(agent.now));
}

TEST(AgentWakeup, follows_every_answer_to_a_requested_probe_up_to_its_timeout) {
    Standby agent;
    agent.lose_primary();
    ASSERT_TRUE(agent.last.look_now);
    EXPECT_TRUE(agent.learn(NodeSeen{false}).turn);
    agent.now += agent.failover.policy().probe_timeout;
    EXPECT_TRUE(agent.learn(NodeSeen{false}).turn);
}

TEST(AgentWakeup, never_causes_a_busy_loop) {
    Standby agent;
    agent.lose_primary();
    agent.now = agent.last.wake_at.value() - 1ns;
    agent.turn();
    EXPECT_EQ(agent.last.wake_at, agent.now + 1ms);

    agent.now += 1ms;
    agent.c().reach = Reach::unknown;
    EXPECT_FALSE(agent.learn(WokenUp{}).wake_at) << "the timer is spent, although nothing could be decided";
}

}  // namespace
}  // namespace pgcm::failover::action_sequence_test
