// PROTOCOL.md, "A node under repair": who gets a proxy vote, and how the agents pass it on.
#include "failover/proxy_vote.hpp"
#include "stepped_agent.hpp"
#include "strict_cluster.hpp"

namespace pgcm::failover::proxy_holder_test {

// b is being rewound, and its agent has not seen who held its lock. a and c are standbys.
struct ProxyHolder : StrictCluster {
    ProxyVoter voter;

    ProxyHolder() {
        restart_a_as_standby();
        lose(b(), Reach::refused);
        state.operation = "rejoin";
        probe();
    }
    static void show_request(Observation& server, std::string_view asker, Term term) {
        server.rules[agent_session(called(asker))] = "quorum | proxy_request=" + std::to_string(term) + ":1";
    }
    void probe(nanoseconds after = 0s) {
        pass(after);
        voter.update(view, state, policy);
    }
    void wait(nanoseconds time) {
        for (const auto end = view.at + time; view.at < end;) probe(std::min<nanoseconds>(1s, end - view.at));
    }
    // After two probes, which an answer takes.
    std::string holder() {
        probe();
        probe();
        return voter.vote() ? voter.vote()->to.str() : "nobody";
    }
};

TEST_F(ProxyHolder, IsChosenWhenTheLockDelayEnds) {
    show_request(c(), "c", 0);
    wait(ripening(policy.lease_ttl) - 1ms);
    EXPECT_EQ(holder(), "nobody");
    pass(1ms);
    EXPECT_EQ(holder(), "c");
}

TEST_F(ProxyHolder, IsChosenWhenTheOwnLeaseEnds) {
    state.promise = promise(8, "c");
    show_request(c(), "c", 8);
    view.lease->valid_until = view.at + 1ms;
    EXPECT_EQ(holder(), "nobody");
    pass(1ms);
    EXPECT_EQ(holder(), "c");
}

TEST_F(ProxyHolder, IsNoCandidateWhoseServerIsLost) {
    lose(a(), Reach::silent);
    show_request(c(), "a", 0);
    wait(2 * policy.lease_ttl);
    EXPECT_EQ(holder(), "nobody");
}

TEST_F(ProxyHolder, IsNotTheFormerPrimaryBesideAnotherOne) {
    make_primary(c(), earlier_mark);
    state.by_promises = false;
    show_request(a(), "a", 0);
    wait(2 * policy.lease_ttl);
    EXPECT_EQ(holder(), "nobody");
}

TEST_F(ProxyHolder, IsNeverTheNodeUnderRepair) {
    b().reach = Reach::accepting;
    b().vote = Vote{called("b"), false, 5, {}};
    probe();
    lose(b(), Reach::refused);
    show_request(c(), "b", 5);
    EXPECT_EQ(holder(), "nobody");
}

TEST_F(ProxyHolder, ChangesBeforeAWaitingRequestIsAnswered) {
    show_request(a(), "a", 7);
    show_request(c(), "c", 8);
    for (const auto& promised : {promise(7, "a"), promise(8, "c")}) {
        state.promise = promised;
        view.at += 1ms;
        ASSERT_FALSE(voter.update(view, state, policy));
    }
    pass(1ms);
    EXPECT_EQ(voter.update(view, state, policy), (ProxyVote{called("c"), {8, 1ms}}));
}

TEST_F(ProxyHolder, CountsNoAnswerOfItsOwnAgentNorOneToARequestThatHasExpired) {
    ProxyRequests requests;
    Word answer;
    answer.proxy_vote = ProxyVote{called("b"), requests.make(7, view.at, policy)};
    lose(a(), Reach::refused);
    for (const auto* name : {"a", "b"}) c().rules[agent_session(called(name))] = "quorum | " + text_of(answer);
    EXPECT_TRUE(requests.answered_by(called("a"), view, policy));
    EXPECT_FALSE(requests.answered_by(called("b"), view, policy));

    pass(policy.lease_ttl);
    requests.make(7, view.at, policy);
    policy.lease_ttl *= 2;
    EXPECT_FALSE(requests.answered_by(called("a"), view, policy)) << "a longer lease.ttl does not revive it";
}

TEST(AnAgentUnderRepair, PublishesItsVoteAndProbesOftenEnoughToRenewIt) {
    PromisingAgent agent;
    agent.b().reach = Reach::accepting;
    agent.b().mark = agent.local().mark;
    agent.b().rules[agent_session(called("b"))] = "quorum | promises proxy_request=5:1";
    agent.be_down();
    agent.view.host->rewinding = true;
    agent.turn();
    agent.turn();
    EXPECT_EQ(agent.status().proxy_vote, (ProxyVote{called("b"), {5, 1ms}}));
    EXPECT_EQ(agent.last.turn->view.nodes[0].vote, (Vote{called("b"), false, 5, {}}));
    EXPECT_EQ(agent.last.wake_at, agent.now + 250ms);
}

TEST(AnAgentWithoutALease, SeesNoProxyVote) {
    SteppedAgent agent(Quorum::any);
    agent.b().reach = Reach::refused;
    agent.local().rules[agent_session(called("b"))] = "quorum | repairing proxy_vote=5:1:c";
    agent.turn();
    EXPECT_FALSE(agent.last.turn->view.nodes[1].vote);
}

// The primary a has the votes of all, among them that of a witness. Then b is stopped for a repair.
struct BesideARepair : testing::Test, SteppedAgent {
    static Policy with_witness() {
        auto policy = three(Quorum::majority);
        policy.witnesses = {called("w")};
        return policy;
    }
    BesideARepair() : SteppedAgent(with_witness(), State{}) {
        view.witnesses.emplace_back().node = called("w");
        view.witnesses[0].reach = Reach::accepting;
    }
    void SetUp() override {
        win();
        b().reach = Reach::refused;
        b_reports("");
        turn();
    }
    void b_reports(const std::string& text) {
        local().rules[agent_session(called("b"))] = "quorum | repairing " + text;
    }
};

TEST_F(BesideARepair, TheRequestIsRenewedFourTimesInAScanPeriod) {
    EXPECT_TRUE(status().proxy_request);
    EXPECT_EQ(last.wake_at, now + 250ms);
}

TEST_F(BesideARepair, AWitnessIsAskedItself) {
    EXPECT_EQ(std::ranges::count(asked, 3U, &VoterRequest::voter), 1);
}

TEST_F(BesideARepair, AProxyVoteIsNotTakenOnceTheLeaseIsGivenUp) {
    Word answer;
    answer.proxy_vote = ProxyVote{called("a"), status().proxy_request.value()};
    vote();
    b_reports(text_of(answer));
    be_standby();
    c().role = Role::primary;
    turn();
    vote();
    for (int step = 0; step < 4; ++step) {
        now += 1ms;
        turn();
        vote();
        EXPECT_FALSE(lease().votes[1].held) << step;
    }
}

}  // namespace pgcm::failover::proxy_holder_test
