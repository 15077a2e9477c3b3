// How the agent fences, and what it asks of the guard (PROTOCOL.md, "The primary's duty").
#include "failover/decide.hpp"
#include "stepped_agent.hpp"

namespace pgcm::failover::fence_and_guard_test {
namespace {

struct Primary : SteppedAgent {
    Primary() {
        win();
        turn();
    }
    std::optional<GuardTimes> guard() const { return last.turn.value().guard; }
    void show_higher_term() { b().vote = Vote{called("b"), false, 9, {}}; }
    void renew_after(nanoseconds time) {
        now += time;
        learn(WokenUp{});
        vote();
    }
    Action begin_restart() {
        local().rebuild = RebuildRequest{called("a"), "postgres", {}, true};
        return begin(ActionKind::restart);
    }
    // Only that voter answers its open question.
    void answer(std::size_t voter, WallTime clock) {
        const auto found = std::ranges::find(asked, voter, &VoterRequest::voter);
        ASSERT_TRUE(found != asked.end());
        const auto request = std::move(*found);
        asked.erase(found);
        learn(VoterReplied{request, VoterAnswer{true, request.ask.term, false, {}, clock}, {}, now});
    }
};

TEST(GuardDeadline, is_not_postponed_by_a_late_fence_for_a_higher_term) {
    Primary agent;
    const auto before = agent.guard().value();
    agent.now += 1min;
    agent.show_higher_term();
    agent.begin(ActionKind::fence);
    EXPECT_EQ(agent.guard(), before);
}

TEST(RepeatedFence, backs_off_if_only_an_old_answer_shows_a_shutdown) {
    SteppedAgent agent;
    agent.be_standby_of_b();
    agent.be_down();
    agent.local().reach = Reach::rejecting;
    agent.local().sqlstate = waits_for_clients;
    agent.turn();
    agent.now += 1min;
    for (const bool fences : {true, false}) {
        agent.now += 10ms;
        EXPECT_EQ(agent.turn().actions, std::vector{the_fence});
        EXPECT_EQ(agent.begins(ActionKind::fence), fences);
        agent.learn(ActionEnded{the_fence});
    }
}

TEST(RepeatedFence, interrupts_each_new_rejoin_at_once) {
    SteppedAgent agent;
    agent.be_standby_of_b();
    agent.be_down();
    agent.view.host->rewinding = true;
    agent.show_votes_for("b", 5);
    for (const auto* successor : {"c", "b", "c"}) {
        const auto rejoin = agent.begin(ActionKind::rejoin);
        std::swap(agent.b().role, agent.c().role);
        agent.show_votes_for(successor, 5);
        agent.now += 10ms;
        agent.begin(ActionKind::fence);
        agent.learn(ActionEnded{the_fence});
        agent.turn();
        EXPECT_FALSE(agent.last.begin) << "that rejoin is only slow to end";
        agent.fail(rejoin, ErrorCode::interrupted);
    }
}

TEST(RepeatedFence, backs_off_unless_a_server_may_run) {
    Primary agent;
    const auto fences_after = [&](nanoseconds time) {
        agent.now += time;
        agent.turn();
        const bool fences = agent.begins(ActionKind::fence);
        if (const auto begun = agent.last.begin) agent.learn(ActionEnded{*begun});
        return fences;
    };
    agent.show_higher_term();
    agent.local().reach = Reach::refused;
    agent.view.host->process = Process::unknown;
    EXPECT_TRUE(fences_after(0s));
    EXPECT_FALSE(fences_after(999ms));
    EXPECT_TRUE(fences_after(1ms));
    EXPECT_FALSE(fences_after(1s));

    agent.view.host->process = Process::running;
    EXPECT_TRUE(fences_after(0s));
    agent.view.host->process = Process::unknown;
    for (const auto reach : {Reach::stalled, Reach::rejecting}) {
        agent.local().reach = reach;
        EXPECT_TRUE(fences_after(0s));
    }

    // Once it has been seen to stop, the delays begin anew.
    agent.be_down();
    EXPECT_FALSE(fences_after(0s));
    agent.local().reach = Reach::accepting;
    agent.show_votes_for("b", 9);
    EXPECT_TRUE(fences_after(1ms));
    EXPECT_TRUE(fences_after(0s));
    agent.local().reach = Reach::refused;
    agent.view.host->process = Process::unknown;
    EXPECT_FALSE(fences_after(1999ms));
    EXPECT_TRUE(fences_after(1ms));
}

TEST(GuardDeadline, stays_until_the_fence_has_ended) {
    Primary agent;
    agent.show_higher_term();
    agent.begin(ActionKind::fence);
    const auto before = agent.guard().value();
    agent.be_down();
    agent.turn();
    EXPECT_EQ(agent.guard(), before);

    agent.learn(ActionEnded{the_fence});
    agent.turn();
    EXPECT_FALSE(agent.guard());
}

TEST(GuardDeadline, follows_the_lease_while_other_actions_begin_and_end) {
    Primary agent;
    const auto before = agent.guard().value().kill_at;
    agent.renew_after(1s);
    const auto restart = agent.begin_restart();
    const auto renewed = agent.guard().value().kill_at;
    EXPECT_GT(renewed, before);

    agent.renew_after(1s);
    agent.learn(ActionEnded{restart});
    agent.learn(ScanPeriodOver{});
    EXPECT_EQ(agent.guard().value().kill_at, renewed + 1s);
}

TEST(GuardDeadline, and_the_lease_stay_until_the_outcome_of_a_promotion_was_probed) {
    PromisingAgent agent;
    const auto promotion = agent.begin_promotion();
    agent.now += 100ms;
    agent.fail(promotion);
    EXPECT_TRUE(agent.learn(ScanPeriodOver{}).turn.value().guard) << "the server may be a primary by now";
    EXPECT_TRUE(agent.lease().valid_until);

    agent.turn();
    EXPECT_FALSE(agent.last.turn->guard);
    EXPECT_FALSE(agent.lease().valid_until);
}

TEST(FenceSteps, do_not_wait_for_the_outcome_of_the_last_action) {
    Primary agent;
    const auto restart = agent.begin_restart();
    agent.now += 100ms;
    agent.learn(ActionEnded{restart});
    agent.show_higher_term();
    EXPECT_EQ(agent.learn(NodeSeen{}).begin, the_fence);
    EXPECT_FALSE(agent.lease().valid_until);
}

TEST(FenceSteps, leave_the_interrupted_action_running_until_it_reports_its_end) {
    Primary agent;
    const auto restart = agent.begin_restart();
    agent.show_higher_term();
    agent.begin(ActionKind::fence);
    agent.be_down();
    agent.turn();
    agent.learn(ActionEnded{the_fence});
    agent.turn();
    EXPECT_FALSE(agent.last.begin);

    agent.fail(restart, ErrorCode::interrupted);
    agent.turn();
    EXPECT_TRUE(agent.begins(ActionKind::start_as_standby));
}

TEST(FenceSteps, are_repeated_at_once_if_the_server_still_runs) {
    Primary agent;
    agent.show_higher_term();
    agent.begin(ActionKind::fence);
    const auto first = agent.now;
    agent.now += 1s;
    agent.fail(the_fence);
    agent.turn();
    EXPECT_EQ(agent.last.begin, the_fence);
    EXPECT_EQ(agent.state().fencing_since, first);
}

TEST(FenceSteps, begin_after_a_host_suspend_even_if_no_voter_answers_any_more) {
    Primary agent;
    const WallTime clock{500000h};
    agent.now += 1s;
    agent.learn(WokenUp{});
    agent.answer(1, clock);
    agent.answer(2, clock);
    agent.now += 1s;
    agent.learn(WokenUp{});
    agent.answer(1, clock + 1h);
    EXPECT_TRUE(agent.turn().actions.empty()) << "c may still contradict the clock of b";

    agent.now += 2100ms;
    EXPECT_EQ(agent.turn().reasons.at(0).rule, Rule::host_slept);
    EXPECT_EQ(agent.last.begin, the_fence);
}

}  // namespace
}  // namespace pgcm::failover::fence_and_guard_test
