// How an agent asks for locks and releases them (PROTOCOL.md, "The lease is PostgreSQL's own lock").
#include "lease_fixture.hpp"

namespace pgcm::failover::lease_attempts_test {

using LeaseTerms = LeaseFixture;

TEST_F(LeaseTerms, EachAttemptHasOneHigherTermEvenIfNoVoterAnswers) {
    wish(seek);
    wish(seek);
    EXPECT_EQ(seen().term, 1U);
    wish(none);
    wish(seek);
    EXPECT_EQ(seen().term, 2U);

    seek_with_promises(7);
    wish(none);
    wish(seek);
    EXPECT_EQ(seen().term, 8U);
}

TEST_F(LeaseTerms, AValidLeaseKeepsItsTermWhenAnAttemptResumes) {
    lose_attempt();
    voters[b].reachable = true;
    wish(keep);
    pass(2 * ttl);
    ASSERT_TRUE(leads());

    wish(seek);
    EXPECT_EQ(next_question(c).term, 1U);
}

TEST_F(LeaseTerms, OnlyATermAboveOursIsReportedAsHigher) {
    voters[c].other = held_by("c", 1);
    take_free_locks();
    EXPECT_EQ(seen().higher_term, 0U);

    voters[c].other.term = 2;
    next_question(c);
    EXPECT_EQ(seen().higher_term, 2U);
}

TEST_F(LeaseTerms, AVoterWithANewerMembershipStillShowsAHigherTerm) {
    voters[c].other = held_by("c", 9);
    voters[c].members = {9, 1};
    take_free_locks();
    EXPECT_EQ(seen().higher_term, 9U);
}

TEST_F(LeaseTerms, AHigherTermIsReportedOnlyWhileAVoterShowsIt) {
    voters[c].other = held_by("c", 9);
    take_free_locks();
    break_session(c);
    EXPECT_EQ(seen().higher_term, 0U);
    next_question(c);
    EXPECT_EQ(seen().higher_term, 9U);

    voters[c].other = {};
    next_question(c);
    wish(hand_over, 0, called("b"));
    rules.recorded(true);
    settle();
    EXPECT_EQ(seen().higher_term, 0U);
}

TEST_F(LeaseTerms, AnAgentThatGaveUpOutbidsTheHigherTermNextTime) {
    voters[c].other = held_by("c", 9);
    take_free_locks();
    wish(none);
    EXPECT_EQ(seen().higher_term, 0U);
    wish(seek);
    EXPECT_EQ(seen().term, 10U);
}

TEST_F(LeaseTerms, AQuietCandidateWritesNoTerm) {
    seek_quietly();
    settle();
    ASSERT_EQ(held(), 3);
    EXPECT_EQ(rules.due(a), now + 1s);
    EXPECT_EQ(next_question(a).term, 0U);
}

TEST_F(LeaseTerms, AQuietCandidateThatHasTheLeaseWritesAMissingTermAtOnce) {
    for (auto& voter : voters) voter.favoured = true;
    wish(seek);
    ask(c);
    now += 1s;
    const auto without_term = send(c);
    settle();
    ASSERT_TRUE(leads());

    seek_quietly();
    answer(c, without_term);
    EXPECT_EQ(send(c).term, 1U);
}

TEST_F(LeaseTerms, ALockRetakenAfterABrokenSessionNeedsTheTermAgain) {
    take_free_locks();
    cut_off(b);
    cut_off(c);
    break_session(a);
    pass(2 * ttl);
    EXPECT_TRUE(vote(a).held);
    EXPECT_FALSE(vote(a).valid_until);
}

TEST_F(LeaseTerms, ALockRetakenAfterItsReleaseNeedsTheTermAgain) {
    take_free_locks(seek);
    cut_off(b);
    cut_off(c);
    ASSERT_EQ(next_question(a).kind, QuestionKind::release);
    wish(keep);
    pass(2 * ttl);
    EXPECT_TRUE(vote(a).held);
    EXPECT_FALSE(vote(a).valid_until);
}

using LeaseAttempt = LeaseFixture;

TEST_F(LeaseAttempt, ALoserReleasesItsLocksAndRetriesAllVotersTogether) {
    lose_attempt();
    EXPECT_EQ(ask(a).value().kind, QuestionKind::release);
    EXPECT_GT(rules.due(a), now);
    EXPECT_EQ(rules.due(a), rules.due(b));
}

TEST_F(LeaseAttempt, ALoserReleasesItsLocksEvenIfTheBackoffIsOver) {
    lose_attempt();
    now += 1s;
    EXPECT_EQ(send(a).kind, QuestionKind::release);
}

TEST_F(LeaseAttempt, TheNextOneBeginsWhenTheBackoffEnds) {
    lose_attempt();
    now = rules.due(b).value();
    EXPECT_EQ(send(b).kind, QuestionKind::take);
}

TEST_F(LeaseAttempt, AQuietOneWritesItsTermAsSoonAsItMay) {
    seek_quietly();
    settle();
    ASSERT_EQ(voters[a].promised, 0U);
    wish(seek);
    settle();
    EXPECT_EQ(voters[a].promised, 1U);
}

TEST_F(LeaseAttempt, TheBackoffIsRandom) {
    const auto retry_at = [](double random) {
        Round loser(three());
        for (auto& voter : loser.voters) voter.other = held_by("c");
        loser.rules.wish({seek, 0, {}}, start, random);
        loser.settle();
        return loser.rules.due(a).value();
    };
    EXPECT_LT(retry_at(0.1), retry_at(0.9));
}

TEST_F(LeaseAttempt, ALateFailureNeitherExtendsNorShortensTheBackoff) {
    lose_attempt();
    const auto retry_at = rules.due(b);
    rules.wish({.kind = seek, .to = {}, .soon = true}, now, 0.5);
    break_session(a);
    EXPECT_EQ(rules.due(b), retry_at);

    now = retry_at.value() - 1ms;
    EXPECT_FALSE(ask(a));
    EXPECT_EQ(rules.due(a), retry_at);
}

TEST_F(LeaseAttempt, ALockReleasedDuringTheNextAttemptIsRetakenAtOnce) {
    lose_attempt();
    const auto release = send(a);
    now += 1s;
    send(b);
    answer(a, release);
    EXPECT_EQ(rules.due(a), now);
}

TEST_F(LeaseAttempt, ARefusalIsForgottenOnceThatLockIsTaken) {
    voters[b].other = held_by("c");
    take_free_locks(seek);
    voters[b].other = {};
    next_question(b);
    cut_off(c);
    EXPECT_EQ(next_question(a).kind, QuestionKind::renew);
}

TEST_F(LeaseAttempt, ACandidateWithAValidLeaseKeepsItsLastLock) {
    win();
    wish(seek);
    cut_off(b);
    cut_off(c);
    EXPECT_EQ(next_question(a).kind, QuestionKind::renew);
}

TEST_F(LeaseAttempt, APrimaryRenewsASingleLockEachScanPeriod) {
    wish(keep);
    ask(a);
    cut_off(b);
    cut_off(c);
    EXPECT_EQ(rules.due(a), now + 1s);
}

TEST_F(LeaseAttempt, APrimaryDoesNotBackOff) {
    lose_attempt();
    const auto release = send(a);
    wish(keep);
    answer(a, release);
    EXPECT_EQ(ask(a).value().kind, QuestionKind::take);
    EXPECT_EQ(next_question(a).kind, QuestionKind::renew);
}

TEST_F(LeaseAttempt, ACandidateWithAnOldMembershipLeavesTheLockToOthers) {
    voters[c].members = {1, 1};
    take_free_locks(seek);
    EXPECT_FALSE(rules.has_session(c));
    EXPECT_FALSE(rules.due(c));
}

// PROTOCOL.md, "Failover by promises"
using PromisedLease = LeaseFixture;

TEST_F(PromisedLease, TakesLocksFromOtherHoldersWithThePromisedTerm) {
    seek_with_promises(7);
    const auto take = next_question(a);
    EXPECT_EQ(take.term, 7U);
    EXPECT_TRUE(take.overrules);
    EXPECT_FALSE(next_question(a).overrules);
}

TEST_F(PromisedLease, CountsLocksThatWereTakenBeforeWithoutDelay) {
    seek_quietly();
    settle();
    seek_with_promises(7);
    settle();
    EXPECT_TRUE(leads());

    seek_with_promises(7);
    EXPECT_FALSE(ask(a)) << "repeating the request changes nothing";
}

TEST_F(PromisedLease, NeedsTheVotersConfirmationAfterEveryChangeOfTerm) {
    take_free_locks(seek);
    const auto written = seen().term;
    seek_with_promises(written + 1);
    seek_with_promises(written);
    EXPECT_FALSE(leads());
}

TEST_F(PromisedLease, KeepsAMinorityOfLocks) {
    seek_with_promises(7);
    ask(a);
    cut_off(b);
    cut_off(c);
    EXPECT_EQ(next_question(a).kind, QuestionKind::renew);
}

TEST_F(PromisedLease, ClearsTheBackoffAndTheRefusalsOfALostAttempt) {
    lose_attempt();
    const auto release = send(a);
    seek_with_promises(7);
    answer(a, release);
    EXPECT_EQ(rules.due(a), now);

    wish(seek);
    ask(a);
    EXPECT_EQ(next_question(a).kind, QuestionKind::renew);
}

using LeaseQuestions = LeaseFixture;

TEST_F(LeaseQuestions, WithoutPromisesOnlyAVoteThatStillCountsIsTakenBackByForce) {
    wish(keep);
    EXPECT_FALSE(next_question(a).overrules);

    win();
    for (const auto voter : {a, b, c}) break_session(voter);
    const auto take = next_question(a);
    EXPECT_TRUE(take.overrules);
    EXPECT_EQ(take.term, 1U);
}

TEST_F(LeaseQuestions, TheLongestTtlIsPublishedOnlyDuringTheLockDelay) {
    win();
    rules.heard_ttl(called("b"), 30s);
    EXPECT_EQ(next_question(a).tell, (Told{ttl, true}));
    break_session(a);
    EXPECT_EQ(next_question(a).tell, (Told{30s, false}));
}

TEST_F(LeaseQuestions, AnUnchangedTtlIsPublishedOncePerSession) {
    wish(keep);
    EXPECT_TRUE(next_question(a).tell);
    EXPECT_FALSE(next_question(a).tell);
    EXPECT_FALSE(next_question(a).tell);
    break_session(a);
    EXPECT_TRUE(next_question(a).tell);
}

TEST_F(LeaseQuestions, RenewalsDoNotSpeedUpThePollingOfATakenLock) {
    voters[c].other = held_by("c");
    take_free_locks();
    rules.renew_all(now);
    EXPECT_TRUE(ask(a));
    EXPECT_FALSE(ask(c));
}

TEST_F(LeaseQuestions, TheOtherHolderIsReportedUntilTheLockIsOurs) {
    voters[c].other = held_by("b");
    take_free_locks();
    EXPECT_EQ(vote(c).trouble, "held by b");
    EXPECT_FALSE(vote(c).counts_from);

    voters[c].other = {};
    next_question(c);
    EXPECT_EQ(vote(c).trouble, "");
}

using LeaseRelease = LeaseFixture;

TEST_F(LeaseRelease, UnlocksAndThenClosesTheSession) {
    win();
    wish(none);
    EXPECT_FALSE(seen().locked_since);
    EXPECT_EQ(next_question(a).kind, QuestionKind::release);
    EXPECT_EQ(next_question(a).kind, QuestionKind::close);
    EXPECT_FALSE(rules.has_session(a));
    EXPECT_FALSE(rules.due(a));
}

TEST_F(LeaseRelease, WaitsForAPendingAnswerAndEndsWithTheSession) {
    win();
    now += 1s;
    send(a);
    wish(none);
    EXPECT_FALSE(ask(a));
    break_session(a);
    EXPECT_FALSE(rules.due(a));
}

TEST_F(LeaseRelease, ALockThatArrivesLateGetsItsDelayAndIsReleased) {
    wish(seek);
    const auto take = send(a);
    wish(none);
    answer(a, take);
    EXPECT_EQ(vote(a).counts_from, now + ripening(ttl));
    EXPECT_EQ(send(a).kind, QuestionKind::release);
}

TEST_F(LeaseRelease, LateAnswersStillShowWhichLocksAreHeld) {
    voters[c].other = held_by("c");
    take_free_locks();
    now += 1s;
    const std::vector pending{send(a), send(b), send(c)};
    wish(none);
    voters[b].held = false;
    for (const auto voter : {a, b, c}) answer(voter, pending[voter]);

    EXPECT_EQ(vote(a).counts_from, start + ripening(ttl));
    EXPECT_FALSE(vote(b).held);
    EXPECT_EQ(vote(c).trouble, "held by c");
}

// PROTOCOL.md, "Switchover", 5
using LeaseHandover = LeaseFixture;

TEST_F(LeaseHandover, ReleasesNothingBeforeTheRecordIsOnDisk) {
    win();
    wish(hand_over, 0, called("b"));
    pass(2s);
    EXPECT_EQ(held(), 3);

    rules.recorded(true);
    settle();
    EXPECT_EQ(voters[a].favours, called("b"));
    EXPECT_FALSE(seen().locked_since);
}

TEST_F(LeaseHandover, DoesNotPassOnALockThatNeverCounted) {
    take_free_locks();
    wish(hand_over, 0, called("b"));
    rules.recorded(true);
    const auto release = send(a);
    EXPECT_EQ(release.kind, QuestionKind::release);
    EXPECT_FALSE(release.to);
}

TEST_F(LeaseHandover, IgnoresAWriteThatItNoLongerWaitsFor) {
    win();
    wish(hand_over, 0, called("b"));
    rules.recorded(false);
    rules.recorded(true);
    EXPECT_FALSE(send(a).to);
}

TEST_F(LeaseHandover, GivesNothingToATargetThatWasReplaced) {
    win();
    wish(hand_over, 0, called("b"));
    wish(hand_over, 0, called("c"));
    rules.recorded(true);
    EXPECT_NE(send(a).to, called("b"));
}

TEST_F(LeaseHandover, EndsTheLeaseEvenWithoutATargetAndCanBeCancelled) {
    win();
    for (const auto instead : {keep, none}) {
        wish(hand_over);
        EXPECT_FALSE(leads());
        EXPECT_TRUE(rules.waits_for_record());
        wish(instead);
        EXPECT_FALSE(rules.waits_for_record());
    }
}

}  // namespace pgcm::failover::lease_attempts_test
