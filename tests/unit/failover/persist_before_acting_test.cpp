// What binds a node is on disk before the node acts on it (PROTOCOL.md, "Failover by promises").
#include "stepped_agent.hpp"

namespace pgcm::failover::persist_before_acting_test {
namespace {

// It has just decided to promise term 6 to c.
struct Promiser : PromisingAgent {
    const Promise given{6, called("c")};
    Promiser() {
        c_reports("misses_primary above=6 promise=6:c wal=5:0/5000");
        turn();
    }
};

// c was promoted with term 6, at that position.
void promote_c(SteppedAgent& agent, Lsn at) {
    agent.c().role = Role::primary;
    agent.c().timeline = Timeline{2};
    agent.c().mark = PromotionMark{"c", Timeline{2}, 6};
    agent.c().history = {{Timeline{1}, at}};
    agent.show_votes_for("c", 6);
}

TEST(PersistFirst, a_promise_is_neither_published_nor_followed_before_it_is_on_disk) {
    Promiser agent;
    EXPECT_EQ(agent.last.state.value().promise, agent.given);
    EXPECT_EQ(agent.state().promised_at, agent.now);
    EXPECT_EQ(agent.turn().actions.at(0).kind, ActionKind::follow);
    EXPECT_FALSE(agent.last.begin);
    EXPECT_FALSE(agent.status().promise);

    agent.learn(StateWritten{});
    EXPECT_TRUE(agent.begins(ActionKind::follow));
    EXPECT_EQ(agent.status().promise, agent.given);
    EXPECT_TRUE(agent.last.look_now) << "the probes carry the promise to the candidate";
    EXPECT_FALSE(agent.state().promotes);
}

TEST(PersistFirst, the_time_of_the_candidate_begins_when_the_promise_is_on_disk) {
    Promiser agent;
    agent.now += 3s;
    agent.turn();
    agent.learn(StateWritten{});
    const auto written_at = agent.now;
    agent.now += 1s;
    agent.turn();
    EXPECT_EQ(agent.state().asked, 0U);
    EXPECT_EQ(agent.state().promised_at, written_at);
}

TEST(PersistFirst, no_promise_rests_on_a_probe_from_before_the_last_repoint) {
    PromisingAgent agent;
    agent.b().reach = Reach::accepting;
    agent.b().mark = agent.local().mark;
    agent.show_votes_for("b", 5);
    agent.local().upstream = Address{"c", 5432};
    agent.local().wal_receiver = WalReceiver{"streaming", "c", 5432, {}, Timeline{1}, 0ms};
    const auto back_to_b = agent.begin(ActionKind::follow);
    agent.now += 1ms;
    agent.learn(ActionEnded{back_to_b});

    // The node acknowledges to b again, but its last probe still shows the stream from c.
    agent.b().reach = Reach::stalled;
    agent.c_reports("misses_primary above=6 promise=6:c wal=5:0/5000");
    agent.learn(NodeSeen{true});
    EXPECT_FALSE(agent.state().promise);

    agent.turn();
    EXPECT_EQ(agent.state().promise, (Promise{6, called("c")}));
}

TEST(PersistFirst, a_failed_write_allows_nothing_and_is_repeated_at_the_next_scan) {
    Promiser agent;
    EXPECT_FALSE(agent.learn(StateWritten{false}).state) << "a full disk must not cause a busy loop";
    agent.turn();
    EXPECT_FALSE(agent.last.begin);
    EXPECT_FALSE(agent.status().promise);
    EXPECT_EQ(agent.last.state.value().promise, agent.given);
}

TEST(PersistFirst, a_stopped_standby_starts_without_waiting_for_the_write) {
    Promiser agent;
    agent.be_down();
    agent.turn();
    EXPECT_TRUE(agent.begins(ActionKind::start));
}

TEST(PersistFirst, a_rejoin_waits_until_the_term_of_the_new_primary_is_on_disk) {
    PromisingAgent agent;
    agent.local().upstream.reset();
    agent.b().reach = Reach::accepting;
    agent.b().role = Role::standby;
    promote_c(agent, Lsn{0x4000});
    agent.turn();
    EXPECT_EQ(agent.last.state.value().follows, agent.c().mark);

    agent.now += ripening(agent.failover.policy().lease_ttl);
    EXPECT_EQ(agent.turn().actions.at(0).kind, ActionKind::rejoin);
    EXPECT_FALSE(agent.last.begin);
    agent.learn(StateWritten{});
    EXPECT_TRUE(agent.begins(ActionKind::rejoin));
}

// The local standby has timeline 2 of term 6 from b, without the marker. c has begun another timeline 2, with term 7.
struct OnReusedTimeline : PromisingAgent {
    static State with_term_6() {
        auto kept = persisted();
        kept.follows = PromotionMark{"b2", Timeline{2}, 6};
        return kept;
    }
    OnReusedTimeline() : PromisingAgent(with_term_6()) {
        local().timeline = Timeline{2};
        promote_c(*this, Lsn{0x5000});
        c().mark->term = 7;
        show_votes_for("c", 7);
    }
};

TEST(PersistFirst, the_term_of_a_reused_timeline_is_forgotten_on_disk_before_a_follow) {
    OnReusedTimeline agent;
    EXPECT_EQ(agent.turn().actions.at(0).kind, ActionKind::follow);
    EXPECT_FALSE(agent.last.begin);
    EXPECT_FALSE(agent.last.state.value().follows);

    agent.learn(StateWritten{});
    EXPECT_TRUE(agent.begins(ActionKind::follow));
}

TEST(PersistFirst, the_term_of_a_reused_timeline_is_kept_while_the_other_primary_may_not_be_followed) {
    OnReusedTimeline agent;
    agent.show_votes_for("b", 6);
    agent.turn();
    EXPECT_EQ(agent.state().follows, OnReusedTimeline::with_term_6().follows);
}

TEST(PersistFirst, the_term_of_a_reused_timeline_is_kept_when_the_standby_turns_to_a_candidate) {
    OnReusedTimeline agent;
    agent.show_votes_for("b", 6);
    agent.turn();
    agent.learn(StateWritten{});

    agent.c().reach = Reach::stalled;
    agent.b().reach = Reach::accepting;
    agent.b().role = Role::standby;
    agent.b().timeline = Timeline{2};
    agent.local().upstream = Address{"elsewhere", 5432};
    agent.local().rules[agent_session(called("b"))] =
        "sync.mode=quorum | promises misses_primary above=8 promise=8:b wal=6:0/5000";
    agent.turn();
    agent.learn(StateWritten{});
    EXPECT_TRUE(agent.begins(ActionKind::follow));
    EXPECT_EQ(agent.state().follows, OnReusedTimeline::with_term_6().follows);
}

// The state that is written with a promise of term 8 to c.
State stored_with_promise(PromisingAgent& agent) {
    agent.c().timeline = agent.local().timeline;
    agent.c_reports("misses_primary above=8 promise=8:c wal=7:0/5000");
    agent.turn();
    EXPECT_EQ(agent.last.state.value().promise, (Promise{8, called("c")}));
    return agent.last.state.value();
}

TEST(PersistFirst, a_promise_ends_the_wait_for_the_timeline_of_the_last_primary) {
    auto kept = PromisingAgent::persisted();
    kept.last_mark = kept.follows = PromotionMark{"b2", Timeline{2}, 6};
    for (const auto timeline : {Timeline{1}, Timeline{2}}) {
        PromisingAgent agent(kept);
        agent.local().mark = agent.c().mark = PromisingAgent::persisted().last_mark;
        agent.local().timeline = timeline;
        EXPECT_EQ(stored_with_promise(agent).follows, timeline == Timeline{2} ? kept.follows : std::nullopt);
    }
}

TEST(PersistFirst, a_promise_keeps_a_term_that_binds_beyond_the_last_primary) {
    auto kept = PromisingAgent::persisted();
    kept.follows = PromotionMark{{}, Timeline{2}, 6};
    PromisingAgent agent(kept);
    EXPECT_EQ(stored_with_promise(agent).follows, kept.follows);
}

// It has heard that c is promoted with term 6.
struct Expectant : Promiser {
    Expectant() {
        learn(StateWritten{});
        learn(ActionEnded{last.begin.value()});
        local().upstream = Address{"c", 5432};
        local().wal_receiver = WalReceiver{"streaming", "c", 5432, {}, Timeline{1}, 1s};
        c_reports("misses_primary above=6 promotes=6 promise=6:c wal=5:0/5000");
        turn();
        learn(StateWritten{});
        EXPECT_EQ(state().promotes, (Promoted{Timeline{1}, 6}));
    }
};

TEST(PersistFirst, a_promise_ends_the_wait_for_an_announced_timeline) {
    Expectant agent;
    const auto stored = stored_with_promise(agent);
    EXPECT_FALSE(stored.promotes);
    EXPECT_EQ(stored.follows, agent.local().mark);
}

TEST(PersistFirst, a_promise_keeps_the_term_of_an_announced_timeline_that_has_arrived) {
    Expectant agent;
    agent.local().timeline = Timeline{2};
    const auto stored = stored_with_promise(agent);
    EXPECT_FALSE(stored.promotes);
    EXPECT_EQ(stored.follows, (PromotionMark{{}, Timeline{2}, 6}));
}

TEST(PersistFirst, a_promise_keeps_the_term_of_the_own_promotion) {
    auto kept = PromisingAgent::persisted();
    kept.promotes = Promoted{Timeline{1}, 6, 76};
    PromisingAgent agent(kept);
    agent.local().timeline = Timeline{2};
    agent.local().upstream.reset();
    const auto stored = stored_with_promise(agent);
    EXPECT_EQ(stored.promotes, kept.promotes);
    EXPECT_EQ(stored.follows, (PromotionMark{{}, Timeline{2}, 6}));
}

TEST(PersistFirst, a_cluster_without_promises_does_not_wait_for_the_disk) {
    SteppedAgent agent(Quorum::any);
    agent.be_standby();
    promote_c(agent, Lsn{0x5000});
    agent.turn();
    EXPECT_TRUE(agent.last.state);
    EXPECT_TRUE(agent.begins(ActionKind::follow));
    EXPECT_FALSE(agent.learn(StateWritten{}).turn);
}

TEST(PersistFirst, a_write_that_binds_nothing_causes_no_decision) {
    PromisingAgent agent;
    agent.local().pause.emplace();
    agent.turn();
    ASSERT_TRUE(agent.last.state);
    EXPECT_FALSE(agent.learn(StateWritten{}).turn);
}

TEST(PersistFirst, a_promotion_waits_until_its_term_is_on_disk) {
    PromisingAgent agent;
    agent.get_promise();
    agent.vote();
    agent.learn(StateWritten{false});
    EXPECT_EQ(agent.turn().actions.at(0).kind, ActionKind::promote);
    EXPECT_FALSE(agent.last.begin);
    EXPECT_EQ(agent.last.state.value().promotes, (Promoted{Timeline{1}, 6, 77}));
    EXPECT_EQ(agent.last.state->follows, agent.local().mark);

    agent.learn(StateWritten{});
    EXPECT_TRUE(agent.begins(ActionKind::promote));
    EXPECT_TRUE(agent.last.turn.value().state.promises_kept);
    EXPECT_TRUE(agent.last.look_now) << "the probes announce the promotion";
}

TEST(PersistFirst, a_promotion_records_the_timeline_that_it_leaves_even_if_the_term_was_known) {
    PromisingAgent agent;
    agent.local().timeline = agent.local().mark->timeline = Timeline{2};
    agent.begin_promotion();
    EXPECT_EQ(agent.state().follows.value().timeline, Timeline{2});
}

TEST(PersistFirst, a_promotion_records_the_term_of_the_timeline_that_it_leaves) {
    PromisingAgent agent;
    agent.local().timeline = Timeline{2};
    agent.local().mark = PromotionMark{"later", Timeline{2}, 7};
    agent.begin_promotion();
    EXPECT_EQ(agent.state().follows.value().timeline, Timeline{2});
    EXPECT_EQ(agent.state().follows->term, 7U);
}

TEST(PersistFirst, a_promotion_behind_another_action_waits_for_the_disk_too) {
    PromisingAgent agent;
    agent.get_promise();
    agent.local().wal_retrieve_retry_interval = "5s";
    agent.vote();
    ASSERT_EQ(agent.state().operation, "set_retry_interval");
    agent.learn(ActionEnded{{ActionKind::set_retry_interval, called("a"), "100ms"}});
    EXPECT_FALSE(agent.begins(ActionKind::promote));
}

TEST(PersistFirst, a_follow_behind_another_action_waits_for_the_disk_too) {
    PromisingAgent agent;
    promote_c(agent, Lsn{0x5000});
    agent.local().synchronous_standby_names = "";
    agent.learn(ActionEnded{agent.begin(ActionKind::set_sync_names)});
    EXPECT_FALSE(agent.begins(ActionKind::follow));
}

TEST(PendingPromotion, binds_after_it_succeeded) {
    PromisingAgent agent;
    agent.learn(ActionEnded{agent.begin_promotion()});
    EXPECT_FALSE(agent.state().promotes.value().only_planned);
}

TEST(PendingPromotion, is_not_changed_by_other_actions) {
    for (const auto code : {ErrorCode::timeout, ErrorCode::refused}) {
        const bool never_requested = code == ErrorCode::refused;
        PromisingAgent agent;
        const auto promotion = agent.begin_promotion();
        ASSERT_TRUE(agent.failover.may_promote(agent.now));
        agent.fail(promotion, code);

        agent.local().wal_retrieve_retry_interval = "5s";
        agent.fail(agent.begin(ActionKind::set_retry_interval), ErrorCode::refused);
        EXPECT_EQ(agent.state().promotes.value().only_planned, never_requested);
    }
}

TEST(PendingPromotion, outlives_the_agent_only_if_it_is_of_the_local_server) {
    auto kept = PromisingAgent::persisted();
    kept.promotes = Promoted{Timeline{1}, 6, 77};
    EXPECT_EQ(PromisingAgent(kept).state().promotes, kept.promotes);
    kept.promotes->postmaster_pid = 0;
    EXPECT_FALSE(PromisingAgent(kept).state().promotes) << "the candidate may have used another term since";
}

TEST(PublishedStatus, of_a_new_agent_does_not_turn_promises_off) {
    EXPECT_TRUE(PromisingAgent().status().can_promise);
    EXPECT_TRUE(PromisingAgent(State{}).status().unsure);
    EXPECT_EQ(SteppedAgent(Quorum::any).status(), Word{});
}

TEST(PublishedStatus, is_sent_at_once_only_if_an_election_waits_for_it) {
    PromisingAgent agent;
    agent.local().wal_receiver = WalReceiver{"streaming", {}, {}, {}, {}, 0ms};
    ASSERT_FALSE(agent.turn().says.misses);

    agent.local().wal_receiver.reset();
    agent.turn();
    EXPECT_TRUE(agent.status().misses);
    EXPECT_TRUE(agent.last.look_now);

    agent.view.host->disk_error = "no space left";
    agent.turn();
    EXPECT_EQ(agent.status().sick, Sickness::disk_unwritable);
    EXPECT_FALSE(agent.last.look_now);
}

}  // namespace
}  // namespace pgcm::failover::persist_before_acting_test
