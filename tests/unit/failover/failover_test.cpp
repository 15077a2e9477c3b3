#include "failover/failover.hpp"

#include "seat.hpp"

namespace pgcm::failover {
namespace {

using failover::QuestionKind;

bool says(const Decision& decision, Rule rule) {
    return std::any_of(decision.reasons.begin(), decision.reasons.end(),
                       [&](const Reason& reason) { return reason.rule == rule; });
}

TEST(Step, asks_the_voters_for_what_is_decided) {
    Seat seat;
    const auto decision = seat.turn();
    EXPECT_EQ(decision.wish.kind, LeaseWishKind::keep);
    ASSERT_EQ(seat.last.ask.size(), 3U);
    for (const auto& request : seat.last.ask) EXPECT_EQ(request.ask.kind, QuestionKind::take);
    EXPECT_TRUE(seat.learn(ScanPeriodOver{}).ask.empty()) << "they have not answered yet";
}

TEST(Step, has_no_lease_where_none_is_used) {
    Seat seat(Quorum::any);
    seat.turn();
    EXPECT_EQ(seat.failover.lease(), nullptr);
    EXPECT_FALSE(seat.last.turn->view.lease);
    EXPECT_FALSE(seat.last.turn->guard);
    EXPECT_TRUE(seat.last.ask.empty());
    EXPECT_TRUE(seat.failover.may_promote(seat.now));
}

TEST(Step, judges_nothing_before_every_node_was_looked_at) {
    Seat seat;
    seat.view.nodes[2].reach = Reach::unknown;
    EXPECT_FALSE(seat.learn(ScanPeriodOver{}).turn);
    seat.view.nodes[2].reach = Reach::refused;
    EXPECT_TRUE(seat.learn(NodeSeen{false}).turn) << "the first time at once, without waiting for a change";
    EXPECT_FALSE(seat.learn(NodeSeen{false}).turn);
    EXPECT_TRUE(seat.learn(NodeSeen{true}).turn);
}

TEST(Step, takes_each_answer_after_a_look_for_the_one_that_is_waited_for) {
    Seat seat(Quorum::any);
    seat.turn();
    seat.local().role = Role::standby;
    EXPECT_TRUE(seat.learn(NodeSeen{}).look_now) << "the primary is lost: what have the others received?";
    seat.now += 100ms;
    EXPECT_TRUE(seat.learn(NodeSeen{false}).turn);
    seat.now += seat.failover.policy().probe_timeout;
    EXPECT_FALSE(seat.learn(NodeSeen{false}).turn);
}

TEST(Step, looks_again_when_a_timer_of_the_rules_ends) {
    Seat seat(Quorum::any);
    seat.turn();
    seat.local().role = Role::standby;
    seat.local().received = Lsn{0x5000};
    seat.turn();
    ASSERT_TRUE(seat.last.wake_at);
    EXPECT_EQ(seat.last.wake_at, seat.last.turn->decision.look_again_at);
    const auto until = *seat.last.wake_at;
    EXPECT_FALSE(seat.learn(WokenUp{}).turn) << "too early";
    EXPECT_EQ(seat.last.wake_at, until);
    seat.now = until;
    EXPECT_TRUE(seat.learn(WokenUp{}).turn);
    EXPECT_TRUE(seat.last.look_now);
}

TEST(Step, gives_the_state_to_be_written_until_it_is) {
    Seat seat(Quorum::any);
    seat.turn();
    ASSERT_TRUE(seat.last.state);
    EXPECT_EQ(seat.last.state->last_primary, called("a"));
    seat.turn();
    EXPECT_FALSE(seat.last.state) << "it is being written";
    seat.learn(StateWritten{false});
    seat.turn();
    EXPECT_TRUE(seat.last.state);
    seat.learn(StateWritten{true});
    seat.turn();
    EXPECT_FALSE(seat.last.state);
}

TEST(Step, tells_what_a_decision_was_made_from) {
    Seat seat(Quorum::any);
    seat.be_down();
    seat.turn();
    ASSERT_EQ(seat.last.begin, a_start);
    EXPECT_FALSE(seat.last.turn->state.operation) << "it begins after the decision";
    EXPECT_EQ(seat.failover.state().operation, "start");
    EXPECT_EQ(seat.last.turn->cause, "tick");
}

TEST(Actions, come_one_after_the_other) {
    Seat seat(Quorum::any);
    seat.be_down();
    seat.turn();
    ASSERT_EQ(seat.last.begin, a_start);
    EXPECT_EQ(seat.failover.state().local_started_at, seat.now);
    seat.turn();
    EXPECT_FALSE(seat.last.begin) << "it is under way";
    seat.learn(ActionEnded{a_start});
    EXPECT_FALSE(seat.failover.state().operation);
    EXPECT_TRUE(seat.last.look_now) << "what came of it?";
}

TEST(Actions, wait_until_the_outcome_of_the_last_one_was_seen) {
    Seat seat(Quorum::any);
    seat.be_down();
    seat.turn();
    seat.now += 1s;
    const Error error{ErrorCode::interrupted, "stopped", ""};
    seat.learn(ActionEnded{a_start, error});
    seat.now += 1s;
    seat.learn(ScanPeriodOver{});
    EXPECT_FALSE(seat.last.begin) << "the look is older than the end";
    seat.local().asked_at = seat.now;
    seat.learn(ScanPeriodOver{});
    EXPECT_FALSE(seat.last.begin) << "so is the look at the data directory";
    seat.view.host->looked_at = seat.now;
    seat.learn(ScanPeriodOver{});
    EXPECT_EQ(seat.last.begin, a_start);
}

TEST(Actions, answer_a_request_only_once) {
    for (const bool restarts : {false, true}) {
        Seat seat(Quorum::any);
        seat.be_standby();
        auto& primary = seat.view.nodes[1];
        primary.role = Role::primary;
        primary.rebuild = RebuildRequest{called("a"), "postgres", {}, restarts};
        seat.turn();
        ASSERT_TRUE(seat.last.begin);
        const auto action = *seat.last.begin;
        ASSERT_EQ(action.kind, restarts ? ActionKind::restart : ActionKind::rejoin);

        seat.now += 100ms;
        seat.learn(ActionEnded{action});
        seat.local().asked_at = seat.now;
        EXPECT_FALSE(seat.learn(NodeSeen{}).begin) << "the primary was probed before the request was removed";
        primary.asked_at = seat.now;
        EXPECT_EQ(seat.learn(NodeSeen{}).begin, action) << "a request that is there afterwards is a new one";
    }
}

TEST(Actions, start_a_restarted_standby_without_waiting_for_the_primary) {
    Seat seat(Quorum::any);
    seat.be_standby();
    seat.view.nodes[1].role = Role::primary;
    seat.view.nodes[1].rebuild = RebuildRequest{called("a"), "postgres", {}, true};
    seat.turn();
    seat.now += 100ms;
    seat.learn(ActionEnded{seat.last.begin.value()});
    seat.be_down();
    seat.local().asked_at = seat.now;
    seat.view.host->looked_at = seat.now;
    EXPECT_EQ(seat.learn(NodeSeen{}).begin.value().kind, ActionKind::start);
}

TEST(Actions, of_one_decision_follow_each_other) {
    Seat seat(Quorum::any);
    seat.be_standby();
    seat.view.nodes[1].role = Role::primary;
    seat.local().wal_retrieve_retry_interval = "5s";
    seat.turn();
    ASSERT_GT(seat.last.turn->decision.actions.size(), 1U);
    const auto actions = seat.last.turn->decision.actions;
    EXPECT_EQ(seat.last.begin, actions[0]);
    seat.learn(ActionEnded{actions[0]});
    EXPECT_EQ(seat.last.begin, actions[1]);
    const Error error{ErrorCode::failed, "no", ""};
    seat.learn(ActionEnded{actions[1], error});
    EXPECT_FALSE(seat.last.begin);
}

TEST(Actions, that_something_else_held_up_are_decided_anew) {
    Seat seat(Quorum::any);
    seat.be_down();
    seat.turn();
    seat.learn(ActionEnded{a_start, {}, false});
    EXPECT_TRUE(seat.failover.failures().empty());
    EXPECT_EQ(seat.failover.state().starts_in_vain, 0);
    seat.now += 1s;
    seat.turn();
    EXPECT_EQ(seat.last.begin, a_start);
}

TEST(Actions, are_none_where_nothing_is_acted_on) {
    Seat seat(Quorum::any);
    Failover watcher{three(Quorum::any), {}, {}, false};
    seat.be_down();
    seat.view.at = seat.now;
    const auto output = watcher.step({seat.view, 0.5, ScanPeriodOver{}});
    EXPECT_EQ(output.turn->decision.actions, std::vector{a_start});
    EXPECT_FALSE(output.begin);
}

TEST(Fence, waits_for_nothing) {
    Seat seat;
    seat.local().pause = Pause{};
    seat.turn();
    seat.now += 20s;
    EXPECT_EQ(seat.turn().actions, std::vector{the_fence}) << "no vote came";
    EXPECT_EQ(seat.last.begin, the_fence);
    EXPECT_EQ(seat.failover.state().fencing_since, seat.now);
}

TEST(Fence, is_begun_once_at_a_time) {
    Seat seat;
    seat.turn();
    seat.now += 20s;
    seat.turn();
    ASSERT_EQ(seat.last.begin, the_fence);
    seat.turn();
    EXPECT_FALSE(seat.last.begin);
    seat.now += 1s;
    seat.learn(ActionEnded{the_fence});
    seat.now += 1s;
    seat.learn(ScanPeriodOver{});
    EXPECT_FALSE(seat.last.begin) << "nobody has looked at the host since";
    seat.turn();
    EXPECT_EQ(seat.last.begin, the_fence) << "and it still runs";
}

TEST(Fence, is_decided_until_the_server_is_proven_down) {
    Seat seat;
    seat.turn();
    seat.now += 20s;
    seat.turn();
    seat.now += 1s;
    seat.local().reach = Reach::refused;
    EXPECT_EQ(seat.turn().actions, std::vector{the_fence}) << "a process may be left";
    seat.be_down();
    seat.now += 1s;
    seat.turn();
    EXPECT_FALSE(seat.failover.state().fencing_since);
    EXPECT_FALSE(seat.failover.state().serving_since);
}

TEST(Fence, that_failed_holds_nothing_back) {
    Seat seat;
    seat.turn();
    seat.now += 20s;
    seat.turn();
    const Error error{ErrorCode::failed, "a process is left", ""};
    seat.learn(ActionEnded{the_fence, error});
    EXPECT_TRUE(seat.failover.state().not_before.empty());
    seat.now += 1s;
    seat.turn();
    EXPECT_EQ(seat.last.begin, the_fence);
}

// The first start, and those that follow as soon as they may.
struct Starts : Seat {
    Starts() : Seat(Quorum::any) { be_down(); }
    milliseconds begin_and_end(std::optional<Error> error) {
        turn();
        EXPECT_EQ(last.begin, a_start);
        learn(ActionEnded{a_start, std::move(error)});
        const auto& held = failover.state().not_before;
        const auto pause = held.contains("start") ? to_ms(held.at("start") - now) : 0ms;
        now += std::max<milliseconds>(pause, 1ms);
        return pause;
    }
};

TEST(Failures, back_off) {
    Starts seat;
    const Error error{ErrorCode::failed, "no", ""};
    for (const auto pause : {1s, 2s, 4s, 8s}) EXPECT_EQ(seat.begin_and_end(error), pause);
    for (int i = 0; i < 20; ++i) seat.begin_and_end(error);
    EXPECT_EQ(seat.begin_and_end(error), 5min) << "but not for ever";
    EXPECT_EQ(seat.failover.failures().at("start").what, "no");
    EXPECT_EQ(seat.begin_and_end({}), 0ms);
    EXPECT_TRUE(seat.failover.failures().empty());
}

TEST(Failures, that_are_interruptions_do_not_count) {
    Starts seat;
    EXPECT_EQ(seat.begin_and_end(Error{ErrorCode::interrupted, "stopped", ""}), 0ms);
}

TEST(Failures, a_server_that_ends_before_it_lets_anybody_in_is_started_later_and_later) {
    Starts seat;
    for (const auto pause : {0s, 1s, 2s, 4s}) EXPECT_EQ(seat.begin_and_end({}), pause);
    seat.local().reach = Reach::accepting;
    seat.turn();
    EXPECT_FALSE(seat.failover.state().not_before.contains("start"));
    EXPECT_EQ(seat.failover.state().starts_in_vain, 0);
}

TEST(Failures, of_a_start_count_against_the_data_only_if_the_recovery_failed) {
    Starts seat;
    EXPECT_EQ(seat.begin_and_end(Error{ErrorCode::failed, "could not load pg_hba.conf", ""}), 1s);
    EXPECT_EQ(seat.failover.state().starts_in_vain, 0);
    EXPECT_EQ(seat.begin_and_end(Error{ErrorCode::no_recovery, "no valid checkpoint", ""}), 2s);
    EXPECT_EQ(seat.failover.state().starts_in_vain, 1);
    EXPECT_EQ(seat.failover.failures().at("start").what, "no valid checkpoint");
}

TEST(Failures, are_settled_when_the_node_has_come_through) {
    Starts seat;
    seat.begin_and_end(Error{ErrorCode::failed, "no", ""});
    EXPECT_EQ(seat.failover.failures().size(), 1U);
    seat.local().reach = Reach::accepting;
    seat.view.host->process = Process::running;
    seat.turn();
    EXPECT_TRUE(seat.failover.failures().empty());
    EXPECT_TRUE(seat.failover.state().not_before.empty());
}

// A standby that is to follow b, and has done so in vain for a while.
struct Follows : Seat {
    Action follow{ActionKind::follow, called("b"), ""};
    Follows() : Seat(Quorum::any) {
        be_standby();
        view.nodes[1].role = Role::primary;
        turn();
    }
};

TEST(Follow, that_met_another_history_is_no_failure_but_known) {
    Follows seat;
    ASSERT_EQ(seat.last.begin, seat.follow);
    seat.learn(ActionEnded{seat.follow, Error{ErrorCode::parted, "other WAL", ""}});
    EXPECT_EQ(seat.failover.state().parted_from, called("b"));
    EXPECT_TRUE(seat.failover.state().not_before.empty());
    seat.now += 1s;
    seat.turn();
    ASSERT_EQ(seat.last.begin->kind, ActionKind::rejoin);
    seat.learn(ActionEnded{*seat.last.begin});
    EXPECT_FALSE(seat.failover.state().parted_from);
}

TEST(Follow, begins_a_wait_of_its_own) {
    Follows seat;
    EXPECT_EQ(seat.failover.state().not_following_since, start);
    seat.now += 20s;
    seat.learn(ActionEnded{seat.follow, Error{ErrorCode::failed, "no", ""}});
    EXPECT_EQ(seat.failover.state().not_following_since, start) << "it did not";
    seat.now += 20s;
    seat.turn();
    ASSERT_EQ(seat.last.begin, seat.follow);
    seat.learn(ActionEnded{seat.follow});
    EXPECT_EQ(seat.failover.state().not_following_since, seat.now);
}

TEST(Hook, holds_a_promotion_back_for_a_little_and_is_no_failure) {
    Seat seat(Quorum::any);
    seat.be_standby();
    seat.local().received = Lsn{0x5000};
    seat.view.nodes[1].reach = Reach::refused;
    seat.view.nodes[2].reach = Reach::refused;
    seat.turn();
    seat.now += seat.failover.policy().failover_after;
    const auto promotes = [&] { return seat.last.begin && seat.last.begin->kind == ActionKind::promote; };
    EXPECT_FALSE(says(seat.turn(), Rule::hook_vetoed));
    ASSERT_TRUE(promotes());
    const auto promotion = *seat.last.begin;
    seat.learn(HookReplied{"not today"});
    seat.learn(ActionEnded{promotion, {}, false});
    const auto held = seat.turn();
    EXPECT_FALSE(promotes());
    EXPECT_TRUE(says(held, Rule::hook_vetoed));
    EXPECT_TRUE(says(held, Rule::retry_later));
    EXPECT_TRUE(seat.failover.failures().empty());
    seat.now += 5 * seat.failover.policy().scan_period;
    seat.turn();
    EXPECT_TRUE(promotes());
    seat.learn(HookReplied{});
    EXPECT_FALSE(says(seat.turn(), Rule::hook_vetoed));
}

TEST(Reload, DoesNotInheritARunningOperation) {
    State remembered;
    remembered.operation = "set_sync_names";
    Seat seat{Quorum::any, {}, remembered};
    EXPECT_TRUE(says(seat.turn(), Rule::primary_healthy));
}

}  // namespace
}  // namespace pgcm::failover
