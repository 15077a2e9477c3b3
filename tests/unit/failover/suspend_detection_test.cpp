// A freeze is seen by comparison with the voters' clocks. Voter a is the agent's own server and sleeps with it.
#include <gtest/gtest.h>

#include "voters.hpp"

namespace pgcm::failover {
namespace {

Round leader() {
    Round round(three());
    for (auto& voter : round.voters) voter.tells_time = true;
    round.win();
    return round;
}

void step(Round& round, std::size_t voter, std::chrono::microseconds by) {
    round.voters[voter].wall += by;
}

// Of the same node: it has the last one's record, and none of its sessions.
Round next_agent(Round before) {
    before.pass(500ms);
    Round next(three(), before.rules.record());
    next.now = before.now;
    next.voters = before.voters;
    for (auto& voter : next.voters) voter.held = false;
    return next;
}

// Only the voters' clocks go on.
void sleep(Round& round, std::chrono::microseconds time) {
    for (std::size_t i = 1; i < round.voters.size(); ++i) step(round, i, time);
}

TEST(Sleep, that_two_voters_saw_voids_the_lease) {
    auto round = leader();
    sleep(round, ttl);
    round.pass(1s);
    EXPECT_TRUE(round.seen().slept);
    EXPECT_FALSE(round.seen().valid_until);
    EXPECT_EQ(round.seen().term, 0U);
}

// The answers of the voters b and c come one after the other, as they are due; that of the own server does not.
struct Woken {
    Round round = leader();
    BootTime until = *round.seen().votes[0].valid_until;

    Woken(std::chrono::microseconds b, std::chrono::microseconds c) {
        pass(1s);
        step(round, 1, b);
        step(round, 2, c);
    }
    void pass(std::chrono::microseconds time) {
        round.now += time;
        sleep(round, time);
    }
    std::optional<BootTime> own_vote() const { return round.seen().votes[0].valid_until; }
};

// It may as well be that somebody has set all clocks.
TEST(Sleep, makes_votes_older_once_two_voters_saw_it) {
    for (const auto& [b, c] : {std::pair{3s, 2s}, std::pair{2s, 3s}}) {
        Woken woken(b, c);
        woken.round.ask(1);
        EXPECT_EQ(woken.own_vote(), woken.until) << "the other one may tell yet";
        woken.round.ask(2);
        EXPECT_FALSE(woken.round.seen().slept);
        EXPECT_EQ(woken.own_vote(), woken.until - 3s);
        woken.round.voters[0].reachable = false;
        woken.round.pass(2s);
        EXPECT_EQ(woken.own_vote(), woken.until - 3s);
        EXPECT_TRUE(woken.round.leads());
    }
}

TEST(Sleep, makes_a_vote_older_that_was_renewed_before_the_second_voter_saw_it) {
    Woken woken(3s, 3s);
    woken.round.ask(1);
    woken.pass(100ms);
    woken.round.ask(0);
    woken.pass(100ms);
    woken.round.ask(2);
    EXPECT_EQ(woken.own_vote(), woken.round.now - 100ms + ttl - 3s);
    EXPECT_EQ(woken.round.seen().withheld_until, woken.own_vote());
}

TEST(Sleep, may_have_lasted_until_the_second_voter_saw_it) {
    Woken woken(3s, 3s);
    woken.round.ask(1);
    EXPECT_FALSE(woken.round.rules.was_suspended_since(BootTime{})) << "the other one may tell yet";

    woken.pass(100ms);
    woken.round.ask(2);
    EXPECT_TRUE(woken.round.rules.was_suspended_since(woken.round.now - 1s));
    EXPECT_TRUE(woken.round.rules.was_suspended_since(woken.round.now));
    EXPECT_FALSE(woken.round.rules.was_suspended_since(woken.round.now + 1ns));
}

TEST(Sleep, leaves_nothing_of_a_lock_that_was_taken_since) {
    Woken woken(3s, 3s);
    woken.round.rules.broken(0, "restarted", woken.round.now);
    woken.pass(100ms);
    woken.round.ask(0);
    EXPECT_EQ(woken.own_vote(), woken.round.now + ttl) << "it was ours a moment ago";
    woken.round.ask(1);
    woken.round.ask(2);
    EXPECT_FALSE(woken.own_vote()) << "but maybe not for all of the time";
    woken.round.pass(3s);
    EXPECT_GT(woken.own_vote(), woken.round.now);
}

TEST(Sleep, is_seen_by_the_next_agent) {
    auto next = next_agent(leader());
    sleep(next, 15s);
    next.wish(LeaseWishKind::keep);
    next.settle();
    EXPECT_TRUE(next.seen().slept) << "the votes were over long ago, though not by a clock that stood";
    EXPECT_FALSE(next.seen().withheld_until);
    next.wish(LeaseWishKind::none);
    next.wish(LeaseWishKind::keep);
    next.settle();
    EXPECT_FALSE(next.leads()) << "locks that were not let go yet ripen like new ones";
    next.pass(ripening(ttl) + 1s);
    EXPECT_TRUE(next.leads());
}

// The next agent takes the locks again, which count at once only if nobody slept.
TEST(Sleep, is_not_believed_from_one_voters_stepped_clock) {
    auto next = next_agent(leader());
    step(next, 1, 1h);
    next.wish(LeaseWishKind::keep);
    next.pass(5s);
    EXPECT_FALSE(next.seen().slept);
    EXPECT_TRUE(next.leads());
}

// Had this host slept for an hour, the voters would have ended the sessions that they answer.
TEST(Sleep, is_not_believed_from_stepped_clocks_in_sessions_that_live) {
    auto round = leader();
    for (auto& voter : round.voters) voter.idle_limit = idle_limit(three());
    sleep(round, 1h);
    round.pass(5s);
    EXPECT_FALSE(round.seen().slept);
    EXPECT_TRUE(round.leads());
}

TEST(Sleep, is_believed_from_a_new_session) {
    auto round = leader();
    round.voters[1].idle_limit = idle_limit(three());
    round.voters[2].reachable = false;
    round.pass(1s);
    step(round, 1, 1h);
    round.rules.broken(1, "idle", round.now);
    round.pass(5s);
    EXPECT_TRUE(round.seen().slept);
}

TEST(Sleep, is_not_seen_in_a_clock_set_back) {
    auto round = leader();
    step(round, 1, -1h);
    step(round, 2, -1h);
    round.pass(5s);
    EXPECT_FALSE(round.seen().slept);
}

// What the only other voter has renewed since is ours, whatever its clock says.
TEST(Sleep, that_only_one_voter_tells_of_leaves_what_was_renewed_since) {
    auto round = leader();
    round.voters[2].reachable = false;
    round.pass(1s);
    step(round, 1, ttl);
    round.pass(4s);
    EXPECT_FALSE(round.seen().slept);
    EXPECT_TRUE(round.leads());
}

TEST(Sleep, that_one_voter_told_of_is_believed_though_nobody_answers_any_more) {
    auto round = leader();
    round.voters[2].reachable = false;
    round.pass(1s);
    step(round, 1, ttl);
    round.pass(1s);
    round.voters[1].reachable = false;
    EXPECT_FALSE(round.seen().slept) << "the other one may tell yet";
    round.pass(3s);
    round.rules.judge_suspension(round.now);
    EXPECT_TRUE(round.seen().slept);
}

// Two machines of one host are suspended, and go on one after the other.
TEST(Sleep, is_believed_though_a_voter_slept_beside_us) {
    auto round = leader();
    sleep(round, ttl);
    step(round, 2, -ttl - 3s);
    round.pass(1s);
    for (auto& voter : round.voters) voter.reachable = false;
    round.pass(3s);
    round.rules.judge_suspension(round.now);
    EXPECT_TRUE(round.seen().slept);
}

TEST(Sleep, shorter_than_a_drift_is_not_one) {
    auto round = leader();
    sleep(round, 900ms);
    round.pass(2s);
    EXPECT_FALSE(round.seen().slept);
}

TEST(Sleep, of_own_server_says_nothing) {
    auto round = leader();
    step(round, 0, 1h);
    round.pass(5s);
    EXPECT_FALSE(round.seen().slept);
}

TEST(Sleep, is_over_when_nothing_is_wished) {
    auto round = leader();
    sleep(round, ttl);
    round.pass(1s);
    ASSERT_TRUE(round.seen().slept);
    round.pass(2s);
    EXPECT_TRUE(round.seen().slept) << "until a decision has seen it";
    round.wish(LeaseWishKind::none);
    EXPECT_FALSE(round.seen().slept);
    round.settle();
    EXPECT_EQ(round.held(), 0);
    round.wish(LeaseWishKind::keep);
    round.settle();
    round.pass(2s);
    EXPECT_FALSE(round.leads()) << "the votes must ripen again";
}

}  // namespace
}  // namespace pgcm::failover
