// From when and until when a lock counts as a vote (PROTOCOL.md, "The lease is PostgreSQL's own lock").
#include "lease_fixture.hpp"

namespace pgcm::failover::vote_validity_test {

using VoteDelay = LeaseFixture;

TEST_F(VoteDelay, UsesTheLastTtlThatAnotherHolderPublished) {
    const auto publishes = [&](std::string_view node, milliseconds its_ttl) {
        auto lock = held_by(node);
        lock.ttl = its_ttl;
        rules.noticed(c, lock, now, now);
    };
    publishes("b", 20s);
    publishes("b", 0s);
    publishes("a", ttl);
    take_free_locks();
    EXPECT_EQ(vote(c).counts_from, now + ripening(20s));

    pass(ripening(20s));
    EXPECT_EQ(rules.record().ttl, ttl) << "the earlier holder's vote has expired";
}

TEST_F(VoteDelay, IsNotSkippedForALockWithoutOurTerm) {
    voters[a].favoured = voters[b].favoured = true;
    wish(keep);
    const auto without_term = send(c);
    settle();
    ASSERT_TRUE(leads());
    answer(c, without_term);
    EXPECT_EQ(vote(c).counts_from, now + ripening(ttl));
}

TEST_F(VoteDelay, DecidesHowALockIsPersisted) {
    take_free_locks();
    EXPECT_EQ(rules.record().unripe.size(), 3U);
    EXPECT_EQ(rules.record().term, 0U);
    win();
    EXPECT_TRUE(rules.record().unripe.empty());
    EXPECT_EQ(rules.record().term, 1U);
}

// The lease rests on a and b; c is unreachable.
struct EarlyVote : LeaseFixture {
    EarlyVote() {
        cut_off(c);
        win();
    }
    void lose_lease_while_b_counts_early() {
        cut_off(a);
        break_session(b);
        pass(ttl);
        ASSERT_FALSE(leads());
    }
};

TEST_F(EarlyVote, OutlivesItsSession) {
    voters[c].reachable = true;
    for (const auto voter : {c, a, b}) next_question(voter);
    break_session(c);
    EXPECT_EQ(vote(c).valid_until, now + ttl);
}

TEST_F(EarlyVote, DoesNotLetAnotherLockSkipItsDelay) {
    break_session(b);
    voters[c].reachable = true;
    pass(2s);
    EXPECT_TRUE(vote(c).held);
    EXPECT_FALSE(vote(c).valid_until);
}

TEST_F(EarlyVote, EndsWithTheLease) {
    lose_lease_while_b_counts_early();
    next_question(b);
    EXPECT_LE(vote(b).valid_until, now);
}

TEST_F(EarlyVote, EndsBeforeAProofOfDeathCanReviveTheLease) {
    lose_lease_while_b_counts_early();
    rules.proven_dead(called("c"), now, now);
    EXPECT_LE(vote(b).valid_until, now);
}

// A candidate probes all voters again after this moment (PROTOCOL.md, "Becoming primary", 6).
using MajoritySince = LeaseFixture;

TEST_F(MajoritySince, MovesWhenALaterLockReplacesALostOne) {
    wish(keep);
    ask(a);
    ask(c);
    now += 1s;
    ask(b);
    EXPECT_EQ(seen().locked_since, start);
    break_session(c);
    EXPECT_EQ(seen().locked_since, start + 1s);
}

TEST_F(MajoritySince, MovesWhenALaterLockReplacesAnExpiredVote) {
    cut_off(c);
    win();
    voters[c].reachable = true;
    pass(100ms);
    const auto taken_at = now;

    now += 1s;
    send(b);
    pass(vote(b).valid_until.value() - now - 1ns);
    EXPECT_EQ(seen().locked_since, start);
    now += 1ns;
    EXPECT_EQ(seen().locked_since, taken_at);
}

// PROTOCOL.md, "A server that died"
using StoppedServersVote = LeaseFixture;

TEST_F(StoppedServersVote, IsExtendedEvenBeforeTheSessionIsSeenToBreak) {
    win();
    now += 500ms;
    rules.own_server_stopped(now);
    EXPECT_EQ(vote(a).valid_until, now + ttl);
}

TEST_F(StoppedServersVote, IsNotRevivedOnceItHasExpired) {
    win();
    cut_off(a);
    pass(ttl);
    rules.own_server_stopped(now);
    EXPECT_EQ(vote(a).valid_until, now);
}

TEST_F(StoppedServersVote, IsNotExtendedOnceTheLeaseHasExpired) {
    win();
    cut_off(b);
    cut_off(c);
    pass(ttl / 2);
    cut_off(a);
    pass(ttl / 2);
    rules.own_server_stopped(now);
    EXPECT_EQ(vote(a).valid_until, now + ttl / 2);
}

// An agent whose predecessor left votes of term 5 with this much time.
Round new_agent(milliseconds own, milliseconds others) {
    LeaseRecord record;
    record.term = 5;
    record.votes = {{called("a"), start + own}, {called("b"), start + others}, {called("c"), start + others}};
    return Round(three(), record);
}

TEST(InheritedVotes, AreWorthlessOnceTheirMajorityHasExpired) {
    auto agent = new_agent(8s, 0s);
    EXPECT_FALSE(agent.rules.is_renewing(start));
    agent.wish(LeaseWishKind::keep);
    agent.ask(0);
    EXPECT_EQ(agent.seen().term, 6U);
    EXPECT_EQ(agent.seen().votes[0].counts_from, start + ripening(ttl));
}

TEST(InheritedVotes, DoNotIncludeOneThatHasExpired) {
    auto agent = new_agent(0s, 8s);
    agent.wish(LeaseWishKind::keep);
    agent.settle();
    EXPECT_TRUE(agent.leads());
    EXPECT_EQ(agent.seen().votes[0].counts_from, start + ripening(ttl));
    EXPECT_FALSE(agent.rules.is_renewing(start));
}

TEST(InheritedVotes, AreWaitedForDuringHalfOfTheirTime) {
    auto agent = new_agent(8s, 8s);
    agent.wish(LeaseWishKind::keep);
    agent.now += 3s;
    agent.wish(LeaseWishKind::keep);
    EXPECT_TRUE(agent.rules.is_renewing(start + 3s));
    EXPECT_FALSE(agent.rules.is_renewing(start + 4s));
}

TEST(InheritedVotes, SurviveDecisionsBeforeTheFirstRequestForTheLease) {
    auto agent = new_agent(8s, 8s);
    agent.wish(LeaseWishKind::none);
    EXPECT_EQ(agent.seen().withheld_until, start + 8s);
}

// Node b has held the lock of voter a for exactly the lock delay, so no earlier holder counts it.
struct LastHoldersDeath : LeaseFixture {
    LastHoldersDeath() {
        now += ripening(ttl);
        for (auto at = start; at <= now; at += 100ms) probe(a, held_by("b", 1), at);
    }
    void probe(std::size_t voter, const Vote& lock, BootTime at) { rules.noticed(voter, lock, at, at); }

    void expect_delay_after_proof(nanoseconds delay) {
        wish(seek);
        ask(a);
        rules.proven_dead(called("b"), now, now);
        EXPECT_EQ(vote(a).counts_from, now + delay);
    }
};

TEST_F(LastHoldersDeath, EndsTheDelayDespiteGapsUpToTheIdleLimit) {
    now += idle_limit(three());
    probe(a, {}, now);
    now += idle_limit(three());
    expect_delay_after_proof(0s);
}

TEST_F(LastHoldersDeath, EndsTheDelayDespiteAnOutdatedProbe) {
    probe(a, held_by("c"), start - 1s);
    expect_delay_after_proof(0s);
}

TEST_F(LastHoldersDeath, EndsTheDelayIfAProbeAlreadyShowsOurLock) {
    probe(a, held_by("a"), now);
    expect_delay_after_proof(0s);
}

TEST_F(LastHoldersDeath, EndsTheDelayIfNoOtherNodeWroteATermLater) {
    probe(b, held_by("b", 1), now);
    probe(c, held_by("c", 1), start);
    expect_delay_after_proof(0s);
}

TEST_F(LastHoldersDeath, EndsTheDelayIfARivalNeverHadAMajority) {
    probe(c, held_by("c"), now - 1s);
    probe(c, held_by("a", 2), now);
    expect_delay_after_proof(0s);
}

TEST_F(LastHoldersDeath, ProvesNothingIfARivalHadAMajoritySince) {
    probe(c, held_by("c", 2), now);
    expect_delay_after_proof(ripening(ttl));
}

TEST_F(LastHoldersDeath, ProvesNothingIfARivalHeldTheLockSince) {
    probe(a, held_by("c"), now);
    expect_delay_after_proof(ripening(ttl));
}

TEST_F(LastHoldersDeath, ProvesNothingIfAnUnknownSessionHeldTheLockSince) {
    Vote lock;
    lock.stranger = true;
    probe(a, lock, now);
    expect_delay_after_proof(ripening(ttl));
}

TEST_F(LastHoldersDeath, IsCheckedOnlyWhileWeHoldTheLock) {
    take_free_locks();
    EXPECT_EQ(rules.worth_proving().size(), 1U);
    break_session(a);
    EXPECT_TRUE(rules.worth_proving().empty());
}

// A lease of four voters, whose clocks have not been read yet.
struct VoterClocks : LeaseFixture {
    static constexpr std::size_t witness = 3;

    static Policy with_witness() {
        auto policy = three();
        policy.witnesses = {called("w")};
        return policy;
    }
    VoterClocks() : LeaseFixture(with_witness()) { win(); }

    // One second later exactly these voters answer, in this order, and report their clocks.
    void hear(std::initializer_list<std::size_t> answering) {
        now += 1s;
        for (auto& voter : voters) voter.wall += 1s;
        for (const auto voter : answering) {
            voters[voter].tells_time = true;
            ASSERT_TRUE(ask(voter));
        }
    }
    void time_out_other_voters() {
        now += 3s;
        rules.judge_suspension(now);
    }
};

TEST_F(VoterClocks, TheOnlyKnownClockIsBelievedAtOnce) {
    hear({b});
    voters[b].wall += 1min;
    hear({b});
    EXPECT_TRUE(seen().slept);
}

TEST_F(VoterClocks, OneSecondAndTwoPercentAreTolerated) {
    const auto until = seen().valid_until.value();
    hear({b});
    voters[b].wall += 1020ms;
    hear({b});
    EXPECT_EQ(seen().valid_until, until);
    voters[b].wall += 1021ms;
    hear({b});
    EXPECT_EQ(seen().valid_until, until - 1021ms);
}

TEST_F(VoterClocks, ASuspendThatTheSessionCanSurviveShortensTheLease) {
    const auto until = seen().valid_until.value();
    voters[b].idle_limit = 2s;
    hear({b});
    voters[b].wall += 2s;
    hear({b});
    EXPECT_EQ(seen().valid_until, until - 2s);
}

TEST_F(VoterClocks, OneSteadyClockRefutesEachSingleJump) {
    hear({b, c, witness});
    voters[b].wall += 1min;
    hear({b, c});
    voters[c].wall += 1min;
    hear({b, c});
    time_out_other_voters();
    EXPECT_TRUE(leads());
}

TEST_F(VoterClocks, ARefutedJumpDoesNotDelayALockThatIsRetakenLater) {
    hear({b, c});
    voters[b].wall += 1min;
    hear({b, c});
    break_session(b);
    hear({b});
    EXPECT_EQ(vote(b).counts_from, now);
}

TEST_F(VoterClocks, OneSteadyClockDoesNotRefuteTwoJumps) {
    hear({c});
    hear({b, witness});
    voters[b].wall += 1min;
    voters[c].wall += 1min;
    hear({witness, c, b});
    EXPECT_TRUE(seen().slept);
}

TEST_F(VoterClocks, AClockFirstReadAfterTheJumpRefutesNothing) {
    hear({b});
    voters[b].wall += 1min;
    hear({c, b});
    time_out_other_voters();
    EXPECT_TRUE(seen().slept);
}

TEST_F(VoterClocks, AClockThatWasSetRefutesNothing) {
    voters[c].idle_limit = 2s;
    hear({b, c});
    voters[b].wall += 1min;
    voters[c].wall += 1h;
    hear({c, b});
    time_out_other_voters();
    EXPECT_TRUE(seen().slept);
}

TEST_F(VoterClocks, AClockThatJumpedInTheSameIntervalRefutesNothing) {
    hear({b, c, witness});
    voters[b].wall += 1min;
    hear({b, witness});
    voters[c].wall += 1min;
    hear({b, c});
    time_out_other_voters();
    EXPECT_TRUE(seen().slept);
}

}  // namespace pgcm::failover::vote_validity_test
