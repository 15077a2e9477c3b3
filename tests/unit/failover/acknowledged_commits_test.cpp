// Which standbys stream, which ones a commit waits for, and which ones have every acknowledged commit (PROTOCOL.md,
// "What is promised"). The primary is a, and the local node is b.
#include "failover/sync_names.hpp"
#include "small_cluster.hpp"

namespace pgcm::failover::acknowledged_commits_test {

struct StrictCluster : testing::Test, SmallCluster {
    StrictCluster() {
        policy.sync_mode = SyncMode::quorum;
        policy.sync_strict = true;
    }
    void primary_lists(std::initializer_list<std::string_view> names) {
        auto& replicas = a().replicas.emplace();
        for (const auto name : names) replicas.emplace_back().application_name = name;
    }
    static void connect(Observation& standby, const std::string& host) {
        standby.upstream = Address{host, 5432};
        standby.wal_receiver = WalReceiver{"streaming", host, 5432, {}, standby.timeline, {}};
    }
};

struct AwaitedStandbys : StrictCluster {
    SyncNames names() { return sync_names(a(), view, state, policy); }
};

TEST_F(AwaitedStandbys, AreNeverAWildcardInStrictMode) {
    policy.sync_mode = SyncMode::automatic;
    EXPECT_EQ(names().change_to, R"(FIRST 1 ("b", "c"))");
}

TEST_F(AwaitedStandbys, ChangeAtOnceIfTheirCountStays) {
    a().synchronous_standby_names = R"(ANY 1 ("b"))";
    EXPECT_EQ(names().change_to, R"(ANY 1 ("b", "c"))");
}

TEST_F(AwaitedStandbys, StayAQuorumWhenOneStopsAnswering) {
    policy.sync_strict = false;
    primary_lists({"b", "c"});
    stop(c(), Reach::silent);
    EXPECT_EQ(names().change_to, R"(ANY 1 ("b"))");
}

TEST_F(AwaitedStandbys, BlockNoCommitAfterDegrading) {
    policy.sync_strict = false;
    policy.sync_count = 2;
    primary_lists({"b"});
    a().synchronous_standby_names = R"(ANY 1 ("b"))";
    EXPECT_EQ(names().reason.rule, Rule::sync_right);
}

TEST_F(AwaitedStandbys, BlockNoCommitInASingleNodeCluster) {
    policy.nodes.resize(1);
    EXPECT_EQ(names().reason.rule, Rule::sync_right);
}

TEST_F(AwaitedStandbys, AreSetBeforeAPromotionOnlyWithStrictSynchronousReplication) {
    EXPECT_EQ(sync_names_when_primary(b().node, state, policy), R"(ANY 1 ("a", "c"))");
    policy.sync_strict = false;
    EXPECT_FALSE(sync_names_when_primary(b().node, state, policy));

    policy.sync_strict = true;
    policy.sync_mode = SyncMode::off;
    EXPECT_FALSE(sync_names_when_primary(b().node, state, policy));
    EXPECT_FALSE(counts_nodes(policy));
}

// PROTOCOL.md, "Becoming primary", 6 and 7
struct CountedNodes : StrictCluster {
    CountedNodes() { stop(a()); }

    bool has_all_commits(const Observation& node) const {
        return judge_commits(node, view, state, policy).value().rule == Rule::standbys_enough;
    }
    bool enough_detached() const { return !still_attached(view, state, policy); }

    // Whether b may repoint c, which has no agent, after this change to c.
    bool may_repoint(void (*change)(Observation&)) const {
        auto changed = view;
        for (auto& node : changed.nodes) node.sessions.emplace();
        change(changed.nodes.back());
        return attached_unwatched(changed, policy) == &changed.nodes.back();
    }
};

TEST_F(CountedNodes, AreAllNodesIfTheLastPrimaryWaitedForNone) {
    EXPECT_EQ(nodes_needed(view, state, policy), 2);
    state.last_primary = a().node;
    EXPECT_EQ(nodes_needed(view, state, policy), 3);
}

TEST_F(CountedNodes, AreStandbysOfThisClusterOnAKnownTimeline) {
    c().detached = true;
    EXPECT_TRUE(enough_detached());
    const auto counted = c();

    c().role = Role::primary;
    EXPECT_FALSE(enough_detached());

    c() = counted;
    c().timeline.reset();
    EXPECT_FALSE(enough_detached());

    c() = counted;
    state.system_identifier = 1;
    c().system_identifier = 2;
    EXPECT_FALSE(enough_detached());
}

TEST_F(CountedNodes, IncludeAStandbyThatHasNotReceivedTheLatestMarker) {
    b().timeline = c().timeline = Timeline{3};
    b().mark = PromotionMark{"latest", Timeline{3}, 5};
    c().received = c().replayed = Lsn{0x4000};
    c().mark = PromotionMark{"earlier", Timeline{2}, 4};
    EXPECT_TRUE(has_all_commits(b()));
    c().mark = PromotionMark{"rival", Timeline{3}, 4};
    EXPECT_FALSE(has_all_commits(b()));
}

TEST_F(CountedNodes, AreWaivedOnlyForTheTargetOfACompletedHandover) {
    state.last_primary = a().node;
    state.last_timeline = Timeline{1};
    b().switchover = SwitchoverRequest{"id", a().node, b().node, Timeline{1}, "alice", {}, view.taken_at + 1min, ""};
    EXPECT_FALSE(enough_detached());

    b().sessions->push_back(handover_session("id"));
    EXPECT_TRUE(enough_detached());
    EXPECT_TRUE(has_all_commits(b()));
    EXPECT_FALSE(has_all_commits(c()));
}

TEST_F(CountedNodes, OnlyAnAttachedStandbyWithNoFurtherWalIsRepointed) {
    EXPECT_TRUE(may_repoint([](Observation& node) { connect(node, "a"); }));
    EXPECT_FALSE(may_repoint([](Observation& node) { connect(node, "b"); }));
    EXPECT_FALSE(may_repoint([](Observation& node) { node.role = Role::primary; }));
    EXPECT_FALSE(may_repoint([](Observation& node) { node.detached = true; }));
    EXPECT_FALSE(may_repoint([](Observation& node) { node.timeline = Timeline{2}; }));
    EXPECT_FALSE(may_repoint([](Observation& node) { node.mark = PromotionMark{"rival", Timeline{1}, 4}; }));
    EXPECT_FALSE(may_repoint([](Observation& node) { node.sessions->push_back(agent_session(node.node)); }));
    EXPECT_FALSE(may_repoint([](Observation& node) { node.replays_own_wal = true; }));
    EXPECT_FALSE(may_repoint([](Observation& node) { node.received = Lsn{0x5001}; }));
}

// PROTOCOL.md, "The primary's duty", 4
using PossibleSuccessor = StrictCluster;

TEST_F(PossibleSuccessor, NeedsADetachedStandbyAndTooFewThatStream) {
    EXPECT_FALSE(may_have_successor(a(), view, policy));
    b().detached = true;
    EXPECT_TRUE(may_have_successor(a(), view, policy));
    primary_lists({"c"});
    EXPECT_FALSE(may_have_successor(a(), view, policy));
}

TEST_F(PossibleSuccessor, IsRuledOutOnlyByMembersThatAcceptAsStandbys) {
    b().detached = true;
    primary_lists({"c"});
    c().reach = Reach::rejecting;
    EXPECT_TRUE(may_have_successor(a(), view, policy));

    c().reach = Reach::accepting;
    policy.nodes.pop_back();
    EXPECT_TRUE(may_have_successor(a(), view, policy));
}

using StreamEvidence = StrictCluster;

TEST_F(StreamEvidence, AWaitingReceiverReceivesNothing) {
    connect(b(), "a");
    EXPECT_TRUE(receives_from(b(), policy.nodes[0]));
    b().wal_receiver->status = "waiting";
    EXPECT_FALSE(receives_from(b(), policy.nodes[0]));
}

TEST_F(StreamEvidence, ABadSlotCountsOnlyTogetherWithThePrimarysReplicaList) {
    connect(b(), "a");
    b().primary_slot_name = "pgcm_b";
    const Slot lost{"pgcm_b", true, false, {}, {}, "lost"};
    for (const auto& slots : {std::vector<Slot>{}, std::vector{lost}}) {
        a().inventory->slots = slots;
        primary_lists({});
        EXPECT_FALSE(streams(b(), a(), policy));
        a().replicas.reset();
        EXPECT_TRUE(streams(b(), a(), policy));
    }
}

TEST_F(StreamEvidence, NoSlotIsMissingWhereSlotsAreDisabled) {
    policy.slot = "";
    b().primary_slot_name = "";
    a().inventory->slots.emplace();
    EXPECT_FALSE(slot_is_missing(b(), a(), policy));
}

TEST_F(StreamEvidence, AnUnnamedReplicaMatchesOnlyAnUnlistedAddressOnTheSameTimeline) {
    primary_lists({"walreceiver"});
    connect(b(), "alias");
    EXPECT_TRUE(streams(b(), a(), policy));
    b().upstream.reset();
    EXPECT_FALSE(streams(b(), a(), policy));
    connect(b(), "c");
    EXPECT_FALSE(streams(b(), a(), policy));

    connect(b(), "alias");
    a().timeline = b().wal_receiver->timeline = std::nullopt;
    EXPECT_FALSE(streams(b(), a(), policy));
}

TEST_F(StreamEvidence, AnUnnamedReplicaMayBeTheSilentNodeUnlessAnotherExplainsIt) {
    primary_lists({"walreceiver"});
    EXPECT_FALSE(counts_on_silent(a(), view, policy));
    stop(c(), Reach::silent);
    EXPECT_TRUE(counts_on_silent(a(), view, policy));
    connect(b(), "a");
    EXPECT_FALSE(counts_on_silent(a(), view, policy));
    primary_lists({"walreceiver", "b"});
    EXPECT_TRUE(counts_on_silent(a(), view, policy));
}

TEST_F(StreamEvidence, OneListedNodeAmongTheSilentOnesCanBlockCommits) {
    primary_lists({"b"});
    stop(b(), Reach::silent);
    stop(c(), Reach::silent);
    EXPECT_TRUE(counts_on_silent(a(), view, policy));
}

TEST_F(StreamEvidence, ThePrimaryIsNeverTakenForItsOwnReplica) {
    primary_lists({"walreceiver"});
    connect(a(), "alias");
    stop(c(), Reach::silent);
    EXPECT_TRUE(counts_on_silent(a(), view, policy));
    EXPECT_TRUE(feeds_strangers(a(), view, policy));
}

}  // namespace pgcm::failover::acknowledged_commits_test
