#include "failover/membership/recovery.hpp"

#include "small_cluster.hpp"

namespace pgcm::failover {
namespace {

using enum RecoveryObstacle;
constexpr Edition first_recovery{recovery_term_step, 1};

// Of five voters the standbys b and c are left; a and two witnesses are lost. The local node is b.
struct Recovery : testing::Test, SmallCluster {
    Recovery() {
        policy.quorum = Quorum::majority;
        policy.members = {3, 1};
        for (const auto* name : {"v", "w"}) {
            policy.witnesses.push_back(called(name));
            view.witnesses.emplace_back().node = called(name);
            stop(view.witnesses.back());
        }
        stop(a());
        b().system_identifier = c().system_identifier = 7;
    }

    void expect_refusal(RecoveryObstacle obstacle, std::string_view node) {
        const auto plan = plan_recovery(view, state, policy);
        ASSERT_FALSE(plan);
        EXPECT_EQ(plan.error().obstacle, obstacle);
        EXPECT_EQ(plan.error().node, called(node));
    }
    RecoveryPlan plan() const { return plan_recovery(view, state, policy).value_or(RecoveryPlan{}); }
    bool allowed() const { return plan_recovery(view, state, policy).has_value(); }

    static void set_wal(Observation& node, Term term, std::uint32_t timeline, std::uint64_t lsn) {
        node.timeline = Timeline{timeline};
        node.mark = PromotionMark{"id", Timeline{timeline}, term};
        node.received = node.replayed = Lsn{lsn};
    }
};

TEST_F(Recovery, ReachableNodesSurvive) {
    EXPECT_EQ(plan(), (RecoveryPlan{{called("b"), called("c")}, {called("a")}, first_recovery}));
}

TEST_F(Recovery, ServerOfAnotherClusterIsLost) {
    c().system_identifier = 8;
    c().role = Role::primary;
    b().sessions->push_back(agent_session(called("c")));
    EXPECT_EQ(plan().lost, (std::vector{called("a"), called("c")}));
}

TEST_F(Recovery, TermIsAboveEarlierRecoveries) {
    policy.members = first_recovery;
    EXPECT_EQ(plan().version, (Edition{2 * recovery_term_step, 1}));
    state.asked = 213 * recovery_term_step + 5;
    EXPECT_EQ(plan().version, (Edition{214 * recovery_term_step, 1}));
    state.asked = 214 * recovery_term_step;
    expect_refusal(terms_exhausted, "b");
}

TEST_F(Recovery, WitnessCountsForTheMajority) {
    view.witnesses[0].reach = Reach::accepting;
    expect_refusal(majority_reachable, "b");
}

TEST_F(Recovery, RefusedBesideAPrimary) {
    c().role = Role::primary;
    expect_refusal(primary_reachable, "c");
}

TEST_F(Recovery, LocalPrimaryStaysOnlyWithoutALease) {
    b().role = Role::primary;
    c().received = Lsn{0x9000};
    expect_refusal(fence_pending, "b");
    policy.quorum = Quorum::any;
    EXPECT_TRUE(allowed());
}

TEST_F(Recovery, RefusedWhileALostHostResponds) {
    for (const auto reach : {Reach::rejecting, Reach::stalled}) {
        a().reach = reach;
        expect_refusal(host_alive, "a");
    }
    a().reach = Reach::silent;
    EXPECT_TRUE(allowed());
    c().sessions->push_back(agent_session(called("a")));
    expect_refusal(host_alive, "a");
}

TEST_F(Recovery, SurvivorsMustBeReady) {
    c().sessions->clear();
    expect_refusal(agent_missing, "c");
    c().replays_own_wal = true;
    expect_refusal(position_unknown, "c");
    b().timeline.reset();
    expect_refusal(position_unknown, "b");
    c().members = {3, 2};
    expect_refusal(membership_outdated, "c");
    stop(b());
    expect_refusal(local_down, "b");
    EXPECT_TRUE(is_transient(agent_missing));
    EXPECT_FALSE(is_transient(already_recovered));
}

TEST_F(Recovery, TermComesBeforeTimelineAndLsn) {
    set_wal(b(), 4, 3, 900);
    set_wal(c(), 5, 2, 100);
    expect_refusal(better_survivor, "c");
    set_wal(c(), 3, 4, 999);
    EXPECT_TRUE(allowed());
    set_wal(c(), 4, 3, 901);
    expect_refusal(better_survivor, "c");
    set_wal(c(), 4, 3, 900);
    EXPECT_TRUE(allowed());
}

TEST_F(Recovery, PromotionWithoutATermIsOrderedByTimeline) {
    set_wal(b(), 4, 2, 900);
    set_wal(c(), 0, 3, 100);
    expect_refusal(better_survivor, "c");
}

TEST_F(Recovery, MarkerMayBeInWalThatIsNotReplayed) {
    set_wal(c(), 5, 3, 100);
    set_wal(b(), 4, 2, 900);
    b().timeline = Timeline{3};
    expect_refusal(better_survivor, "c");
    b().replayed = Lsn{50};
    EXPECT_TRUE(allowed());
    b().timeline = Timeline{4};
    expect_refusal(better_survivor, "c");
    b().timeline = b().mark->timeline = Timeline{3};
    expect_refusal(better_survivor, "c");
}

TEST_F(Recovery, RepeatedOnlyWhileTheMembershipIsUnchanged) {
    a().reach = Reach::accepting;
    policy.members = first_recovery;
    expect_refusal(already_recovered, "b");
    for (const auto version : {Edition{0, 1}, Edition{recovery_term_step + 1, 1}, Edition{recovery_term_step, 2}}) {
        policy.members = version;
        expect_refusal(majority_reachable, "b");
    }
}

TEST_F(Recovery, StateForgetsTheLostPrimary) {
    state.system_identifier = 7;
    state.promise = Promise{4, called("c")};
    state.promise_is_final = true;
    state.asked = 3;
    state.follows = PromotionMark{"id", Timeline{2}, 2};
    auto kept = state;
    kept.predates_recovery = true;
    state.last_timeline = Timeline{9};
    state.last_mark = state.follows;
    state.no_primary_since = start;
    EXPECT_EQ(state_after_recovery(state, first_recovery), kept);

    state.last_mark->term = recovery_term_step;
    EXPECT_EQ(state_after_recovery(state, first_recovery), durable_part(state));
}

// a is the primary of b and c.
struct RecoveredNodes : testing::Test, SmallCluster {
    RecoveredNodes() {
        policy.members = first_recovery;
        a().replicas.emplace();
        for (auto& node : view.nodes) node.rules[agent_session(node.node)] = rules_of(policy);
        for (const auto* name : {"b", "c"})
            a().replicas->push_back({name, {}, "streaming", "async", Lsn{1}, Lsn{1}, Lsn{1}});
    }
    bool complete() const { return is_recovery_complete(view, policy); }
};

TEST_F(RecoveredNodes, NeedOnePrimaryAndAllStreams) {
    EXPECT_TRUE(complete());
    c().role = Role::primary;
    EXPECT_FALSE(complete());
    c().role = Role::standby;
    a().replicas->pop_back();
    EXPECT_FALSE(complete());
}

TEST_F(RecoveredNodes, NeedTheSynchronousStandbys) {
    a().synchronous_standby_names = "ANY 1 (b, c)";
    EXPECT_FALSE(complete());
    for (const auto* sync_state : {"sync", "quorum"}) {
        a().replicas->front().sync_state = sync_state;
        EXPECT_TRUE(complete());
    }
}

TEST_F(RecoveredNodes, NeedAValidLease) {
    policy.quorum = Quorum::majority;
    a().vote.emplace().holder = called("a");
    EXPECT_FALSE(complete());
    b().vote = a().vote;
    EXPECT_TRUE(complete());
    b().vote->ripens = true;
    EXPECT_FALSE(complete());
}

TEST_F(RecoveredNodes, NeedTheirAgents) {
    c().rules.begin()->second = rules_of(three(Quorum::any));
    EXPECT_FALSE(complete());
    c().rules.clear();
    EXPECT_FALSE(complete());
    c().hides_agent_status = true;
    EXPECT_TRUE(complete());
}

// b is a primary, and c shows a recovery.
struct DroppedHost : testing::Test, SmallCluster {
    DroppedHost() {
        policy.members = b().members = {recovery_term_step - 1, 9};
        stop(a());
        promote(b());
        c().members = first_recovery;
    }
    bool is_fenced() { return after(1s).does(ActionKind::fence); }
};

TEST_F(DroppedHost, PrimaryIsFencedInSpiteOfItsLease) {
    policy.quorum = Quorum::majority;
    view.lease.emplace().valid_until = view.at + 1h;
    EXPECT_TRUE(is_fenced());
    EXPECT_TRUE(gives(Rule::members_changed));
    EXPECT_EQ(decision.fence_at, view.at);
    EXPECT_EQ(decision.wish.kind, LeaseWishKind::none);
}

TEST_F(DroppedHost, StoppedServerIsNotStarted) {
    stop(b());
    view.host->process = Process::stopped;
    view.host->directory_role = DataDirectoryRole::standby;
    view.host->looked_at = view.at + 1s;
    EXPECT_TRUE(after(1s).decision.actions.empty());
    policy.members = first_recovery;
    EXPECT_TRUE(after(1s).does(ActionKind::start));
}

TEST_F(DroppedHost, NewestMembershipIsRead) {
    a().members = first_recovery;
    EXPECT_EQ(recovery_after(policy.members, view), &a());
    ++c().members.number;
    EXPECT_EQ(recovery_after(policy.members, view), &c());
}

TEST_F(DroppedHost, UnmanagedServerIsNotStopped) {
    policy.managed = false;
    EXPECT_FALSE(is_fenced());
}

TEST_F(DroppedHost, RecoveredPrimaryIsNotFenced) {
    b().members = first_recovery;
    EXPECT_FALSE(is_fenced());
}

TEST_F(DroppedHost, OrdinaryChangeDoesNotFence) {
    c().members = {recovery_term_step - 1, 10};
    EXPECT_FALSE(is_fenced());
}

TEST_F(DroppedHost, AnotherClusterDoesNotFence) {
    b().system_identifier = 7;
    c().system_identifier = 8;
    EXPECT_FALSE(is_fenced());
}

TEST(CanCommit, NeedsAPrimary) {
    Observation server;
    server.reach = Reach::accepting;
    server.role = Role::standby;
    EXPECT_FALSE(can_commit(server));
    server.role = Role::primary;
    EXPECT_TRUE(can_commit(server));
}

}  // namespace
}  // namespace pgcm::failover
