#include "failover/proxy_vote.hpp"

#include "stepped_agent.hpp"
#include "strict_cluster.hpp"

namespace pgcm::failover {
namespace {

std::string status_with(const ProxyVote& vote) {
    Word word;
    word.proxy_vote = vote;
    return text_of(word);
}

// b is rewound from the primary c, of term 7, whose vote it had given before. a is unreachable.
struct ProxyVoterTest : StrictCluster {
    ProxyVoter voter;
    std::int64_t clock_of_c = 1000;

    ProxyVoterTest() {
        make_primary(c(), later_mark);
        state.last_primary = called("c");
        state.last_mark = later_mark;
        state.by_promises = false;
        b().rules.clear();
        b().vote = Vote{called("c"), false, 7, {}};
        voter.update(view, state, policy);
    }
    void stop_for_repair() {
        lose(b(), Reach::refused);
        state.operation = "rejoin";
    }
    static void request(Observation& asker, const std::string& item, const std::string& rules = "sync.mode=quorum") {
        asker.rules[agent_session(asker.node)] = rules + " | proxy_request=" + item;
    }
    std::optional<ProxyVote> after(nanoseconds time) {
        pass(time);
        return voter.update(view, state, policy);
    }
    // The node makes a new request, which takes two probes to answer. Returns whether it got the vote.
    bool gets_vote(Observation& asker, Term term, const std::string& rules = "sync.mode=quorum") {
        request(asker, std::to_string(term) + ":" + std::to_string(++clock_of_c), rules);
        after(100ms);
        return after(100ms) == ProxyVote{asker.node, {term, milliseconds{clock_of_c}}};
    }
    void wait(nanoseconds time) {
        for (const auto end = view.at + time; view.at < end;) after(std::min<nanoseconds>(1s, end - view.at));
    }
    void elect_without_c() {
        restart_a_as_standby();
        a().role = Role::standby;
        a().rules.clear();
        lose(c(), Reach::silent);
    }
};

TEST_F(ProxyVoterTest, TheHolderOfTheLockKeepsTheVote) {
    EXPECT_FALSE(gets_vote(c(), 7));  // the server still gives it
    stop_for_repair();
    for (int i = 0; i < 100; ++i) ASSERT_TRUE(gets_vote(c(), 7)) << i;
}

TEST_F(ProxyVoterTest, ARequestIsAnsweredOnlyAfterALaterProbeOfTheLocalServer) {
    stop_for_repair();
    request(c(), "7:1");
    pass(1s);
    view.at += 1ms;
    EXPECT_FALSE(voter.update(view, state, policy));
    request(c(), "7:2");
    view.at += 1ms;
    EXPECT_FALSE(voter.update(view, state, policy));

    b().asked_at = view.at - 1ms;
    EXPECT_EQ(voter.update(view, state, policy), (ProxyVote{called("c"), {7, 1ms}}));
    EXPECT_EQ(after(1ms), (ProxyVote{called("c"), {7, 2ms}}));
}

TEST_F(ProxyVoterTest, OnlyAServerThatAdmitsNoSessionIsReplaced) {
    stop_for_repair();
    for (const auto* sqlstate : {"57P03", "57P01", "53300"}) {
        b().reach = Reach::rejecting;
        b().sqlstate = sqlstate;
        EXPECT_EQ(gets_vote(c(), 7), sqlstate != std::string{"53300"}) << sqlstate;
    }
    b().reach = Reach::stalled;
    b().sqlstate = "57P03";
    EXPECT_FALSE(gets_vote(c(), 7));
    EXPECT_FALSE(voter.vote());
}

TEST_F(ProxyVoterTest, NoVoteIsGivenWithoutARepairOrBesideOwnLease) {
    stop_for_repair();
    hold_lease(6);
    EXPECT_FALSE(gets_vote(c(), 7));
    view.lease->valid_until.reset();
    state.operation.reset();
    EXPECT_FALSE(gets_vote(c(), 7));
    view.host->rewinding = true;
    EXPECT_TRUE(gets_vote(c(), 7));
}

TEST_F(ProxyVoterTest, ARequestFromBeforeTheServerOpenedIsForgotten) {
    stop_for_repair();
    request(c(), "7:1");
    after(1ms);
    b().reach = Reach::stalled;
    after(1ms);
    b().reach = Reach::refused;
    EXPECT_FALSE(after(1ms));
}

TEST_F(ProxyVoterTest, ALockThatDidNotCountNeedsTheLockDelay) {
    for (const auto& vote : {Vote{called("c"), false, 0, {}}, Vote{called("c"), false, 7, {}, 0ms, true}}) {
        b().reach = Reach::accepting;
        b().vote = vote;
        after(1s);
        stop_for_repair();
        after(2s);
        wait(ripening(policy.lease_ttl) - 101ms);
        request(c(), "7:1");
        after(100ms);
        EXPECT_FALSE(after(0ms));
        EXPECT_TRUE(gets_vote(c(), 7));
    }
}

TEST_F(ProxyVoterTest, AfterAGapBetweenProbesTheHolderIsUnknown) {
    stop_for_repair();
    after(policy.lease_ttl - 1ms);
    EXPECT_TRUE(gets_vote(c(), 7));
    after(policy.lease_ttl);
    wait(policy.lease_ttl - 1s);
    EXPECT_FALSE(gets_vote(c(), 7));
    wait(2s);
    EXPECT_TRUE(gets_vote(c(), 7));
}

TEST_F(ProxyVoterTest, ARequestDoesNotOutlastAGap) {
    stop_for_repair();
    request(c(), "7:1");
    after(100ms);
    EXPECT_FALSE(after(policy.lease_ttl));
}

TEST_F(ProxyVoterTest, SoIsItAfterTheServerHasHungForThatLong) {
    stop_for_repair();
    b().reach = Reach::stalled;
    wait(policy.lease_ttl);
    b().reach = Reach::refused;
    EXPECT_FALSE(gets_vote(c(), 7));
}

TEST_F(ProxyVoterTest, ACandidateGetsTheVoteALockDelayAfterItsLastRenewal) {
    stop_for_repair();
    wait(5s);
    ASSERT_TRUE(gets_vote(c(), 7));
    elect_without_c();
    a().rules[agent_session(called("c"))] = "sync.mode=quorum | proxy_request=7:" + std::to_string(clock_of_c);
    wait(policy.lease_ttl - 1s);
    EXPECT_FALSE(gets_vote(a(), 0));
    wait(1s);
    EXPECT_FALSE(voter.vote());  // not c's any more, and not a's yet
    EXPECT_TRUE(gets_vote(a(), 0));
}

TEST_F(ProxyVoterTest, TheLongestTtlOfAnyAgentIsWaitedFor) {
    stop_for_repair();
    ASSERT_TRUE(gets_vote(c(), 7, "quorum lease.ttl=20000ms"));
    elect_without_c();
    wait(19s);
    EXPECT_FALSE(gets_vote(a(), 0));
    wait(2s);
    EXPECT_TRUE(gets_vote(a(), 0));
}

TEST_F(ProxyVoterTest, SoIsTheTtlThatALockShows) {
    for (auto* server : {&b(), &c()}) {
        b().reach = Reach::accepting;
        b().vote.emplace();
        server->vote->ttl = 20s;
        c().rules.clear();
        after(1s);
        stop_for_repair();
        wait(19s);
        EXPECT_FALSE(gets_vote(c(), 7));
        wait(3s);
        EXPECT_TRUE(gets_vote(c(), 7));
    }
}

TEST_F(ProxyVoterTest, APrimaryWhoseServerRestartsKeepsTheVoteThroughAnotherServer) {
    stop_for_repair();
    elect_without_c();
    a().rules[agent_session(called("c"))] = "sync.mode=quorum | proxy_request=7:5";
    after(1s);
    EXPECT_EQ(after(1s), (ProxyVote{called("c"), {7, 5ms}}));
}

TEST_F(ProxyVoterTest, TheAskersOwnServerHasItsCurrentRequest) {
    stop_for_repair();
    restart_a_as_standby();
    a().role = Role::standby;
    a().rules[agent_session(called("c"))] = "sync.mode=quorum | proxy_request=7:5";
    EXPECT_TRUE(gets_vote(c(), 7));
}

TEST_F(ProxyVoterTest, BesideAPrimaryNobodyElseGetsIt) {
    stop_for_repair();
    restart_a_as_standby();
    a().role = Role::standby;
    wait(2 * policy.lease_ttl);
    EXPECT_FALSE(gets_vote(a(), 0));
    state.last_primary = called("a");  // c is older than a primary that was seen before
    EXPECT_FALSE(gets_vote(c(), 7));
    state.last_primary = called("c");
    make_primary(a());
    EXPECT_FALSE(gets_vote(c(), 7));
    state.last_primary = called("a");
    EXPECT_FALSE(gets_vote(a(), 7));
}

TEST_F(ProxyVoterTest, OfTwoCandidatesTheFirstGetsItAndKeepsIt) {
    stop_for_repair();
    c().role = Role::standby;
    restart_a_as_standby();
    wait(2 * policy.lease_ttl);
    request(c(), "0:1");
    EXPECT_TRUE(gets_vote(a(), 0));
    EXPECT_FALSE(gets_vote(c(), 0));
}

TEST_F(ProxyVoterTest, AnOutdatedMembershipGetsNoVote) {
    stop_for_repair();
    c().members = Edition{7, 2};
    EXPECT_FALSE(gets_vote(c(), 7, "quorum members=" + to_string(Edition{7, 1})));
    EXPECT_TRUE(gets_vote(c(), 7, "quorum members=" + to_string(Edition{7, 2})));
}

TEST_F(ProxyVoterTest, APromisedTermNeedsNoLockDelay) {
    stop_for_repair();
    elect_without_c();
    state.promise = promise(8, "a");
    EXPECT_FALSE(gets_vote(a(), 8));
    state.by_promises = true;
    EXPECT_FALSE(gets_vote(a(), 9));
    state.promise = promise(7, "a");
    EXPECT_FALSE(gets_vote(a(), 7));  // not above the term of the last holder
    state.promise = promise(8, "a");
    EXPECT_TRUE(gets_vote(a(), 8));

    c() = a();
    c().node = called("c");
    state.promise = promise(8, "c");
    EXPECT_FALSE(gets_vote(c(), 8));
}

TEST_F(ProxyVoterTest, NorDoesTheTermOfAnElectedPrimary) {
    voter = {};
    state.by_promises = true;
    stop_for_repair();
    EXPECT_FALSE(gets_vote(c(), 8));
    c().role = Role::standby;
    EXPECT_FALSE(gets_vote(c(), 7));
    c().role = Role::primary;
    EXPECT_TRUE(gets_vote(c(), 7));
}

TEST_F(ProxyVoterTest, AServerIsStoppedOnlyForAPrimaryThatAsksAndHasItsVote) {
    EXPECT_FALSE(keeps_vote_by_proxy(view, state, policy));
    request(c(), "7:1");
    EXPECT_TRUE(keeps_vote_by_proxy(view, state, policy));
    b().vote->ripens = true;
    EXPECT_FALSE(keeps_vote_by_proxy(view, state, policy));
    b().vote->ripens = false;

    auto as_copy = policy;
    as_copy.copies = {policy.nodes[1]};
    EXPECT_FALSE(keeps_vote_by_proxy(view, state, as_copy));
    c().role = Role::standby;
    EXPECT_FALSE(keeps_vote_by_proxy(view, state, policy));
}

TEST_F(ProxyVoterTest, TheRulesSeeAProxyVoteLikeALock) {
    stop_for_repair();
    c().rules[agent_session(called("a"))] = "quorum | repairing proxy_vote=7:1:c";
    c().rules[agent_session(called("c"))] = "quorum | proxy_vote=3:1:a";
    show_proxy_votes(view, policy, ProxyVote{called("a"), {6, 1ms}});
    EXPECT_EQ(a().vote, (Vote{called("c"), false, 7, {}}));
    EXPECT_EQ(b().vote, (Vote{called("a"), false, 6, {}}));
    EXPECT_EQ(c().vote, Vote{});
    EXPECT_TRUE(can_vote(a(), view, policy));
    EXPECT_FALSE(can_vote(b(), view, policy));
    EXPECT_TRUE(majority_can_vote(view, policy));
    c().rules.clear();
    EXPECT_FALSE(majority_can_vote(view, policy));
}

// The primary a has the votes of all. Then c is lost and b is stopped for a repair.
struct ProxyRequestTest : testing::Test, SteppedAgent {
    void SetUp() override {
        win();
        b().reach = Reach::refused;
        c().reach = Reach::silent;
        b_reports("repairing");
    }
    void b_reports(const std::string& text) { local().rules[agent_session(called("b"))] = "quorum | " + text; }
    void b_answers(const std::string& to = "a", milliseconds off_by = 0ms) {
        const auto request = status().proxy_request.value();
        b_reports("repairing " + status_with({called(to), {request.term, request.at + off_by}}));
    }
    // Only the local server answers. Returns how many questions went to the server of b.
    int run(nanoseconds time, const std::function<void()>& each_step) {
        int questions = 0;
        for (const auto end = now + time; now < end && !begins(ActionKind::fence);) {
            now += 250ms;
            turn();
            for (const auto& request : std::exchange(asked, {})) {
                if (request.ask.kind == QuestionKind::close || begins(ActionKind::fence)) continue;
                questions += request.voter == 1 ? 1 : 0;
                const VoterAnswer answer{true, request.ask.term, false, {}, {}};
                learn(VoterReplied{request, request.voter == 0 ? std::optional(answer) : std::nullopt, {}, now});
            }
            if (!begins(ActionKind::fence)) each_step();
        }
        return questions;
    }
};

TEST_F(ProxyRequestTest, TheLeaseGoesOnWhileTheAgentAnswers) {
    run(1s, [this] { b_answers(); });
    EXPECT_EQ(run(1min, [this] { b_answers(); }), 0);
    EXPECT_FALSE(begins(ActionKind::fence));
    EXPECT_EQ(status().proxy_request->term, lease().term);
    EXPECT_LE(last.wake_at, now + 250ms);
}

TEST_F(ProxyRequestTest, AVoteCountsFromItsRequestOn) {
    run(2s, [this] { b_answers(); });
    const BootTime requested_at{status().proxy_request->at};
    run(1min, [] {});
    EXPECT_TRUE(begins(ActionKind::fence));
    EXPECT_EQ(last.turn->view.lease->valid_until, requested_at + failover.policy().lease_ttl);
    EXPECT_TRUE(status().proxy_request) << "the lease may still be renewed";

    now = requested_at + failover.policy().lease_ttl;
    turn();
    EXPECT_FALSE(status().proxy_request);
}

TEST_F(ProxyRequestTest, AVoteForAnotherNodeDoesNotCount) {
    run(11s, [this] { b_answers("c"); });
    EXPECT_TRUE(begins(ActionKind::fence));
}

TEST_F(ProxyRequestTest, NorOneForARequestThatWasNeverMade) {
    run(11s, [this] { b_answers("a", -1ms); });
    EXPECT_TRUE(begins(ActionKind::fence));
}

TEST_F(ProxyRequestTest, AServerThatAcceptsConnectionsIsAskedItself) {
    b().reach = Reach::accepting;
    EXPECT_GT(run(3s, [this] { b_answers(); }), 5);
}

TEST_F(ProxyRequestTest, TheLastRequestStandsUntilItExpires) {
    turn();
    const auto request = status().proxy_request.value();
    b_reports("promises");
    b().reach = c().reach = Reach::accepting;

    pass(failover.policy().lease_ttl - 500ms);
    EXPECT_EQ(status().proxy_request, request);
    pass(500ms);
    EXPECT_TRUE(lease().valid_until > now);
    EXPECT_FALSE(status().proxy_request);
}

TEST_F(ProxyRequestTest, NothingIsRequestedWithoutAnotherNodeUnderRepair) {
    b_reports("promises");
    local().rules[agent_session(called("a"))] = "quorum | repairing";
    turn();
    EXPECT_FALSE(status().proxy_request);
}

TEST(ProxyRequests, ARequestIsRepeatedBrieflyAndExpires) {
    Loss cluster;
    const auto& policy = cluster.policy;
    ProxyRequests requests;
    const auto first = requests.make(7, start, policy);
    EXPECT_EQ(requests.make(7, start + 249ms, policy), first);
    EXPECT_EQ(requests.make(7, start + 250ms, policy).at, first.at + 250ms);
    EXPECT_EQ(requests.make(8, start + 251ms, policy).term, 8U);

    cluster.says("a", status_with({called("b"), first}));
    cluster.view.at = start + policy.lease_ttl - 1ms;
    requests.make(8, cluster.view.at, policy);
    EXPECT_EQ(requests.answered_by(called("a"), cluster.view, policy), start);
    cluster.view.at += 1ms;
    EXPECT_FALSE(requests.answered_by(called("a"), cluster.view, policy));
}

}  // namespace
}  // namespace pgcm::failover
