// How the agent of a primary steps down (PROTOCOL.md, "Switchover").
#include "failover/rules.hpp"
#include "stepped_agent.hpp"

namespace pgcm::failover::hand_over_steps_test {
namespace {

// b could take over.
struct Primary : SteppedAgent {
    static Policy slow_probes() {
        auto policy = three(Quorum::majority);
        policy.probe_timeout = 3s;
        return policy;
    }
    Primary() : SteppedAgent(slow_probes(), {}) {
        local().written = b().received = Lsn{0x5000};
        local().replicas = {Replica{"b", {}, "streaming", {}, {}, {}, {}}};
        local().sessions = {agent_session(called("a")), agent_session(called("b"))};
        local().rules[agent_session(called("b"))] = rules_of(failover.policy());
        win();
    }
    Action ask() {
        local().switchover = SwitchoverRequest{"id", called("a"), called("b"), Timeline{1}, {}, {}, WallTime{1h}, {}};
        return begin(ActionKind::switchover);
    }
    Action hand_over() {
        auto action = ask();
        vote();
        learn(HandsOver{called("b")});
        return action;
    }
};

TEST(HandOverSteps, are_cancelled_only_by_a_later_probe_that_finds_the_primary_running) {
    Primary agent;
    agent.hand_over();
    EXPECT_TRUE(agent.failover.hands_over());
    agent.now += 1ms;
    agent.turn();
    EXPECT_FALSE(agent.failover.hands_over());
}

TEST(HandOverSteps, leave_nothing_to_fence_though_no_inspection_saw_the_server_stopped) {
    Primary agent;
    agent.local().switchover = SwitchoverRequest{"id", called("a"), called("b"), Timeline{1}, {}, {}, WallTime{1h}, {}};
    const auto switchover = agent.begin(ActionKind::switchover);
    agent.local().reach = Reach::refused;
    agent.turn();  // the server is still shutting down

    agent.now += 100ms;
    agent.learn(HandsOver{called("b")});
    agent.learn(LeaseFileWritten{});
    agent.vote();
    agent.learn(ActionEnded{switchover});
    agent.show_votes_for("b", 9);
    agent.learn(NodeSeen{true});
    EXPECT_FALSE(agent.state().serving_since);
    EXPECT_FALSE(agent.begins(ActionKind::fence));
}

TEST(HandOverSteps, end_with_a_failed_switchover_whose_cause_is_recorded) {
    Primary agent;
    const auto switchover = agent.hand_over();
    agent.learn(LeaseFileWritten{});
    agent.fail(switchover);
    EXPECT_EQ(agent.state().tried, (TriedSwitchover{"id", "the cause", agent.now}));
    EXPECT_FALSE(agent.failover.hands_over());
    EXPECT_FALSE(agent.state().hands_over_since);
}

TEST(HandOverSteps, are_not_tried_if_other_work_came_first) {
    Primary agent;
    agent.learn(ActionEnded{agent.ask(), {}, false});
    EXPECT_FALSE(agent.state().tried);

    agent.now += 1ms;
    agent.fail(agent.ask());
    agent.now += 1ms;
    agent.learn(ActionEnded{agent.begin(ActionKind::decline_switchover), {}, false});
    EXPECT_TRUE(agent.state().tried);
}

TEST(HandOverSteps, do_not_take_a_timeout_for_proof_that_the_target_stayed_a_standby) {
    Primary agent;
    agent.fail(agent.hand_over(), ErrorCode::timeout);
    EXPECT_EQ(agent.state().tried, (TriedSwitchover{"id", "", agent.now}));
}

TEST(HandOverSteps, hold_the_locks_while_the_lease_file_is_being_written) {
    Primary agent;
    agent.hand_over();
    const auto deadline = agent.now + agent.failover.policy().probe_timeout;
    agent.now = deadline - 1ms;
    EXPECT_TRUE(agent.learn(WokenUp{}).ask.empty());
    EXPECT_EQ(agent.last.wake_at, deadline);
    EXPECT_EQ(agent.learn(LeaseFileWritten{}).ask.at(0).ask.to, called("b"));
}

TEST(HandOverSteps, write_an_unchanged_lease_file_again_for_another_target) {
    Primary agent;
    agent.hand_over();
    agent.learn(LeaseFileWritten{false});
    const auto record = agent.failover.lease()->record();
    const auto file = agent.learn(HandsOver{called("c")}).lease_file.value();
    EXPECT_TRUE(file.awaited);
    EXPECT_EQ(file.record, record);
}

TEST(HandOverSteps, record_when_an_unhealthy_primary_stepped_down) {
    Primary agent;
    agent.view.taken_at = WallTime{5h};
    agent.view.host->disk_error = "no space left";
    agent.pass(agent.failover.policy().sick_after + 1s);
    ASSERT_EQ(agent.state().operation, "give_way");
    EXPECT_EQ(agent.state().gave_way, agent.view.taken_at);
}

}  // namespace
}  // namespace pgcm::failover::hand_over_steps_test
