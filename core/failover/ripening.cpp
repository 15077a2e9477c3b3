// When a lock is a vote: not before all who held it earlier have stopped counting it, and what may stand for that time.
#include <algorithm>

#include "failover/quorum_lease.hpp"

namespace pgcm::failover {

// The longest time for which somebody may count a vote whose lock was taken from it.
milliseconds QuorumLease::longest_ttl() const {
    auto longest = policy_.lease_ttl;
    for (const auto& lock : locks_) longest = std::max(longest, lock.last_ttl);
    for (const auto& [node, ttl] : ttls_) longest = std::max(longest, ttl);
    return longest;
}

// The lease is unbroken: ours, or that of this node's last agent.
bool QuorumLease::goes_on(BootTime now) const {
    const auto inherited = inherited_until();
    return has_majority(now) || (inherited && now < *inherited);
}

// Enough nodes have promised this term: what an old primary still counts on is worth nothing to it, and no lock has to
// ripen.
void QuorumLease::adopt_term(Term promised, BootTime now) {
    term_ = promised;
    highest_ = std::max(highest_, promised);
    in_round_ = true;
    pause_until_.reset();
    for (auto& lock : locks_) {
        lock.promised = 0;
        lock.denied = false;
        lock.ripe_at = std::min(lock.ripe_at, lock.renewed);
        if (!lock.asking) lock.due = now;
    }
}

void QuorumLease::taken(Lock& lock, const VoterAnswer& answer, BootTime sent, BootTime now) {
    lock.held = true;
    lock.taken_at = now;
    lock.trouble.clear();
    lock.other_term = 0;
    // By its own clock the voter freed the lock long ago: what ours says of that vote is nothing.
    if (lock.watch.ran_ahead > lock.renewed) lock.counted_until = lock.inherited_until = std::nullopt;
    // In between, another could count it only as the leader, which it cannot be while our lease is unbroken.
    lock.counts_early = std::max(lock.counted_until, lock.inherited_until) > now && goes_on(now);
    lock.ripe_at = answer.favoured || wish_.promised != 0 ? sent : now + ripening(longest_ttl());
}

void QuorumLease::note_held(Lock& lock, const VoterAnswer& answer, BootTime sent, BootTime now) {
    const bool newly = !lock.held;
    if (newly) taken(lock, answer, sent, now);
    lock.renewed = sent;
    lock.withheld_until = sent + policy_.lease_ttl;
    if (term_ != 0 && answer.promised >= term_) lock.promised = term_;
    lock.due = now + policy_.scan_period;
    if (sent >= lock.ripe_at) {
        lock.counts_early = false;
        lock.last_ttl = 0ms;
    } else {
        lock.due = std::min(*lock.due, std::max(lock.ripe_at, now));
    }
    lock.counted_until = counted_until(lock);
    count_early(now);
    if (newly && has_majority(now)) renew_all(now);
}

// The vote of a voter that was away counts for the leader as soon as a majority of ripe votes was renewed after this
// lock was taken. Another agent may count this vote still, but for a lease it needs one of that majority as well, and a
// lock that it takes there from now on ripens for longer than it counts this one.
void QuorumLease::count_early(BootTime now) {
    if (!has_majority(now)) return;
    for (auto& lock : locks_) {
        if (!lock.held || lock.promised != term_ || counts(lock)) continue;
        const auto backs = [&](const Lock& other) {
            return counts(other) && !other.counts_early && other.renewed >= lock.taken_at;
        };
        lock.counts_early = std::ranges::count_if(locks_, backs) >= needed();
    }
}

// What counted only because the lease was unbroken ends with it.
void QuorumLease::end_early_votes(BootTime now) {
    if (goes_on(now)) return;
    for (auto& lock : locks_) {
        if (!lock.counts_early) continue;
        lock.counted_until = std::min(counted_until(lock).value_or(now), now);
        lock.counts_early = false;
    }
}

// --- who held it before

void QuorumLease::noticed(std::size_t voter, const Vote& vote, BootTime asked, BootTime now) {
    auto& lock = locks_.at(voter);
    highest_ = std::max(highest_, vote.term);
    auto& last = lock.last_holder;
    if (last && asked < last->until) return;  // older than what is known
    // Somebody may have held it since, and led by it, whom nobody here saw.
    if (last && asked - last->until > idle_limit(policy_)) last.reset();
    const bool another = vote.holder && vote.holder != policy_.local;
    if (another && (!last || last->node != *vote.holder)) last = Holder{*vote.holder, now, asked};
    if (vote.stranger) last.reset();
    if (last) last->until = asked;
    if (last && another && vote.term > 0) last->promised = true;
    if (another && vote.ttl > 0ms) lock.last_ttl = vote.ttl;
}

// The death of the last holder proves nothing where an earlier one may count the vote still, or where somebody may have
// held the lock since and was not seen: as one who had a majority meanwhile, or whose turn it was.
bool QuorumLease::proof_would_do(const Lock& lock) const {
    if (wish_.in_turn) return false;
    const auto& last = lock.last_holder;
    const auto led_since = [&](const Lock& other) {
        const auto& holder = other.last_holder;
        return holder && holder->promised && holder->node != last->node && holder->since > last->since;
    };
    if (last && std::ranges::any_of(locks_, led_since)) return false;
    return lock.held && lock.renewed < lock.ripe_at && last && last->until - last->since >= ripening(longest_ttl()) &&
           lock.taken_at - last->until <= idle_limit(policy_);
}

std::vector<NodeName> QuorumLease::worth_proving() const {
    std::vector<NodeName> holders;
    for (const auto& lock : locks_)
        if (proof_would_do(lock) && !std::ranges::contains(holders, lock.last_holder->node))
            holders.push_back(lock.last_holder->node);
    return holders;
}

void QuorumLease::proven_dead(const NodeName& holder, BootTime asked, BootTime now) {
    end_early_votes(now);
    for (auto& lock : locks_)
        if (proof_would_do(lock) && lock.last_holder->node == holder && asked >= lock.taken_at)
            lock.ripe_at = lock.renewed;
}

void QuorumLease::own_server_stopped(BootTime seen) {
    if (!has_majority(seen)) return;
    for (auto& lock : locks_)
        if (lock.voter == policy_.local && lock.counted_until && seen < *lock.counted_until)
            lock.counted_until = std::max(*lock.counted_until, seen + policy_.lease_ttl);
}

}  // namespace pgcm::failover
