#include "failover/maintenance.hpp"

#include "failover/client_route.hpp"
#include "failover/lease_validity.hpp"
#include "small_cluster.hpp"

namespace pgcm::failover::maintenance_test {

// The primary a has all votes, and each agent is connected to it.
struct Voting : testing::Test, SmallCluster {
    Voting() {
        policy.quorum = Quorum::majority;
        for (auto& node : view.nodes) {
            node.asked_at = start;
            node.vote.emplace().holder = called("a");
        }
        for (const auto* name : {"b", "c"}) a().sessions->push_back(agent_session(called(name)));
    }

    Observation& add_witness() {
        policy.witnesses.push_back(called("w"));
        view.witnesses.emplace_back(c()).node = called("w");
        return view.witnesses.back();
    }
    Observation& add_copy(bool votes) {
        policy.copies.push_back({called("d"), 100, true, {}, false, {}, votes});
        auto& copy = view.copies.emplace_back(c());
        copy.node = called("d");
        copy.no_vote = !votes;
        copy.sessions.reset();
        return copy;
    }
};

struct Maintenance : Voting {
    const std::string no_majority = "only 1 of 3 voters would be left, and the primary needs a majority";
    const std::string no_leader = "no other node can be the primary";
    const std::string blocks = "too few synchronous standbys would be left, and commits would block (sync.strict)";

    std::string against(std::string_view node) const { return against_maintenance(view, policy, called(node)); }
    void be_strict(int count) {
        policy.sync_mode = SyncMode::quorum;
        policy.sync_strict = true;
        policy.sync_count = count;
    }
};

TEST_F(Maintenance, IsAllowedForAnyOneOfThree) {
    be_strict(1);
    for (const auto* node : {"a", "b", "c"}) EXPECT_EQ(against(node), "") << node;
}

TEST_F(Maintenance, NeedsAMajorityWithoutTheNodesThatAreDown) {
    stop(b());
    EXPECT_EQ(against("c"), no_majority);
    EXPECT_EQ(against("b"), "");
}

TEST_F(Maintenance, NeedsAMajorityWithoutTheNodesInMaintenance) {
    policy.nodes[1].maintenance = "alice";
    EXPECT_EQ(against("c"), no_majority);
    EXPECT_EQ(against("b"), "");
}

TEST_F(Maintenance, NeedsNoMajorityWithoutALease) {
    policy.quorum = Quorum::any;
    stop(b());
    EXPECT_EQ(against("c"), "");
}

TEST_F(Maintenance, CountsTheVotesOfWitnessesAndCopies) {
    auto& witness = add_witness();
    add_copy(true);
    stop(b());
    EXPECT_EQ(against("c"), "");

    stop(witness);
    EXPECT_EQ(against("c"), "only 2 of 5 voters would be left, and the primary needs a majority");
}

TEST_F(Maintenance, OfACopyWithoutAVoteCostsNone) {
    add_copy(false);
    stop(b());
    EXPECT_EQ(against("d"), "");
}

TEST_F(Maintenance, LeavesANodeThatMayLead) {
    policy.nodes[1].nofailover = true;
    EXPECT_EQ(against("a"), "");

    policy.nodes[2].nofailover = true;
    EXPECT_EQ(against("a"), no_leader);
    EXPECT_EQ(against("b"), "");
}

TEST_F(Maintenance, LeavesThePrimaryAndItsSynchronousStandbys) {
    be_strict(2);
    EXPECT_EQ(against("c"), blocks);

    be_strict(1);
    policy.nodes[1].synchronous = false;
    EXPECT_EQ(against("c"), blocks);
    EXPECT_EQ(against("b"), "");
}

TEST_F(Maintenance, LeavesASynchronousStandbyOfAnotherSiteWhereCommitsWaitForOne) {
    be_strict(1);
    policy.sync_elsewhere = true;
    policy.nodes[0].site = policy.nodes[1].site = "near";
    policy.nodes[2].site = "far";
    EXPECT_EQ(against("b"), "");
    EXPECT_EQ(against("c"), blocks);
}

TEST_F(Maintenance, OfThePrimaryLeavesASuccessorThatCanCommit) {
    be_strict(1);
    policy.sync_elsewhere = true;
    policy.nodes[0].site = "near";
    policy.nodes[1].site = policy.nodes[2].site = "far";
    EXPECT_EQ(against("a"), blocks);

    policy.sync_elsewhere = false;
    policy.nodes[1].synchronous = false;
    EXPECT_EQ(against("a"), "") << "b leads, and waits for c";

    policy.nodes[1].nofailover = true;
    EXPECT_EQ(against("a"), blocks);
}

TEST_F(Maintenance, LeavesAnyNodeThatCanCommitWhereThePrimaryIsNotKnown) {
    be_strict(1);
    policy.nodes[1].synchronous = false;
    promote(b());
    EXPECT_EQ(against("c"), "");

    a().role = b().role = Role::standby;
    EXPECT_EQ(against("c"), "");
}

TEST_F(Maintenance, NeedsNoStandbyWhereCommitsGoOnWithoutOne) {
    be_strict(2);
    policy.sync_strict = false;
    EXPECT_EQ(against("c"), "");

    policy.sync_strict = true;
    policy.sync_mode = SyncMode::off;
    EXPECT_EQ(against("c"), "");
}

struct Settled : Voting {
    std::string lacks() const { return unsettled(view, policy); }
};

TEST_F(Settled, NeedsExactlyOnePrimary) {
    EXPECT_EQ(lacks(), "");

    promote(b());
    EXPECT_EQ(lacks(), "there is not exactly one primary");

    stop(a());
    stop(b());
    EXPECT_EQ(lacks(), "there is not exactly one primary");
}

TEST_F(Settled, NeedsEachRunningAgentConnectedToThePrimary) {
    a().sessions->pop_back();
    EXPECT_EQ(lacks(), "the agent of c is not connected to the primary yet");

    c().sessions->clear();
    EXPECT_EQ(lacks(), "") << "no agent runs there";

    add_copy(false).sessions = std::vector{agent_session(called("d"))};
    EXPECT_EQ(lacks(), "the agent of d is not connected to the primary yet");
}

TEST_F(Settled, NeedsEveryVoteRipeAndWithThePrimary) {
    auto& witness = add_witness();
    const Vote free{}, of_another{.holder = called("b"), .silent = {}};
    const Vote unripe{.holder = called("a"), .silent = {}, .ripens = true};
    for (const auto& vote : std::vector<std::optional<Vote>>{std::nullopt, free, of_another, unripe}) {
        witness.vote = vote;
        EXPECT_EQ(lacks(), "the vote of w does not count yet");
    }

    policy.quorum = Quorum::any;
    EXPECT_EQ(lacks(), "");
}

// Each node was last asked at another time.
struct Route : Voting {
    Route() {
        a().asked_at = start - 1s;
        b().asked_at = start - 3s;
        c().asked_at = start - 2s;
    }

    void expect_route(const Observation& primary, BootTime confirmed_at) const {
        const auto route = client_route(view, policy);
        ASSERT_TRUE(route);
        EXPECT_EQ(route->primary, primary.node);
        EXPECT_EQ(route->seen_at, primary.asked_at);
        EXPECT_EQ(route->confirmed_at, confirmed_at);
    }
    void free_all_votes() {
        for (auto& node : view.nodes) node.vote.emplace();
    }
};

TEST_F(Route, IsConfirmedByTheLatestMajority) {
    expect_route(a(), c().asked_at);

    c().vote.reset();
    expect_route(a(), b().asked_at);

    b().vote->holder = called("b");
    EXPECT_FALSE(client_route(view, policy));
}

TEST_F(Route, CountsTheVoteOfAWitness) {
    add_witness().asked_at = start;
    expect_route(a(), c().asked_at);

    b().vote.reset();
    c().vote.reset();
    EXPECT_FALSE(client_route(view, policy)) << "two of four";
}

TEST_F(Route, LeadsToTheOneOfTwoPrimariesThatHasTheVotes) {
    promote(c());
    expect_route(a(), c().asked_at);

    b().vote->holder = c().vote->holder = called("c");
    expect_route(c(), b().asked_at);
}

TEST_F(Route, NeverLeadsToAStandbyOrToAnotherCluster) {
    a().role = Role::standby;
    EXPECT_FALSE(client_route(view, policy));

    a().role = Role::primary;
    a().system_identifier = 1;
    b().system_identifier = 2;
    EXPECT_FALSE(client_route(view, policy));
}

TEST_F(Route, LeadsUnconfirmedToTheLocalPrimaryWhileItsLeaseIsValid) {
    free_all_votes();
    promote(b());
    EXPECT_FALSE(client_route(view, policy));

    view.lease.emplace().valid_until = start + policy.lease_ttl;
    view.at = fence_deadline(*view.lease, policy) - 1ns;
    expect_route(b(), BootTime{});

    view.at += 1ns;
    EXPECT_FALSE(client_route(view, policy));
}

TEST_F(Route, DoesNotLeadToACandidateBeforeItsPromotion) {
    free_all_votes();
    view.lease.emplace().valid_until = start + policy.lease_ttl;
    EXPECT_FALSE(client_route(view, policy));

    view.local.reset();
    EXPECT_FALSE(client_route(view, policy));
}

TEST_F(Route, WithoutALeaseIsConfirmedByTheOldestAnswerOfAllNodes) {
    policy.quorum = Quorum::any;
    free_all_votes();
    expect_route(a(), b().asked_at);

    stop(c(), Reach::silent);
    expect_route(a(), BootTime{});
}

TEST_F(Route, WithoutALeaseNeedsExactlyOnePrimary) {
    policy.quorum = Quorum::any;
    promote(b());
    EXPECT_FALSE(client_route(view, policy));

    stop(a());
    stop(b());
    EXPECT_FALSE(client_route(view, policy));
}

}  // namespace pgcm::failover::maintenance_test
