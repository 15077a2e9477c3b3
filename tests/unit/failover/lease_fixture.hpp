#pragma once
// A Round as a test fixture, for tests that control the order of single questions and answers. The local node is a.
#include "voters.hpp"

namespace pgcm::failover {

struct LeaseFixture : testing::Test, Round {
    using enum LeaseWishKind;
    static constexpr std::size_t a = 0, b = 1, c = 2;

    explicit LeaseFixture(const Policy& policy = three()) : Round(policy) {}

    static Vote held_by(std::string_view node, Term term = 0) { return {called(node), false, term, {}}; }

    OwnVote vote(std::size_t voter) const { return seen().votes.at(voter); }

    // Sends the question that is due. It stays unanswered until the test calls answer().
    VoterQuestion send(std::size_t voter) { return rules.ask(voter, now).value(); }

    // Skips to the voter's next question and answers it. The other voters are not asked.
    VoterQuestion next_question(std::size_t voter) {
        now = std::max(now, rules.due(voter).value());
        return ask(voter).value();
    }
    void break_session(std::size_t voter) {
        voters[voter].held = false;
        voters[voter].promised = 0;
        rules.broken(voter, "connection lost", now);
    }
    void cut_off(std::size_t voter) {
        voters[voter].reachable = false;
        break_session(voter);
    }
    void take_free_locks(LeaseWishKind kind = keep) {
        wish(kind);
        settle();
    }
    void seek_quietly() { rules.wish({.kind = seek, .to = {}, .quietly = true}, now, 0.5); }
    void seek_with_promises(Term term) { rules.wish({.kind = seek, .to = {}, .promised = term}, now, 0.5); }

    // Leaves the candidate with the lock of a only, which it has yet to release.
    void lose_attempt() {
        wish(seek);
        ask(a);
        cut_off(b);
        cut_off(c);
    }
};

}  // namespace pgcm::failover
