#include "failover/quorum_lease.hpp"

#include <algorithm>

namespace pgcm::failover {
namespace {

constexpr const char* newer_membership = "it has a newer membership version";

// How often a candidate asks for a lock that is not free yet.
nanoseconds poll_period(const Policy& policy, const LeaseWish& wish) {
    return std::min<nanoseconds>(policy.scan_period, wish.soon ? 10ms : 100ms);
}

// The latest moment at which a majority still counts.
std::optional<BootTime> majority_end(std::vector<BootTime> ends, std::size_t voters) {
    const auto needed = static_cast<std::size_t>(majority_of(voters));
    if (ends.size() < needed) return std::nullopt;
    std::sort(ends.rbegin(), ends.rend());
    return ends[needed - 1];
}

// The same for what `end` tells of each voter's lock.
template <class Locks, class End>
std::optional<BootTime> majority_end(const Locks& locks, End end) {
    std::vector<BootTime> ends;
    for (const auto& lock : locks)
        if (const auto moment = end(lock)) ends.push_back(*moment);
    return majority_end(std::move(ends), locks.size());
}

}  // namespace

std::optional<BootTime> QuorumLease::end_of(const LeaseRecord& record, std::size_t voters) {
    std::map<NodeName, BootTime> ends;
    for (const auto* kept : {&record.votes, &record.unripe})
        for (const auto& vote : *kept) ends[vote.voter] = std::max(ends[vote.voter], vote.valid_until);
    std::vector<BootTime> moments;
    moments.reserve(ends.size());
    for (const auto& [voter, end] : ends) moments.push_back(end);
    return majority_end(std::move(moments), voters);
}

milliseconds idle_limit(const Policy& policy) {
    // Two renewals in a row may be late before the lock is given to others.
    return std::clamp(2 * policy.scan_period, policy.lease_ttl / 4, policy.lease_ttl / 2);
}

QuorumLease::QuorumLease(Policy policy, LeaseRecord inherited) : policy_(std::move(policy)), term_(inherited.term) {
    highest_ = term_;
    for (const auto& voter : policy_.voter_names()) {
        auto& lock = locks_.emplace_back();
        lock.voter = voter;
        lock.last_ttl = inherited.ttl;
        const auto inherit = [&](const std::vector<LeaseRecord::Kept>& left, std::optional<BootTime>& until) {
            for (const auto& vote : left) {
                if (vote.voter != voter) continue;
                until = vote.valid_until;
                if (vote.heard)
                    lock.watch = {vote.heard->clock, vote.heard->sent, vote.heard->sent, vote.heard->sent, {}, {}};
            }
        };
        inherit(inherited.votes, lock.inherited_until);
        inherit(inherited.unripe, lock.withheld_until);
    }
}

bool QuorumLease::is_renewing(BootTime now) const {
    const auto inherited = inherited_until();
    if (!inherited || now >= *inherited) return false;
    // Only the agent that loads that membership can renew such a vote, and it needs the time that is left.
    if (std::ranges::contains(locks_, newer_membership, &Lock::trouble)) return false;
    if (began_ && now - *began_ >= *inherited - now) return false;
    return std::ranges::any_of(locks_, [&](const Lock& lock) { return lock.inherited_until > now && !counts(lock); });
}

void QuorumLease::disinherit() {
    for (auto& lock : locks_) {
        lock.inherited_until.reset();
        lock.withheld_until.reset();
    }
}

int QuorumLease::needed() const {
    return majority_of(locks_.size());
}

int QuorumLease::held() const {
    return static_cast<int>(std::ranges::count(locks_, true, &Lock::held));
}

// --- what counts

// Ripe is what the voter said was ours after the time was over: until then another may have got it back.
bool QuorumLease::counts(const Lock& lock) const {
    return lock.held && lock.promised == term_ && term_ != 0 && (lock.counts_early || lock.renewed >= lock.ripe_at);
}

std::optional<BootTime> QuorumLease::counted_until(const Lock& lock) const {
    if (!counts(lock)) return lock.counted_until;
    return std::max(lock.counted_until.value_or(BootTime{}), lock.renewed + policy_.lease_ttl);
}

std::optional<BootTime> QuorumLease::valid_until() const {
    return majority_end(locks_, [this](const Lock& lock) { return counted_until(lock); });
}

// Until when the server may go on that the last agent left behind; no lease of ours.
std::optional<BootTime> QuorumLease::inherited_until() const {
    return majority_end(locks_, [](const Lock& lock) { return lock.inherited_until; });
}

// A lock that was ours when the voter was asked counts for nobody else within a ttl: with a majority, nobody else
// leads.
std::optional<BootTime> QuorumLease::withheld_until() const {
    return majority_end(locks_, [](const Lock& lock) { return std::max(lock.withheld_until, lock.inherited_until); });
}

bool QuorumLease::has_majority(BootTime now) const {
    const auto until = valid_until();
    return until && now < *until;
}

// The votes that make the majority may be others than those whose locks were a majority first.
std::optional<BootTime> QuorumLease::locked_since(BootTime now) const {
    if (!locked_since_) return std::nullopt;
    std::vector<BootTime> taken, counted;
    for (const auto& lock : locks_) {
        if (!lock.held) continue;
        taken.push_back(lock.taken_at);
        if (counted_until(lock) > now) counted.push_back(lock.taken_at);
    }
    const auto needed_locks = static_cast<std::size_t>(needed());
    auto& deciding = counted.size() < needed_locks ? taken : counted;
    if (deciding.size() < needed_locks) return locked_since_;
    std::ranges::sort(deciding);
    return std::max(*locked_since_, deciding[needed_locks - 1]);
}

LeaseSeen QuorumLease::seen(BootTime now) const {
    LeaseSeen seen;
    seen.term = term_;
    seen.valid_until = valid_until();
    seen.withheld_until = withheld_until();
    seen.locked_since = locked_since(now);
    seen.slept = slept_;
    for (const auto& lock : locks_) {
        if (!lock.held && lock.other_term > term_) seen.higher_term = std::max(seen.higher_term, lock.other_term);
        OwnVote vote{lock.voter, lock.held, std::nullopt, counted_until(lock), lock.trouble};
        if (lock.held) vote.counts_from = lock.counts_early ? lock.taken_at : lock.ripe_at;
        seen.votes.push_back(std::move(vote));
    }
    return seen;
}

LeaseRecord QuorumLease::record() const {
    LeaseRecord record;
    record.ttl = longest_ttl();
    record.unleased_since = unleased_since_;
    record.postmaster_pid = postmaster_pid_;
    for (const auto& lock : locks_) {
        const auto keep = [&](std::vector<LeaseRecord::Kept>& left, std::optional<BootTime> until) {
            if (!until) return;
            auto& vote = left.emplace_back(LeaseRecord::Kept{lock.voter, *until});
            if (lock.watch.clock) vote.heard = LeaseRecord::Heard{*lock.watch.clock, lock.watch.sent};
        };
        const auto counts = std::max(counted_until(lock), lock.inherited_until);
        keep(record.votes, counts);
        if (lock.withheld_until > counts) keep(record.unripe, lock.withheld_until);
    }
    if (!record.votes.empty()) record.term = term_;
    return record;
}

// --- wishes

void QuorumLease::wish(const LeaseWish& wish, BootTime now, double random) {
    const auto before = wish_.kind;
    const bool renews = wish.kind == LeaseWishKind::keep && wish.soon && !wish_.soon;
    if (!began_) began_ = now;
    random_ = random;
    highest_ = std::max(highest_, wish.above);
    if (hand_over_ != HandOver::none && wish.kind == LeaseWishKind::hand_over && wish.to == wish_.to) return;
    wish_ = wish;
    switch (wish.kind) {
        case LeaseWishKind::none:
            if (before != LeaseWishKind::none) release_all(now);
            slept_ = false;
            break;
        case LeaseWishKind::hand_over:
            // From here on we believe in nothing; the votes are let go once the disk knows it too.
            for (auto& lock : locks_) {
                lock.had_counted = counted_until(lock) > now;
                lock.forget();
            }
            disinherit();
            hand_over_ = HandOver::to_record;
            break;
        case LeaseWishKind::seek:
        case LeaseWishKind::keep:
            hand_over_ = HandOver::none;
            if (wish.promised != 0 && term_ != wish.promised)
                adopt_term(wish.promised, now);
            else if (before != LeaseWishKind::seek && before != LeaseWishKind::keep)
                begin_round(now);
            if (renews) renew_all(now);
            promise_majority(now);
            break;
    }
}

void QuorumLease::release_all(BootTime now) {
    hand_over_ = HandOver::none;
    in_round_ = false;
    pause_until_.reset();
    locked_since_.reset();
    term_ = 0;
    disinherit();
    for (auto& lock : locks_) {
        lock.forget();
        lock.other_term = 0;
        lock.due = lock.session ? std::optional(now) : std::nullopt;
    }
}

void QuorumLease::recorded(bool stored) {
    if (hand_over_ != HandOver::to_record) return;
    // Without the disk's word another agent of this node might find our old votes and believe in them.
    hand_over_ = stored ? HandOver::favoured : HandOver::plain;
    for (auto& lock : locks_) lock.due = lock.session ? std::optional(BootTime{}) : std::nullopt;
}

void QuorumLease::begin_round(BootTime now) {
    const auto inherited = inherited_until();
    if (!has_majority(now) && !(inherited && now < *inherited)) {
        term_ = highest_ + 1;
        highest_ = term_;
        for (auto& lock : locks_) lock.promised = 0;
    }
    in_round_ = true;
    pause_until_.reset();
    for (auto& lock : locks_) {
        lock.denied = false;
        lock.due = now;
    }
}

// A candidate that did not get enough lets go of what it got, and tries again after a pause of its own.
void QuorumLease::judge_round(BootTime now, double random) {
    if (wish_.kind != LeaseWishKind::seek || !in_round_ || wish_.promised != 0 || has_majority(now)) return;
    const auto denied = std::ranges::count_if(locks_, [](const Lock& lock) { return !lock.held && lock.denied; });
    if (static_cast<int>(locks_.size()) - denied >= needed()) return;
    in_round_ = false;
    locked_since_.reset();
    pause_until_ = now + std::chrono::duration_cast<nanoseconds>(poll_period(policy_, wish_) * (0.3 + 0.7 * random));
    for (auto& lock : locks_)
        if (!lock.asking) lock.due = lock.held ? now : *pause_until_;
}

void QuorumLease::renew_all(BootTime now) {
    for (auto& lock : locks_)
        if (lock.held && !lock.asking) lock.due = now;
}

// --- questions

std::optional<BootTime> QuorumLease::due(std::size_t voter) const {
    const auto& lock = locks_.at(voter);
    return lock.asking ? std::nullopt : lock.due;
}

// A term is written only with a majority in hand: a primary that sees a higher one steps down.
std::optional<Term> QuorumLease::requested_term(BootTime now) const {
    if (gives_up()) return std::nullopt;
    return has_majority(now) || (holds_majority(now) && !wish_.quietly) || wish_.promised != 0 ? term_ : 0;
}

std::optional<VoterQuestion> QuorumLease::ask(std::size_t voter, BootTime now) {
    auto& lock = locks_.at(voter);
    if (lock.asking || !lock.due || now < *lock.due) return std::nullopt;
    lock.due.reset();
    VoterQuestion ask;
    const bool lets_go = gives_up();
    if (lets_go && (!lock.session || waits_for_record())) return std::nullopt;
    if (lets_go && !lock.held) {
        ask.kind = QuestionKind::close;
        lock.session = false;
        return ask;  // nobody answers that
    }
    if (!lets_go && wish_.kind == LeaseWishKind::seek && !in_round_) {
        if (!lock.held && pause_until_ && now >= *pause_until_) begin_round(now);
        if (!in_round_ && !lock.held) {
            lock.due = pause_until_;
            return std::nullopt;
        }
        lock.due.reset();
    }
    lock.asking = true;
    if (lets_go) {
        ask.kind = QuestionKind::release;
        if (wish_.kind == LeaseWishKind::hand_over && hand_over_ == HandOver::favoured && lock.had_counted)
            ask.to = wish_.to;
    } else if (lock.held && wish_.kind == LeaseWishKind::seek && !in_round_) {
        ask.kind = QuestionKind::release;
    } else {
        ask.kind = lock.held ? QuestionKind::renew : QuestionKind::take;
        ask.term = *requested_term(now);
        // Nobody leads by a lock that was ours a moment ago: who has it now has promised nothing yet.
        const bool still_counts = std::max(lock.counted_until, lock.inherited_until) > now;
        ask.overrules = !lock.held && (wish_.promised != 0 || still_counts);
        const bool ripe = lock.held && lock.renewed >= lock.ripe_at;
        const Told told{ripe ? policy_.lease_ttl : longest_ttl(), counts(lock)};
        if (!lock.held || lock.told != told) ask.tell = told;
    }
    return ask;
}

void QuorumLease::answered(std::size_t voter, const VoterQuestion& ask, const VoterAnswer& answer, BootTime sent,
                           BootTime now) {
    auto& lock = locks_.at(voter);
    lock.asking = false;
    highest_ = std::max({highest_, answer.seen.term, answer.promised});
    compare_clocks(lock, answer, sent, now);
    lock.session = true;
    end_early_votes(now);
    if (ask.tell) lock.told = ask.tell;
    if (ask.kind == QuestionKind::release) {
        lock.held = false;
        lock.promised = 0;
        // What a hand-over says stands for a while, so that the other one can read it.
        lock.due = now + (ask.to ? 2 * policy_.scan_period + policy_.probe_timeout : 0ms);
        if (wish_.kind == LeaseWishKind::seek && pause_until_) lock.due = *pause_until_;
        note_lock(now);
        return;
    }
    if (gives_up()) {
        // It may be wished for again before it is let go: then it ripens from here on.
        if (answer.held && !lock.held) taken(lock, answer, sent, now);
        lock.held = answer.held;
        lock.due = now;
        return note_lock(now);
    }
    // By a newer list the majority may be another one (PROTOCOL.md, "Members").
    if (answer.held && answer.members > policy_.members) {
        broken(voter, newer_membership, now);
        const bool leads = has_majority(now);
        if (!leads) lock.due.reset();  // the session ends, and the lock is free for others
        return;
    }
    if (answer.held) {
        note_held(lock, answer, sent, now);
    } else {
        lose(lock);
        lock.other_term = answer.seen.term;
        noticed(voter, answer.seen, sent, now);
        lock.trouble = answer.seen.holder     ? "held by " + answer.seen.holder->str()
                       : answer.seen.stranger ? "held by a session that is not pgcm's"
                                              : "not given";
        lock.due = now + (has_majority(now) ? nanoseconds{policy_.scan_period} : poll_period(policy_, wish_));
    }
    note_lock(now);
    promise_majority(now);
    judge_round(now, random_);
}

void QuorumLease::answered_by_proxy(std::size_t voter, const VoterQuestion& ask, BootTime asked, BootTime now) {
    auto& lock = locks_.at(voter);
    lock.ripe_at = std::min(lock.ripe_at, asked);

    VoterAnswer answer;
    answer.held = ask.kind != QuestionKind::release;
    answer.promised = ask.term;
    answer.favoured = true;
    answered(voter, ask, answer, asked, now);

    // The server may be back already, with a lock of ours that still shows "does not count yet".
    lock.told.reset();
}

void QuorumLease::broken(std::size_t voter, std::string trouble, BootTime now) {
    auto& lock = locks_.at(voter);
    lose(lock);
    lock.asking = false;
    lock.session = false;
    lock.other_term = 0;
    lock.trouble = std::move(trouble);
    lock.due.reset();
    note_lock(now);
    if (gives_up()) return;
    // It is taken again before anybody else could make it count.
    lock.due = now + poll_period(policy_, wish_);
    judge_round(now, random_);
}

// The lock is not ours any more; what counted goes on counting until its time is over.
void QuorumLease::lose(Lock& lock) {
    lock.counted_until = counted_until(lock);
    lock.held = false;
    lock.promised = 0;
    lock.denied = true;
}

// All at once, rather than at their pace.
void QuorumLease::promise_majority(BootTime now) {
    if (!holds_majority(now) || (wish_.quietly && !has_majority(now))) return;
    for (auto& lock : locks_)
        if (lock.held && lock.promised != term_ && !lock.asking) lock.due = now;
}

// A lock stays held until a question fails. After a ttl without confirmation it may be another agent's vote.
bool QuorumLease::holds_majority(BootTime now) const {
    const auto is_confirmed = [&](const Lock& lock) { return lock.held && now < lock.renewed + policy_.lease_ttl; };
    return std::ranges::count_if(locks_, is_confirmed) >= needed();
}

void QuorumLease::note_lock(BootTime now) {
    if (held() < needed())
        locked_since_.reset();
    else if (!locked_since_)
        locked_since_ = now;
}

}  // namespace pgcm::failover
