#pragma once
// One agent's QuorumLease and the voters it asks: answers come at once unless a test says otherwise. Time stands still
// between the steps.
#include <gtest/gtest.h>

#include <map>

#include "failover/quorum_lease.hpp"
#include "seat.hpp"

namespace pgcm::failover {

inline constexpr milliseconds ttl = 10s;

inline Policy three(std::string_view self = "a") {
    Policy policy;
    policy.local = called(self);
    for (const auto* name : {"a", "b", "c"}) policy.nodes.push_back({called(name), 100, false, {}});
    policy.lease_ttl = ttl;
    return policy;
}

struct PlayedVoter {
    bool reachable = true;
    Vote other;                       // held by another session
    Term promised = 0;                // by ours
    bool held = false;                // by ours
    bool favoured = false;            // the last holder let go in our favour
    std::optional<NodeName> favours;  // ours let go in favour of
    bool told_favour = false;
    WallTime wall{std::chrono::hours{500000}};
    bool tells_time = false;
    std::optional<milliseconds> idle_limit;  // of its sessions
    Told told;                               // by ours
    Edition members;                         // the newest list that it knows
};

struct Round {
    QuorumLease rules;
    std::vector<PlayedVoter> voters;
    BootTime now = start;

    explicit Round(const Policy& policy, LeaseRecord inherited = {})
        : rules(policy, std::move(inherited)), voters(policy.voters()) {}

    void wish(LeaseWishKind kind, Term above = 0, std::optional<NodeName> to = {}) {
        rules.wish({kind, above, std::move(to)}, now, 0.5);
    }
    // One question to one voter, if one is due.
    std::optional<VoterQuestion> ask(std::size_t i) {
        const auto ask = rules.ask(i, now);
        if (ask) answer(i, *ask);
        return ask;
    }
    void answer(std::size_t i, const VoterQuestion& ask) {
        auto& voter = voters[i];
        if (ask.kind == QuestionKind::close) return;
        if (!voter.reachable) return rules.broken(i, "no answer", now);
        if (ask.kind == QuestionKind::take) voter.held = !voter.other.holder && !voter.other.stranger;
        if (ask.kind == QuestionKind::release) {
            voter.held = false;
            voter.promised = 0;
            voter.favours = ask.to;
        }
        if (voter.held && ask.term != 0) voter.promised = ask.term;
        if (voter.held && ask.tell) voter.told = *ask.tell;
        VoterAnswer answer{
            voter.held,   voter.held ? voter.promised : 0, voter.held && voter.favoured, {}, {}, voter.idle_limit,
            voter.members};
        if (!voter.held) answer.seen = voter.other;
        if (voter.tells_time) answer.clock = voter.wall;
        rules.answered(i, ask, answer, now, now);
    }
    // All questions that are due now, and those that follow from their answers.
    void settle() {
        for (int again = 0; again < 4; ++again)
            for (std::size_t i = 0; i < voters.size(); ++i) ask(i);
    }
    // Time passes for everybody; questions are asked when they are due.
    void pass(nanoseconds time) {
        for (const auto end = now + time; now < end;) {
            const auto step = std::min<nanoseconds>(100ms, end - now);
            now += step;
            for (auto& voter : voters) voter.wall += std::chrono::duration_cast<std::chrono::microseconds>(step);
            settle();
        }
    }
    LeaseSeen seen() const { return rules.seen(now); }
    bool leads() const {
        const auto seen = rules.seen(now);
        return seen.valid_until && now < *seen.valid_until;
    }
    int held() const {
        int count = 0;
        for (const auto& voter : voters) count += voter.held ? 1 : 0;
        return count;
    }
    // Seeks and holds the lease until it is ripe.
    void win(Term above = 0) {
        wish(LeaseWishKind::keep, above);
        settle();
        pass(ripening(ttl));
        ASSERT_TRUE(leads());
    }
};

}  // namespace pgcm::failover
