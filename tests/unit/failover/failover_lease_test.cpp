// Failover with a lease: guard, news, inheritance, the lease file.
#include "failover/manual_checks.hpp"
#include "seat.hpp"

namespace pgcm::failover {
namespace {

using failover::QuestionKind;

TEST(Guard, stands_behind_the_fence) {
    Seat seat;
    seat.win();
    seat.turn();
    const auto until = *seat.lease().valid_until;
    ASSERT_TRUE(seat.last.turn->guard);
    EXPECT_EQ(seat.last.turn->guard->immediate_at, until - 1500ms) << "half the margin of 3 s";
    EXPECT_EQ(seat.last.turn->guard->kill_at, until - 750ms);
}

TEST(Guard, is_moved_on_by_a_renewal) {
    Seat seat;
    seat.win();
    seat.turn();
    const auto before = *seat.last.turn->guard;
    seat.pass(2s);
    EXPECT_EQ(seat.last.turn->guard->kill_at, before.kill_at + 2s);
}

TEST(Guard, is_not_moved_on_by_a_fence) {
    Seat seat;
    seat.win();
    seat.turn();
    const auto before = seat.last.turn->guard;
    seat.now = *seat.lease().valid_until + 30s;
    ASSERT_EQ(seat.turn().actions, std::vector{the_fence});
    EXPECT_EQ(seat.last.turn->guard, before);
    seat.now += 1s;
    ASSERT_EQ(seat.turn().actions, std::vector{the_fence});
    EXPECT_EQ(seat.last.turn->guard, before) << "nor by a second one";
}

TEST(Guard, is_drawn_nearer_by_a_fence) {
    Seat seat;
    seat.win();
    seat.view.nodes[1].vote = Vote{called("b"), false, 9, {}};
    ASSERT_EQ(seat.turn().actions, std::vector{the_fence});
    EXPECT_EQ(seat.last.turn->guard->immediate_at, seat.now + 50ms) << "another one may write already";
}

TEST(Guard, is_not_needed_by_a_server_that_does_not_lead) {
    Seat seat;
    seat.be_standby();
    seat.view.nodes[1].role = Role::primary;
    seat.turn();
    EXPECT_FALSE(seat.last.turn->guard);
}

TEST(Lease, is_renewed_together_with_the_probes) {
    Seat seat;
    seat.win();
    seat.now += 300ms;
    EXPECT_TRUE(seat.learn(HostSeen{}).ask.empty());
    EXPECT_EQ(seat.learn(ScanPeriodOver{}).ask.size(), 3U);
}

TEST(Lease, is_renewed_at_once_when_the_server_dies) {
    Seat seat;
    seat.win();
    seat.now += 10ms;
    seat.be_down();
    seat.turn();
    ASSERT_EQ(seat.last.ask.size(), 3U);
    for (const auto& request : seat.last.ask) EXPECT_EQ(request.ask.kind, QuestionKind::renew);
    seat.vote();
    seat.turn();
    EXPECT_TRUE(seat.last.ask.empty()) << "once, not in every turn";
}

TEST(Lease, calls_for_a_turn_where_a_decision_may_turn_on_it) {
    Seat seat;
    seat.turn();
    int turns = 0, looks = 0;
    const auto answer = [&](const VoterRequest& request) {
        const auto& output = seat.learn(
            VoterReplied{request, failover::VoterAnswer{true, request.ask.term, false, {}, {}}, {}, seat.now});
        turns += output.turn ? 1 : 0;
        looks += output.look_now ? 1 : 0;
    };
    const auto requests = seat.last.ask;
    answer(requests[0]);
    EXPECT_EQ(turns, 0) << "one lock is no news";
    answer(requests[1]);
    EXPECT_EQ(turns, 1);
    EXPECT_EQ(looks, 1) << "a majority of locks is in hand";
    answer(requests[2]);
    EXPECT_EQ(turns, 1);
}

TEST(Lease, that_is_no_longer_wanted_is_let_go_and_its_sessions_closed) {
    Seat seat;
    seat.win();
    seat.be_standby();
    seat.view.nodes[1].role = Role::primary;
    seat.turn();
    ASSERT_EQ(seat.last.ask.size(), 3U);
    for (const auto& request : seat.last.ask) EXPECT_EQ(request.ask.kind, QuestionKind::release);
    const auto request = seat.last.ask[1];
    seat.learn(VoterReplied{request, failover::VoterAnswer{}, {}, seat.now});
    ASSERT_EQ(seat.last.ask.size(), 1U);
    EXPECT_EQ(seat.last.ask[0].ask.kind, QuestionKind::close);
}

// A late answer may still have left the session a lock.
TEST(Lease, session_of_an_answer_that_did_not_come_is_closed_when_nothing_more_is_asked) {
    Seat seat;
    seat.turn();
    const auto request = seat.last.ask[1];
    seat.be_standby();
    seat.view.nodes[2].role = Role::primary;
    seat.turn();
    seat.learn(VoterReplied{request, {}, "no answer", seat.now});
    ASSERT_EQ(seat.last.ask.size(), 1U);
    EXPECT_EQ(seat.last.ask[0].voter, 1U);
    EXPECT_EQ(seat.last.ask[0].ask.kind, QuestionKind::close);
    EXPECT_TRUE(seat.learn(WokenUp{}).ask.empty());
}

TEST(LeaseFile, is_written_when_the_votes_change) {
    Seat seat;
    seat.turn();
    EXPECT_FALSE(seat.learn(WokenUp{}).lease_file);
    seat.win();
    EXPECT_EQ(seat.failover.lease()->record().votes.size(), 3U);
    seat.learn(WokenUp{});
    EXPECT_FALSE(seat.last.lease_file) << "it is written already";
    seat.now += 1s;
    seat.learn(WokenUp{});
    const auto request = seat.last.ask.at(0);
    seat.learn(VoterReplied{request, failover::VoterAnswer{true, request.ask.term, false, {}, {}}, {}, seat.now});
    ASSERT_TRUE(seat.last.lease_file);
    EXPECT_FALSE(seat.last.lease_file->awaited);
}

// A server that is being started, when its target is told to take over.
struct HandingOver : Seat {
    HandingOver() {
        win();
        now += 10ms;
        be_down();
        turn();
        vote();
        now += 10ms;
        turn();
        EXPECT_EQ(last.begin, a_start);
        vote();
        learn(HandsOver{called("b")});
    }
};

TEST(LeaseFile, is_awaited_before_votes_are_handed_over) {
    HandingOver seat;
    ASSERT_TRUE(seat.last.lease_file);
    EXPECT_TRUE(seat.last.lease_file->awaited);
    EXPECT_TRUE(seat.last.lease_file->record.votes.empty());
    EXPECT_TRUE(seat.last.ask.empty());
    seat.learn(LeaseFileWritten{});
    ASSERT_EQ(seat.last.ask.size(), 3U);
    EXPECT_EQ(seat.last.ask[0].ask.to, called("b"));
}

TEST(LeaseFile, that_is_not_written_in_time_hands_over_to_nobody) {
    HandingOver seat;
    seat.now += seat.failover.policy().probe_timeout;
    EXPECT_LE(seat.last.wake_at, seat.now);
    seat.learn(WokenUp{});
    ASSERT_EQ(seat.last.ask.size(), 3U);
    EXPECT_EQ(seat.last.ask[0].ask.kind, QuestionKind::release);
    EXPECT_FALSE(seat.last.ask[0].ask.to);
}

TEST(MayPromote, is_judged_by_the_moment) {
    Seat seat;
    EXPECT_FALSE(seat.failover.may_promote(seat.now)) << "no lease";
    seat.win();
    const auto until = *seat.lease().valid_until;
    EXPECT_TRUE(seat.failover.may_promote(until - 3s - 1ns));
    EXPECT_FALSE(seat.failover.may_promote(until - 3s)) << "no margin";
}

TEST(MayPromote, ends_soon_where_nothing_but_time_keeps_the_others_from_electing) {
    State remembered;
    remembered.last_primary = called("b");
    Seat seat(Quorum::any, {}, remembered);
    seat.be_standby();
    for (auto& node : seat.view.nodes) node.received = node.replayed = Lsn{0x5000};
    seat.view.nodes[1].reach = Reach::silent;
    for (int i = 0; i < 100 && !seat.last.begin; ++i) {
        seat.now += 1s;
        seat.turn();
    }
    ASSERT_EQ(seat.last.begin, (Action{ActionKind::promote, called("a"), {}}));
    const auto patience = promotion_patience(seat.failover.policy());
    EXPECT_TRUE(seat.failover.may_promote(seat.now + patience - 1ns));
    EXPECT_FALSE(seat.failover.may_promote(seat.now + patience));
    seat.view.nodes[2].timeline = Timeline{2};
    seat.turn();
    EXPECT_FALSE(seat.failover.may_promote(seat.now)) << "somebody else was promoted";
}

failover::LeaseRecord left_behind(int pid) {
    return {4, pid, {{called("a"), start + 6s}, {called("b"), start + 6s}, {called("c"), start + 6s}}};
}

TEST(Inheritance, is_of_the_very_server_that_runs) {
    Seat seat(Quorum::majority, left_behind(77));
    seat.turn();
    EXPECT_EQ(seat.last.turn->view.lease->withheld_until, start + 6s);
    EXPECT_FALSE(seat.lease().valid_until);
    seat.vote();
    EXPECT_TRUE(seat.lease().valid_until);
}

TEST(Inheritance, of_another_server_is_none) {
    Seat seat(Quorum::majority, left_behind(78));
    seat.turn();
    EXPECT_FALSE(seat.last.turn->view.lease->withheld_until);
}

TEST(Inheritance, of_a_server_that_is_down_is_none) {
    Seat seat(Quorum::majority, left_behind(77));
    seat.be_down();
    seat.turn();
    EXPECT_FALSE(seat.last.turn->view.lease->withheld_until);
}

TEST(Inheritance, is_judged_when_the_host_was_seen) {
    Seat seat(Quorum::majority, left_behind(77));
    seat.view.host->looked_at = {};
    seat.learn(ScanPeriodOver{});
    EXPECT_TRUE(seat.last.turn->view.lease->withheld_until);
    EXPECT_TRUE(seat.last.ask.empty()) << "nothing is wished before that";
}

// A primary that no agent has the lease for gets its time once, however often its agent is started anew.
TEST(Inheritance, is_also_how_long_there_was_no_lease) {
    Seat first;
    first.turn();
    ASSERT_EQ(first.failover.state().unleased_since, start);
    first.now += 300ms;
    first.turn();
    const auto record = first.failover.lease()->record();
    EXPECT_EQ(record.unleased_since, start);

    Seat next(Quorum::majority, record);
    next.now = start + 1s;
    next.turn();
    EXPECT_EQ(next.failover.state().unleased_since, start);
    auto other = record;
    other.postmaster_pid = 78;
    Seat another(Quorum::majority, other);
    another.now = start + 1s;
    another.turn();
    EXPECT_EQ(another.failover.state().unleased_since, start + 1s) << "another server";

    Seat late(Quorum::majority, left_behind(77));
    late.now = start + 8s;
    late.turn();
    EXPECT_EQ(late.failover.state().unleased_since, start + 6s) << "what its predecessor was granted is over";

    next.vote();
    next.pass(11s);
    ASSERT_TRUE(next.lease().valid_until);
    EXPECT_FALSE(next.failover.lease()->record().unleased_since);
}

// Another node may lead from the end of the last agent's lease, however late the next agent decides for the first time.
TEST(Inheritance, gives_no_time_beyond_its_end) {
    const auto end = start + 6s;
    for (const auto first_turn : {end - 1ms, end, end + 1ms, end + 1s, end + 1min}) {
        SCOPED_TRACE(to_ms(first_turn - end).count());
        Seat seat(Quorum::majority, left_behind(77));
        seat.now = first_turn;
        EXPECT_EQ(seat.turn().actions, std::vector{the_fence});
        ASSERT_TRUE(seat.last.turn->guard);
        EXPECT_LT(seat.last.turn->guard->kill_at, end);
    }
}

// The first agents of a cluster that ran already: all votes are new, and none of the agents lives until they are ripe.
TEST(Inheritance, is_also_that_nobody_else_could_lead) {
    failover::LeaseRecord record;
    BootTime now = start;
    for (int agent = 0; agent < 4; ++agent) {
        Seat seat(Quorum::majority, record);
        seat.now = now;
        EXPECT_TRUE(seat.turn().actions.empty()) << "agent " << agent;
        EXPECT_FALSE(seat.lease().valid_until);
        seat.vote();
        seat.pass(2s);
        record = seat.failover.lease()->record();
        now = seat.now + 1s;
    }
    Seat late(Quorum::majority, record);
    late.now = now + 6s;
    EXPECT_EQ(late.turn().actions, std::vector{the_fence}) << "another one may lead soon";
}

// The hosts' files may differ: a lock ripens for the longest time that any agent may count it.
TEST(Ripening, heeds_what_the_sessions_of_other_agents_tell) {
    Seat seat;
    seat.view.nodes[1].rules[agent_session(called("c"))] = "failover.quorum=majority lease.ttl=20000ms sync.mode=off";
    seat.turn();
    seat.vote();
    seat.pass(11s);
    EXPECT_FALSE(seat.lease().valid_until);
    seat.pass(10s);
    EXPECT_TRUE(seat.lease().valid_until);
}

}  // namespace
}  // namespace pgcm::failover
