// PROTOCOL.md, "Failover by promises": the term that a candidate asks for, and what it needs for its promotion.
#include <fmt/format.h>

#include <map>

#include "strict_cluster.hpp"

namespace pgcm::failover::seeking_promises_test {

struct AsksForTerm6 : StrictCluster {
    AsksForTerm6() { ask(6); }

    void receive_promise_of_c() { says("c", "promises above=5 promise=6:b wal=5:0/5000"); }
};

using TheCandidatesTerm = AsksForTerm6;

TEST_F(TheCandidatesTerm, IsNewForEachLostPrimary) {
    receive_promise_of_c();
    EXPECT_FALSE(decide().promises);

    pass(1min);
    state.no_primary_since = view.at;
    EXPECT_EQ(decide().promises, promise(7, "b"));
}

TEST_F(TheCandidatesTerm, IsNotUsedForASecondPromotion) {
    state.promotes = Promoted{Timeline{2}, 6, 76};
    EXPECT_FALSE(decide().promises);

    b().timeline = Timeline{3};
    EXPECT_EQ(decide().promises, promise(7, "b"));
}

TEST_F(TheCandidatesTerm, ExceedsTheVotesOfOtherAgents) {
    c().vote->term = 6;
    c().vote->holder = called("b");
    EXPECT_FALSE(decide().promises);

    c().vote->holder = called("a");
    EXPECT_EQ(decide().promises, promise(7, "b"));
}

TEST_F(TheCandidatesTerm, ExceedsEveryPromotionMarker) {
    policy.nodes[2].nofailover = true;
    c().mark->term = 6;
    b().upstream = Address{"c", 5432};  // it catches up from there first
    EXPECT_EQ(decide().promises, promise(7, "b"));
}

TEST_F(TheCandidatesTerm, RisesOnlyAfterTheRivalHasHadItsTime) {
    pass(10s);
    says("c", "promises misses_primary above=6");
    EXPECT_FALSE(update().outbid_since) << "c is later in the membership";

    says("c", "promises misses_primary above=7");
    const auto learned_at = view.at;
    EXPECT_EQ(update().outbid_since, learned_at);
    pass(400ms - 1ns);
    EXPECT_FALSE(decide().promises);
    pass(1ns);
    EXPECT_EQ(decide().promises, promise(8, "b"));
}

TEST_F(TheCandidatesTerm, IsNotOutbidInAnotherElection) {
    says("c", "promises misses_primary above=7");
    pass(10s);
    state.no_primary_since = view.at;
    EXPECT_FALSE(update().outbid_since);

    state.asked_at = view.at;
    EXPECT_TRUE(update().outbid_since);
    make_primary(a());
    EXPECT_FALSE(update().outbid_since);
}

TEST_F(TheCandidatesTerm, DoesNotOutbidACandidateThatIsAheadAndUnreachable) {
    pass(1s);  // the time that any other candidate gets
    const auto term_beside = [&](const std::string& status) {
        b().rules[agent_session(called("a"))] = "quorum | promises misses_primary above=8 " + status;
        return decide().promises;
    };
    EXPECT_FALSE(term_beside("promise=8:a wal=5:0/5001"));
    EXPECT_EQ(term_beside("promise=8:a wal=5:0/5000"), promise(9, "b"));
    EXPECT_EQ(term_beside("promise=8:c wal=5:0/5001"), promise(9, "b"));
    EXPECT_EQ(term_beside("wal=5:0/5001"), promise(9, "b"));

    says("c", "promises misses_primary above=6 promise=6:c wal=5:0/5001");
    policy.nodes[2].nofailover = true;
    EXPECT_EQ(term_beside("promise=8:a wal=5:0/5001"), promise(9, "b"));
}

TEST_F(TheCandidatesTerm, WaitsForARivalThatStillShowsAnOlderPromise) {
    says("c", "promises misses_primary above=8 promise=7:a");
    EXPECT_FALSE(decide().promises);
    says("c", "promises misses_primary above=8 promise=8:a");
    EXPECT_EQ(decide().promises, promise(9, "b"));
    says("c", "promises above=8 promise=7:a");
    EXPECT_EQ(decide().promises, promise(9, "b"));
}

TEST_F(TheCandidatesTerm, WaitsTwiceAsLongAfterEachTermThatElectedNobody) {
    const std::map<Term, milliseconds> waits{{6, 400ms}, {7, 800ms}, {9, 3200ms}, {11, 8s}, {2'000'000, 8s}};
    for (const auto& [term, wait] : waits) {
        ask(term);
        says("c", fmt::format("promises misses_primary above={0} promise={0}:c wal=5:0/4FFF", term + 1));
        state.asked_at = view.at;
        pass(wait - 1ns);
        EXPECT_FALSE(decide().promises) << term;
        pass(1ns);
        EXPECT_EQ(decide().promises, promise(term + 2, "b")) << term;
    }
}

TEST_F(TheCandidatesTerm, ExceedsWhatBindsAnotherNode) {
    says("c", "promises misses_primary above=6");
    EXPECT_EQ(decide().promises, promise(7, "b"));
}

TEST_F(TheCandidatesTerm, ExceedsPromisesToOtherCandidates) {
    says("c", "promises misses_primary above=5 promise=6:a");
    EXPECT_EQ(decide().promises, promise(7, "b"));
}

TEST_F(TheCandidatesTerm, StandsOnceEnoughNodesHavePromisedIt) {
    receive_promise_of_c();
    says("a", "promises above=8");
    EXPECT_FALSE(decide().promises);
    EXPECT_EQ(decide().wish.promised, 6U);
}

TEST_F(TheCandidatesTerm, IsNotReservedByItsOwnPromiseAlone) {
    policy.nodes.pop_back();
    view.nodes.pop_back();
    b().vote->holder = called("a");
    b().vote->term = 6;
    EXPECT_EQ(decide().promises, promise(7, "b"));
}

TEST_F(TheCandidatesTerm, IgnoresAgentStatusWhereTheLeaseAloneDecides) {
    says("c", "promises above=9");
    EXPECT_EQ(highest_term(view, state, policy), 9U);

    state.by_promises = false;
    EXPECT_EQ(highest_term(view, state, policy), 6U);
}

TEST_F(TheCandidatesTerm, IsReleasedWhenAPrimaryIsBackAndNoPromotionIsPending) {
    EXPECT_EQ(status().free, 0U);

    make_primary(a(), later_mark);
    EXPECT_EQ(status().free, 6U);

    state.promotes = Promoted{Timeline{2}, 6, *view.host->postmaster_pid};
    EXPECT_EQ(status().free, 0U);

    ask(7);
    EXPECT_EQ(status().free, 0U) << "releasing 7 would release 6 too";
}

TEST_F(TheCandidatesTerm, IsNotTakenAsPromisedBecauseOfLocksOfAnotherTerm) {
    view.lease->locked_since = start;
    view.lease->term = 5;
    EXPECT_EQ(decide().wish.promised, 0U);

    view.lease->term = 6;
    EXPECT_EQ(decide().wish.promised, 6U);
}

TEST_F(TheCandidatesTerm, IsAbandonedAfterAHigherPromiseToAnotherNode) {
    receive_promise_of_c();
    state.promise = promise(5, "a");
    EXPECT_FALSE(decide().promises);

    state.promise = promise(7, "a");
    detach_for_promise();
    EXPECT_EQ(decide().promises, promise(8, "b"));
    EXPECT_NE(status().promise, promise(8, "b")) << "the new term is not on disk yet";
}

TEST_F(TheCandidatesTerm, CountsItsOwnPromiseOnce) {
    says("b", "promises promise=6:b wal=5:0/5000");
    EXPECT_EQ(promised_to_us(6, Progress{5, wal_end}, view, policy), 1);
}

struct AnElectedCandidate : AsksForTerm6 {
    AnElectedCandidate() {
        receive_promise_of_c();
        hold_lease(6);
    }
};

TEST_F(AnElectedCandidate, TakesTheLocksWithoutDelay) {
    view.lease = LeaseSeen{};
    EXPECT_EQ(decide().wish.kind, LeaseWishKind::seek);
    EXPECT_TRUE(decide().wish.soon);
}

TEST_F(AnElectedCandidate, AnnouncesTheTermOfItsPromotion) {
    EXPECT_TRUE(plans(ActionKind::promote));
    EXPECT_EQ(status().promotes, 6U);
}

TEST_F(AnElectedCandidate, AnnouncesNoTermWhileItMayRelayAnotherPromotion) {
    state.operation = name_of(ActionKind::promote);
    b().upstream = Address{"c", 5432};
    EXPECT_EQ(status().promotes, 0U);

    state.last_primary = called("c");
    EXPECT_EQ(status().promotes, 0U) << "it is a standby again";

    lose(c(), Reach::refused);
    EXPECT_EQ(status().promotes, 6U);

    state.last_primary = called("a");
    EXPECT_EQ(status().promotes, 0U) << "it may have been promoted unseen";

    b().upstream.reset();
    EXPECT_EQ(status().promotes, 6U);
}

TEST_F(AnElectedCandidate, IsNotPromotedBeforeItsCommitsWouldWaitForStandbys) {
    b().synchronous_standby_names = "";
    EXPECT_TRUE(plans(ActionKind::set_sync_names));
    EXPECT_FALSE(plans(ActionKind::promote));
}

TEST_F(AnElectedCandidate, IsPromotedInManualModeOnlyByASwitchover) {
    policy.mode = FailoverMode::manual;
    EXPECT_FALSE(plans(ActionKind::promote));
    EXPECT_TRUE(says_rule(Rule::manual_mode));

    hand_over_to(b());
    EXPECT_TRUE(plans(ActionKind::promote));
}

TEST_F(AnElectedCandidate, CompletesASwitchoverDespitePacketLoss) {
    a().lossy = c().lossy = 9;
    c().last_contact = start;
    c().reach = Reach::stalled;  // so it may be a healthier candidate
    request_switchover_to(b());
    EXPECT_FALSE(plans(ActionKind::promote));

    hand_over_to(b());
    EXPECT_TRUE(plans(ActionKind::promote));
}

TEST_F(AnElectedCandidate, KeepsAskingDuringItsPromotionWhileItKnowsItsWal) {
    state.operation = name_of(ActionKind::promote);
    EXPECT_TRUE(status().misses);
    EXPECT_EQ(status().promise, promise(6, "b"));
    EXPECT_EQ(status().reached, (Progress{5, wal_end}));

    lose(b(), Reach::refused);
    EXPECT_FALSE(status().promise);
}

}  // namespace pgcm::failover::seeking_promises_test
