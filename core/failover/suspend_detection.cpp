// How a sleep of this host is seen: by the voters' clocks.
#include "failover/quorum_lease.hpp"

namespace pgcm::failover {

// A voter's clock that ran further ahead of ours than this says that this host was suspended.
static constexpr nanoseconds jump = 1s;

void QuorumLease::compare_clocks(Lock& lock, const VoterAnswer& answer, BootTime sent, BootTime now) {
    if (!answer.clock || lock.voter == policy_.local) return;  // our own server sleeps when we do
    auto& watch = lock.watch;
    if (!watch.clock) {
        watch.steady_since = sent;
    } else {
        const nanoseconds theirs = *answer.clock - *watch.clock;
        const nanoseconds ours = now - watch.sent;  // at most so long
        // A voter ends a session that falls silent: had we slept for so long, this one would not have answered.
        const bool was_set = lock.session && answer.idle_limit && theirs - ours > *answer.idle_limit;
        const bool ahead = !was_set && theirs > ours + ours / 50 + jump;
        const bool behind = theirs + jump < sent - watch.seen;  // set back, or stood with its host
        if (ahead) watch.jumped = Jump{watch.sent, now, theirs - (sent - watch.seen)};
        if (ahead) watch.ran_ahead = now;
        if (was_set || ahead || behind) watch.steady_since = sent;  // it says nothing of ours before that
    }
    watch.clock = answer.clock;
    watch.sent = sent;
    watch.seen = now;
    judge_suspension(now);
}

// One voter alone may have had its clock set: another one, whose clock ran as ours did all that time, tells.
void QuorumLease::judge_suspension(BootTime now) {
    for (auto& jumped : locks_) {
        if (!jumped.watch.jumped) continue;
        auto sleep = *jumped.watch.jumped;
        int others = 0;
        int agree = 0;
        bool contradicted = false;
        for (const auto& other : locks_) {
            if (&other == &jumped || !other.watch.clock) continue;
            ++others;
            contradicted = contradicted || (other.watch.steady_since <= sleep.from && other.watch.seen >= sleep.to);
            if (!other.watch.jumped) continue;
            ++agree;
            sleep.to = std::max(sleep.to, other.watch.jumped->to);
            sleep.by = std::max(sleep.by, other.watch.jumped->by);
        }
        const bool waited = now - sleep.to > policy_.scan_period + policy_.probe_timeout;
        // One that contradicts two may have slept beside us.
        if (contradicted && agree == 0) {
            jumped.watch.jumped.reset();
        } else if (agree > 0 || others == 0 || waited) {
            woke_by_ = sleep.to;
            age_votes(sleep);
            if (!goes_on(now)) void_votes();
            return;
        }
    }
}

bool QuorumLease::was_suspended_since(BootTime moment) const {
    return woke_by_ >= moment;
}

// What was renewed before the sleep is older than it seemed, and what counted early may have done so by a clock that
// had stood.
void QuorumLease::age_votes(const Jump& sleep) {
    const auto age = [&](std::optional<BootTime>& until) {
        if (until) *until -= sleep.by;
    };
    for (auto& lock : locks_) {
        lock.watch.jumped.reset();
        age(lock.counted_until);
        age(lock.inherited_until);
        age(lock.withheld_until);
        if (lock.renewed <= sleep.to) lock.renewed -= sleep.by;
        if (lock.counts_early) lock.forget();
    }
}

void QuorumLease::void_votes() {
    slept_ = true;
    term_ = 0;  // nothing counts from here on
    disinherit();
    for (auto& lock : locks_) {
        lock.watch = {};
        lock.forget();
    }
}

}  // namespace pgcm::failover
