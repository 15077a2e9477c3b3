#include "failover/starting_standby.hpp"

#include "failover/alerts.hpp"
#include "failover/manual_checks.hpp"
#include "failover/proxy_vote.hpp"
#include "failover/readiness.hpp"
#include "stepped_agent.hpp"
#include "strict_cluster.hpp"

namespace pgcm::failover {
namespace {

// The local b has been starting for 3 s. c streams from the primary a.
struct StartingStandby : StrictCluster {
    StartingStandby() {
        make_primary(a());
        stream(c(), "a");
        list_replica(a(), "c");
        for (auto& node : view.nodes) node.vote = Vote{called("a"), false, 5, {}};
        lose(b(), Reach::rejecting);
        b().sqlstate = cannot_connect_now;
        view.host->directory_role = DataDirectoryRole::standby;
        view.host->timeline = Timeline{2};
        pass(0s);
        update();
        pass(3s);
    }

    // The answer after a change, which is then undone.
    template <class Change, class Question>
    std::invoke_result_t<Question> after(Change change, Question question) {
        const auto before = std::tuple{view, state, policy};
        change();
        auto answer = question();
        std::tie(view, state, policy) = before;
        return answer;
    }
    template <class Change>
    std::string action_with(Change change) {
        std::string text;
        for (const auto& action : after(change, [&] { return decide().actions; }))
            text += std::string{name_of(action.kind)} + " " + action.node->str();
        return text;
    }
};

TEST_F(StartingStandby, FollowsThePrimaryAfterThreeSeconds) {
    EXPECT_EQ(decide().actions, (std::vector{Action{ActionKind::follow, called("a"), std::string{before_login}}}));

    state.local_started_at = view.at - 2990ms;
    EXPECT_TRUE(decide().actions.empty());
    EXPECT_EQ(decide().look_again_at, view.at + 10ms);
    state.local_started_at.reset();
    EXPECT_EQ(action_with([&] { state.local_down_since = view.at - 2999ms; }), "");
}

TEST_F(StartingStandby, OtherServersAreLeftAlone) {
    EXPECT_EQ(action_with([&] { policy.managed = false; }), "");
    EXPECT_EQ(action_with([&] { b().sqlstate = "53300"; }), "");
    EXPECT_EQ(action_with([&] { b().message = "the database system is shutting down"; }), "");
    EXPECT_EQ(action_with([&] { view.host.reset(); }), "");
    EXPECT_EQ(action_with([&] { view.host->looked_at = *state.local_down_since; }), "follow a");
    EXPECT_EQ(action_with([&] { view.host->looked_at = *state.local_down_since - 1ms; }), "");
    EXPECT_EQ(action_with([&] { view.host->process = Process::stopped; }), "");
    EXPECT_EQ(action_with([&] { view.host->directory_role = DataDirectoryRole::unknown; }), "");
    EXPECT_EQ(action_with([&] { view.host->rewinding = true; }), "");
    EXPECT_EQ(action_with([&] { view.host->disk_stalled = true; }), "");
    a().system_identifier = c().system_identifier = 2;
    EXPECT_EQ(action_with([&] { view.host->system_identifier = 1, state.system_identifier = 2; }), "");
}

TEST_F(StartingStandby, OneThatStreamsOnlyHasToWait) {
    EXPECT_EQ(action_with([&] { list_replica(a(), "b"); }), "");
    EXPECT_EQ(action_with([&] { a().replicas.reset(); }), "follow a");
}

TEST_F(StartingStandby, ThePrimaryMustLeadAndHaveAllCommits) {
    EXPECT_EQ(action_with([&] { c().vote.reset(); }), "");
    EXPECT_EQ(action_with([&] { a().mark.reset(); }), "");
    EXPECT_EQ(action_with([&] { a().mark.reset(), state.by_promises = false; }), "follow a");

    EXPECT_EQ(action_with([&] { view.host->timeline = Timeline{3}; }), "follow a");
    a().vote->term = c().vote->term = 6;  // not the lease that it was elected with
    EXPECT_EQ(action_with([&] { view.host->timeline = Timeline{3}; }), "");
    EXPECT_EQ(action_with([&] { state.last_timeline = Timeline{3}; }), "");
    EXPECT_EQ(action_with([] {}), "follow a");
}

TEST_F(StartingStandby, ItRejoinsIfItsWalDoesNotFit) {
    state.parted_from = called("a");
    update();
    EXPECT_EQ(action_with([] {}), "rejoin a");
    EXPECT_EQ(action_with([&] { policy.nodes[1].delay = 1h; }), "");

    lose(b(), Reach::refused);
    EXPECT_FALSE(update().parted_from);
}

TEST_F(StartingStandby, WithoutAPrimaryItFollowsTheBestStandby) {
    EXPECT_EQ(action_with([&] { lose(a(), Reach::silent); }), "follow c");
    EXPECT_EQ(action_with([&] { lose(a(), Reach::silent), c().reach = Reach::silent; }), "");

    restart_a_as_standby();
    EXPECT_EQ(action_with([] {}), "follow a");
    c().received = c().replayed = Lsn{0x6000};
    EXPECT_EQ(action_with([] {}), "follow c");
    EXPECT_EQ(action_with([&] { view.host->system_identifier = 1, c().system_identifier = 2; }), "follow a");
    EXPECT_EQ(action_with([&] { state.parted_from = called("c"); }), "") << "its own data may be the best";
    EXPECT_EQ(action_with([&] { policy.copies.push_back(policy.nodes[1]); }), "");
}

TEST_F(StartingStandby, ButNotWhileItExpectsATimeline) {
    lose(a(), Reach::silent);
    EXPECT_EQ(action_with([&] { state.promotes = Promoted{Timeline{2}, 6, 0}; }), "");
    EXPECT_EQ(action_with([&] { state.follows = later_mark; }), "");
    EXPECT_EQ(action_with([&] { state.follows.reset(); }), "follow c");
}

TEST_F(StartingStandby, ItOffersItsVoteAfterThreeSeconds) {
    const auto offers_with = [&](auto change) { return after(change, [&] { return status().starting; }); };
    EXPECT_TRUE(offers_with([] {}));
    EXPECT_FALSE(offers_with([&] { state.local_down_since = view.at - 2999ms; }));
    EXPECT_FALSE(offers_with([&] { policy.quorum = Quorum::any; }));
    EXPECT_FALSE(offers_with([&] { b().sqlstate = "53300"; }));

    lose(b(), Reach::refused);
    EXPECT_FALSE(offers_with([] {}));
    EXPECT_TRUE(offers_with([&] { state.operation = "follow"; }));
    EXPECT_TRUE(offers_with([&] { state.operation = "detach"; }));
    EXPECT_FALSE(offers_with([&] { state.operation = "detach", state.local_down_since.reset(); }));
    EXPECT_FALSE(offers_with([&] { state.operation = "start"; }));
}

TEST_F(StartingStandby, ItLearnsFromTheOthersThatTheyUsePromises) {
    state.by_promises = false;
    EXPECT_FALSE(update().by_promises);
    c_publishes("promises above=5");
    EXPECT_TRUE(update().by_promises);
}

TEST_F(StartingStandby, ItsRejoinWaitsForNoOtherVote) {
    lose(c(), Reach::silent);
    state.operation = "rejoin";
    EXPECT_TRUE(keeps_vote_by_proxy(view, state, policy));
}

TEST_F(StartingStandby, ACopyOffersNone) {
    policy.copies.push_back(policy.nodes[1]);
    EXPECT_FALSE(stands_in_for_server(view, state, policy));
}

TEST_F(StartingStandby, ItsWalIsReadOnlyWithoutAPrimary) {
    EXPECT_FALSE(needs_wal_end(view, state, policy));
    state.no_primary_since = view.at;
    EXPECT_TRUE(needs_wal_end(view, state, policy));
    state.local_down_since = view.at;
    EXPECT_FALSE(needs_wal_end(view, state, policy));
}

TEST_F(StartingStandby, ThePrimaryShowsWhichPromotionItHasReplayed) {
    make_primary(a(), later_mark);
    a().history = {{Timeline{1}, Lsn{0x1000}}, {Timeline{2}, Lsn{0x4000}}};
    a().replicas->back().replayed = Lsn{0x5000};
    list_replica(a(), "b");
    a().replicas->back().replayed = Lsn{0x4001};
    state.replayed_mark = the_mark;
    const auto mark_with = [&](auto change) { return after(change, [&] { return update().replayed_mark; }); };

    EXPECT_EQ(mark_with([] {}), later_mark);
    EXPECT_EQ(mark_with([&] { a().replicas->back().replayed = Lsn{0x4000}; }), the_mark);
    EXPECT_EQ(mark_with([&] { a().replicas->back().replayed = Lsn{1}, a().history->clear(); }), later_mark);
    EXPECT_EQ(mark_with([&] { a().replicas.reset(); }), the_mark);
    EXPECT_EQ(mark_with([&] { a().history.reset(); }), the_mark);
    EXPECT_EQ(mark_with([&] { a().mark = earlier_mark; }), the_mark);
    EXPECT_EQ(mark_with([&] { make_primary(c(), later_mark); }), the_mark);
    EXPECT_EQ(mark_with([&] { state.by_promises = false; }), the_mark);
}

using ReplayedMark = StrictCluster;

TEST_F(ReplayedMark, AStandbyStoresTheMarkerOfItsTimelineUntilTheNumberIsReused) {
    EXPECT_EQ(durable_part(update()).replayed_mark, the_mark);
    b().timeline = Timeline{3};
    b().mark = earlier_mark;
    EXPECT_EQ(update().replayed_mark, the_mark);

    make_primary(c(), PromotionMark{"other", Timeline{2}, 7});
    EXPECT_FALSE(update().replayed_mark);
}

// The primary is lost, and c asks for promises. b has been pointed at the primary since its start.
struct StartingVoter : StartingStandby {
    StartingVoter() {
        state.replayed_mark = the_mark;
        state.local_started_at = start;
        lose(a(), Reach::silent);
        view.host->starting = pgcm::StartingStandby{{Timeline{2}, wal_end}, true};
        c_publishes("promises misses_primary above=7 promise=7:c wal=5:0/5000");
        update();
    }
    pgcm::StartingStandby& files() { return *view.host->starting; }
    template <class Change>
    bool promises_with(Change change) {
        return after(change, [&] { return decide().promises == promise(7, "c"); });
    }
};

TEST_F(StartingVoter, PromisesToACandidateThatHasItsWal) {
    EXPECT_TRUE(status().misses);
    EXPECT_TRUE(promises_with([] {}));
    EXPECT_FALSE(promises_with([&] { files().wal_end.end = Lsn{0x5001}; }));
    EXPECT_FALSE(promises_with([&] { state.replayed_mark->term = 6; }));
    EXPECT_FALSE(promises_with([&] { state.memory_lost = true; }));
    EXPECT_FALSE(promises_with([&] { state.by_promises = false; }));
    EXPECT_FALSE(promises_with([&] { state.local_down_since = view.at; }));

    pass(6s);
    EXPECT_EQ(action_with([&] { state.replayed_mark.reset(); }), "") << "the promise comes first";
    view.host->starting.reset();
    EXPECT_FALSE(status().misses);
    EXPECT_FALSE(promises_with([] {}));
}

TEST_F(StartingVoter, AbstainsWithMoreWal) {
    state.promise = promise(7, "c");
    files().has_upstream = false;
    update();
    EXPECT_FALSE(status().abstains);
    files().wal_end.end = Lsn{0x5001};
    EXPECT_TRUE(status().abstains);
    EXPECT_TRUE(says_rule(Rule::candidate_lacks_wal));
}

TEST_F(StartingVoter, TellsItsPositionOnlyAfterARestartWithoutAnUpstream) {
    state.promise = promise(7, "c");
    update();
    EXPECT_EQ(decide().actions, (std::vector{Action{ActionKind::detach, called("b"), std::string{before_login}}}));
    EXPECT_FALSE(status().reached);

    files().has_upstream = false;
    const auto reached_with = [&](auto change) { return after(change, [&] { return update(), status().reached; }); };
    EXPECT_EQ(reached_with([] {}), (Progress{5, wal_end}));
    EXPECT_FALSE(reached_with([&] { state.local_started_at.reset(); }));
    EXPECT_FALSE(reached_with([&] { state.local_started_at = view.host->looked_at; }));
    EXPECT_FALSE(reached_with([&] { state.operation = "follow"; }));
    EXPECT_FALSE(reached_with([&] { state.replayed_mark.reset(); }));
    EXPECT_FALSE(reached_with([&] { files().wal_end.timeline = Timeline{3}; }));

    update();
    pass(1min);
    EXPECT_EQ(action_with([] {}), "") << "a stream would withdraw the position";
}

TEST_F(StartingVoter, WithoutTheTermOfItsWalItFollowsOnlyItsCandidate) {
    state.replayed_mark.reset();
    EXPECT_TRUE(promises_with([] {}));
    EXPECT_FALSE(promises_with([&] { files().wal_end.end = Lsn{0x5001}; }));
    EXPECT_FALSE(promises_with([&] { files().wal_end = {Timeline{3}, Lsn{0x4000}}; }));

    state.promise = promise(7, "c");
    restart_a_as_standby();
    pass(3s);
    EXPECT_TRUE(status().abstains);
    EXPECT_EQ(action_with([] {}), "follow c");
    EXPECT_EQ(action_with([&] { state.last_mark->term = 7; }), "follow a");
}

TEST_F(StartingVoter, LearnsTheTermFromAStandbyThatItStreamsFrom) {
    state.replayed_mark.reset();
    const auto mark_with = [&](auto change) { return after(change, [&] { return update().replayed_mark; }); };
    EXPECT_FALSE(mark_with([] {}));

    list_replica(c(), "b");
    EXPECT_EQ(mark_with([] {}), the_mark);
    EXPECT_FALSE(mark_with([&] { files().wal_end.timeline = Timeline{1}; }));
    EXPECT_FALSE(mark_with([&] { c().mark = earlier_mark; }));
    EXPECT_FALSE(mark_with([&] { view.host->starting.reset(); }));
    EXPECT_FALSE(mark_with([&] { view.host.reset(); }));
}

TEST_F(StartingVoter, FollowsNoStandbyThatWillAskForItsPromise) {
    c_publishes("promises misses_primary above=5");
    pass(1min);
    EXPECT_EQ(action_with([] {}), "");
    EXPECT_EQ(action_with([&] { state.by_promises = false; }), "follow c");
    EXPECT_EQ(action_with([&] { policy.mode = FailoverMode::manual; }), "follow c");
    EXPECT_EQ(action_with([&] { c().timeline = Timeline{3}; }), "follow c");
    EXPECT_EQ(action_with([&] { policy.nodes[2].nofailover = true; }), "follow c");
    EXPECT_EQ(action_with([&] {
                  policy.nodes[2].nofailover = true, state.promise = promise(7, "c"), files().has_upstream = false,
                  update();
              }),
              "");
}

TEST_F(StartingVoter, WithoutPromisesItAbstainsWithTheMostWal) {
    state.by_promises = false;
    EXPECT_FALSE(status().abstains);
    files().wal_end.end = Lsn{0x5001};
    EXPECT_TRUE(status().abstains);
    view.host->starting.reset();
    EXPECT_FALSE(status().abstains);
}

TEST_F(StartingVoter, GivesACandidateTimeToAskBeforeItFollowsAStandby) {
    c_publishes("promises misses_primary above=5");
    state.replayed_mark.reset();
    pass(2999ms);
    EXPECT_EQ(action_with([] {}), "");
    EXPECT_EQ(action_with([&] { state.by_promises = false; }), "follow c");
    pass(1ms);
    EXPECT_EQ(action_with([] {}), "follow c");
}

TEST_F(StartingVoter, WithoutPromisesOnlyAStandbyWithItsWalGetsItsVote) {
    state.by_promises = false;
    c_publishes("proxy_request=0:1");
    const auto votes_with = [&](auto change) {
        return after(change, [&] {
            ProxyVoter voter;
            for (int second = 0; second < 13; ++second) pass(1s), voter.update(view, state, policy);
            return voter.vote().has_value();
        });
    };
    EXPECT_TRUE(votes_with([] {}));
    EXPECT_FALSE(votes_with([&] { files().wal_end.end = Lsn{0x5001}; }));
    EXPECT_FALSE(votes_with([&] { view.host->starting.reset(); }));
    EXPECT_TRUE(votes_with([&] { view.host->starting.reset(), make_primary(c()), state.last_primary = called("c"); }));
}

using OtherStartingStandby = StrictCluster;

TEST_F(OtherStartingStandby, ItsAgentCountsAsAVoter) {
    lose(c(), Reach::rejecting);
    EXPECT_FALSE(majority_can_vote(view, policy));
    says("c", "promises starting");
    EXPECT_TRUE(majority_can_vote(view, policy));
    EXPECT_FALSE(is_repairing(c(), view, policy));
}

TEST_F(OtherStartingStandby, TheAlertNamesItIfItAbstains) {
    lose(c(), Reach::rejecting);
    const Fact named{"starting", std::string{"c"}};
    says("c", "promises starting abstains");
    EXPECT_EQ(assess_election(view, policy).value().facts.back(), named);
    says("c", "promises repairing abstains");
    EXPECT_NE(assess_election(view, policy).value().facts.back(), named);
}

TEST_F(OtherStartingStandby, WithoutStrictItBlocksAnElectionThatNeedsItsVote) {
    policy.sync_strict = false;
    lose(c(), Reach::rejecting);
    says("c", "starting");
    EXPECT_FALSE(assess_election(view, policy));
    says("c", "starting abstains");
    EXPECT_EQ(assess_election(view, policy).value().facts, (Facts{{"starting", std::string{"c"}}}));
    a() = b();
    a().node = called("a");
    EXPECT_FALSE(assess_election(view, policy));
}

TEST_F(OtherStartingStandby, ItsOwnAlertSaysThatItStarts) {
    const auto tells_of_start = [&] {
        return std::ranges::any_of(assess(view, policy, {}), [](const Alert& alert) {
            return alert.code == AlertCode::node_unreachable && alert.facts.back() == Fact{"starting", true};
        });
    };
    lose(c(), Reach::rejecting);
    EXPECT_FALSE(tells_of_start());
    says("c", "starting");
    EXPECT_TRUE(tells_of_start());
}

TEST_F(OtherStartingStandby, AForcedPromotionNamesItUnlessItHasPromised) {
    const auto is_named_with = [&](const std::string& word) {
        says("c", word);
        return std::ranges::count(against_promotion(view, state, policy), Rule::candidate_lacks_wal, &Reason::rule) > 0;
    };
    EXPECT_FALSE(is_named_with("promises abstains"));
    lose(c(), Reach::rejecting);
    EXPECT_FALSE(is_named_with("promises"));
    EXPECT_TRUE(is_named_with("promises starting"));
    EXPECT_TRUE(is_named_with("promises repairing abstains"));
    EXPECT_FALSE(is_named_with("promises starting promise=7:b wal=5:0/5000"));
}

TEST(RestartBeforeLogin, NoOtherActionCountsAsAStart) {
    PromisingAgent detaching;
    detaching.local().upstream.reset();
    detaching.c_reports("misses_primary above=7 promise=7:c wal=5:0/5000");
    detaching.turn();
    detaching.begin(ActionKind::detach);
    EXPECT_FALSE(detaching.state().local_started_at);

    SteppedAgent following{Quorum::any};
    following.be_standby_of_b();
    StrictCluster::lose(following.local(), Reach::rejecting);
    following.local().sqlstate = cannot_connect_now;
    following.view.host->timeline = Timeline{1};
    following.turn();
    following.now += 3s;
    following.begin(ActionKind::follow);
    EXPECT_FALSE(following.state().local_started_at);
}

// The standby a has admitted no login for 3 s, and has promised term 7 to c.
struct StartingAgent : PromisingAgent {
    static State with_marker() {
        auto kept = persisted();
        kept.replayed_mark = kept.last_mark;
        return kept;
    }
    StartingAgent() : PromisingAgent(with_marker()) {
        StrictCluster::lose(local(), Reach::rejecting);
        local().sqlstate = cannot_connect_now;
        view.host->starting = pgcm::StartingStandby{{Timeline{1}, Lsn{0x5000}}, true};
        c_asks(7);
        turn();
        now += 3s;
        turn();
        learn(StateWritten{});
        learn(StateWritten{});
    }
    void c_asks(Term term) {
        c().rules[agent_session(called("c"))] =
            "sync.mode=quorum | promises misses_primary wal=5:0/5000 promise=" + std::to_string(term) + ":c";
    }
    void end_restart() {
        ASSERT_EQ(state().operation, "detach");
        now += 1s;
        learn(ActionEnded{Action{ActionKind::detach, called("a"), std::string{before_login}}});
        view.host->starting->has_upstream = false;
    }
};

TEST(PromiseBeforeLogin, CountsAfterTheRestart) {
    StartingAgent agent;
    EXPECT_FALSE(agent.status().reached);
    agent.end_restart();
    agent.turn();
    EXPECT_EQ(agent.status().reached, (Progress{5, Lsn{0x5000}}));
    EXPECT_EQ(agent.last.wake_at, agent.now + agent.failover.policy().scan_period / 4);
}

TEST(PromiseBeforeLogin, IsNotGivenOnFilesFromBeforeAnAction) {
    StartingAgent agent;
    agent.end_restart();
    agent.c_asks(8);
    agent.local().asked_at = agent.now;
    agent.learn(NodeSeen{true});
    EXPECT_EQ(agent.state().promise->term, 7U);
    agent.turn();
    EXPECT_EQ(agent.state().promise->term, 8U);
}

TEST(PromiseBeforeLogin, AMarkerOfAReusedTimelineIsOffTheDiskBeforeAFollow) {
    auto kept = StartingAgent::with_marker();
    kept.follows.reset();
    PromisingAgent agent{kept};
    agent.local().mark.reset();
    agent.c().role = Role::primary;
    agent.c().mark = PromotionMark{"c", Timeline{1}, 7};
    agent.show_votes_for("c", 7);
    agent.turn();
    EXPECT_FALSE(agent.last.begin);
    agent.learn(StateWritten{});
    EXPECT_TRUE(agent.begins(ActionKind::follow));
}

TEST(FollowBeforeLogin, IsNoReasonForALaterRestart) {
    SteppedAgent agent{Quorum::any};
    agent.be_standby_of_b();
    agent.turn();
    agent.learn(ActionEnded{Action{ActionKind::follow, called("b"), std::string{before_login}}});
    EXPECT_EQ(agent.state().follows_in_vain, 0);
}

}  // namespace
}  // namespace pgcm::failover
