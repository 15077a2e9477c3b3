#include "failover/repair.hpp"

#include "failover/promises.hpp"
#include "failover/readiness.hpp"
#include "stepped_agent.hpp"
#include "strict_cluster.hpp"

namespace pgcm::failover {
namespace {

TEST(AcknowledgedLimit, IsWhereTheTimelineOfTheSourceBegins) {
    const PromotionMark source{"m", Timeline{3}, 9};
    const std::vector<TimelineSwitch> history{{Timeline{1}, Lsn{0x100}}, {Timeline{2}, Lsn{0x200}}};
    EXPECT_EQ(acknowledged_limit(source, history, {Timeline{1}, 4}), (Progress{4, Lsn{0x200}}));
    EXPECT_EQ(acknowledged_limit(source, history, {Timeline{2}, std::nullopt}), (Progress{8, Lsn{0x200}}));
    EXPECT_EQ(acknowledged_limit(source, history, {Timeline{3}, 4, true}), (Progress{4, Lsn{0x200}}));

    // The node may have acknowledged commits of the source.
    EXPECT_FALSE(acknowledged_limit(source, history, {Timeline{3}, 4}));
    EXPECT_FALSE(acknowledged_limit(source, history, {Timeline{2}, 9}));
    // The source was promoted by hand.
    EXPECT_FALSE(acknowledged_limit({"m", Timeline{3}, 0}, history, {Timeline{1}, std::nullopt}));
    EXPECT_FALSE(acknowledged_limit({"m", Timeline{2}, 9}, history, {Timeline{1}, 4}));
    EXPECT_FALSE(acknowledged_limit(source, {}, {Timeline{1}, 4}));
}

TEST(AcknowledgedLimit, OfALatePromotionIsWhereItLeftTheTimelineOfTheSource) {
    const PromotionMark source{"m", Timeline{2}, 9};
    const TimelineSwitch first{Timeline{1}, Lsn{0x100}}, second{Timeline{2}, Lsn{0x200}};
    EXPECT_EQ(acknowledged_limit(source, {first}, {Timeline{3}, 4, false, {first, second}}), (Progress{9, Lsn{0x200}}));
    EXPECT_EQ(acknowledged_limit(source, {first}, {Timeline{3}, 4, false, {first}}), (Progress{4, Lsn{0x100}}));

    EXPECT_FALSE(acknowledged_limit(source, {first}, {Timeline{3}, 4, false, {}}));  // the history file is missing
    EXPECT_FALSE(acknowledged_limit(source, {first}, {Timeline{2}, 4, false, {first}}));
    EXPECT_FALSE(acknowledged_limit(source, {first}, {Timeline{3}, 10, false, {first, second}}));
}

// The source a was lost while b was being rewound.
struct UnusableDirectory : StrictCluster {
    UnusableDirectory() {
        lose(b(), Reach::refused);
        view.host->looked_at = view.at;
        view.host->process = Process::stopped;
        view.host->rewinding = true;
        view.host->acknowledged = Progress{4, Lsn{0x3000}};
        c_reports("misses_primary above=5");
    }
    void c_reports(const std::string& text) { c().rules[agent_session(called("c"))] = "quorum | promises " + text; }
};

TEST_F(UnusableDirectory, ItLearnsFromTheOthersThatTheyElectByPromises) {
    state.by_promises = false;
    EXPECT_TRUE(elects_by_promises(state, view, policy));
    view.host->rewinding = false;
    EXPECT_FALSE(elects_by_promises(state, view, policy)) << "its server will tell";
    view.host->rewinding = true;
    c().rules.clear();
    EXPECT_FALSE(elects_by_promises(state, view, policy));
}

TEST_F(UnusableDirectory, ItPromisesToACandidateThatHasWhatItHadAcknowledged) {
    EXPECT_TRUE(status().misses && status().repairing && !status().abstains);
    EXPECT_EQ(decide().look_again_at, view.at + 50ms);
    c_reports("above=7 promise=7:c wal=4:0/3000");
    EXPECT_EQ(decide().promises, promise(7, "c"));
    EXPECT_TRUE(says_rule(Rule::promises_to_candidate));

    state.promise = promise(7, "c");
    update();
    EXPECT_EQ(status().reached, view.host->acknowledged);
    EXPECT_FALSE(status().abstains);
}

TEST_F(UnusableDirectory, ItAbstainsBesideOneThatHasLess) {
    c_reports("above=7 promise=7:c wal=4:0/2FFF");
    EXPECT_FALSE(decide().promises);
    EXPECT_TRUE(status().abstains);
    EXPECT_EQ(decide().reasons.back(),
              (Reason{Rule::candidate_lacks_wal, called("b"), {{"term", 4}, {"lsn", std::string{"0/3000"}}}}));
}

TEST_F(UnusableDirectory, AndWhereNobodyNotedWhatItHadAcknowledged) {
    view.host->acknowledged.reset();
    c_reports("above=7 promise=7:c wal=5:0/5000");
    c().timeline.reset();
    EXPECT_FALSE(decide().promises);
    EXPECT_TRUE(status().abstains && !status().misses);
}

TEST_F(UnusableDirectory, ItPromisesNothingBesideAPrimaryOrWithoutPromisesOrMemory) {
    c_reports("above=7 promise=7:c wal=5:0/5000");
    state.memory_lost = true;
    EXPECT_FALSE(decide().promises);
    state.memory_lost = false;
    make_primary(a());
    EXPECT_FALSE(decide().promises);
    lose(a(), Reach::silent);
    state.by_promises = false;
    EXPECT_FALSE(decide().promises);
}

TEST_F(UnusableDirectory, NothingIsVouchedForWhileTheServerCouldAcknowledgeMore) {
    EXPECT_TRUE(awaits_new_source(view, state));
    state.operation = "rejoin";
    EXPECT_FALSE(awaits_new_source(view, state));
    state.operation.reset();
    view.host->process = Process::running;
    EXPECT_FALSE(awaits_new_source(view, state));
    EXPECT_TRUE(is_under_repair(view, state));

    state.local_down_since = view.at + 1ms;  // the server has run since the inspection
    EXPECT_FALSE(is_under_repair(view, state));
    state.local_down_since.reset();
    b().reach = Reach::accepting;
    EXPECT_FALSE(is_under_repair(view, state));
}

TEST_F(UnusableDirectory, ARejoinIsAbandonedWhenItsSourceHasBeenLostForALease) {
    state.operation = "rejoin";
    state.rejoin_source = called("a");
    pass(policy.lease_ttl - 1ms);
    EXPECT_FALSE(plans(ActionKind::fence));
    pass(1ms);
    EXPECT_TRUE(plans(ActionKind::fence) && says_rule(Rule::rejoin_source_lost));
    EXPECT_EQ(decide().fence_at, view.at);

    policy.quorum = Quorum::any;
    EXPECT_FALSE(plans(ActionKind::fence));
    policy.quorum = Quorum::majority;
    const auto standby = c();
    lose(c(), Reach::silent);  // this node may be the one that is cut off
    EXPECT_FALSE(plans(ActionKind::fence));

    b() = standby;  // its own server runs beside a clone
    b().node = called("b");
    EXPECT_TRUE(plans(ActionKind::fence));
}

TEST_F(UnusableDirectory, OrWhenAnotherPrimaryHasTheLease) {
    state.operation = "rejoin";
    state.rejoin_source = called("a");
    state.no_primary_since.reset();
    make_primary(c(), later_mark);
    c().vote = Vote{called("c"), false, 7, {}};
    EXPECT_FALSE(plans(ActionKind::fence));
    b().vote = c().vote;
    EXPECT_TRUE(plans(ActionKind::fence));
    state.rejoin_source = called("c");
    EXPECT_FALSE(plans(ActionKind::fence));
}

TEST_F(UnusableDirectory, ItsRepairWaitsUntilThePrimarysOwnLockCounts) {
    make_primary(c(), later_mark);
    b().vote = c().vote = Vote{called("c"), false, 7, {}};
    EXPECT_TRUE(plans(ActionKind::rejoin));
    c().vote->ripens = true;
    EXPECT_FALSE(plans(ActionKind::rejoin));
}

TEST_F(UnusableDirectory, TheAlertNamesAPrimaryThatOnlyThisHostHasLost) {
    c().rules[agent_session(called("b"))] = "quorum | promises repairing abstains";
    a().reach = Reach::silent;
    view.witnesses.resize(2);
    auto& vote = view.witnesses.back().vote = Vote{called("a"), false, 7, policy.lease_ttl - 1ms};
    EXPECT_EQ(assess_election(view, policy).value().facts.back(), (Fact{"holder", "a"}));

    vote->silent.reset();
    EXPECT_EQ(cut_off_holder(view, policy), called("a")) << "etcd";
    vote->silent = policy.lease_ttl;
    EXPECT_FALSE(cut_off_holder(view, policy)) << "the session of a host that has lost power";

    vote->silent = 0ms;
    a().reach = Reach::refused;
    EXPECT_FALSE(cut_off_holder(view, policy)) << "its server is down";
    vote->holder = called("removed");
    EXPECT_FALSE(cut_off_holder(view, policy));
}

TEST_F(UnusableDirectory, AnAlertNamesTheStandbyToPromoteByForce) {
    c().rules[agent_session(called("b"))] = "quorum | promises repairing";
    EXPECT_FALSE(assess_election(view, policy));
    c().rules[agent_session(called("b"))] += " abstains";
    EXPECT_EQ(assess_election(view, policy),
              (Alert{AlertCode::election_blocked, Severity::critical, called("c"), {{"able", 1}, {"needed", 2}}}));

    a().reach = Reach::rejecting;
    EXPECT_FALSE(assess_election(view, policy));
    restart_a_as_standby();
    c().rules[agent_session(called("a"))] = "quorum | abstains";
    a().received = Lsn{0x6000};
    EXPECT_EQ(assess_election(view, policy)->node, called("a"));
    policy.nodes[0].nofailover = true;
    EXPECT_EQ(assess_election(view, policy)->node, called("c"));
    make_primary(a());
    EXPECT_FALSE(assess_election(view, policy));
}

TEST(RejoinThatEnds, AnOlderInspectionLeadsToNoPromise) {
    PromisingAgent agent;
    agent.b().reach = Reach::accepting;
    agent.b().mark = agent.local().mark;
    agent.show_votes_for("b", 5);
    agent.be_down();
    agent.view.host->rewinding = true;
    agent.view.host->acknowledged = Progress{4, Lsn{0x3000}};
    agent.turn();
    agent.learn(StateWritten{});
    const auto rejoin = agent.last.begin ? *agent.last.begin : Action{ActionKind::rejoin, called("b"), {}};
    ASSERT_EQ(agent.state().rejoin_source, called("b"));

    agent.now += 1s;
    agent.fail(rejoin, ErrorCode::interrupted);
    EXPECT_FALSE(agent.state().rejoin_source);
    agent.b().reach = Reach::silent;
    agent.c().rules[agent_session(called("c"))] = "quorum | promises above=7 promise=7:c wal=5:0/5000";
    agent.local().rules.clear();
    agent.local().asked_at = agent.now;
    agent.learn(NodeSeen{});
    EXPECT_FALSE(agent.state().promise);
    agent.turn();
    EXPECT_TRUE(agent.state().promise);
}

}  // namespace
}  // namespace pgcm::failover
