#include "failover/proxy_vote.hpp"

#include <algorithm>

#include "failover/decide.hpp"
#include "failover/promises.hpp"
#include "failover/repair.hpp"
#include "failover/rules.hpp"
#include "failover/starting_standby.hpp"

namespace pgcm::failover {
namespace {

// No session can take the lock: nothing listens, or the server starts up or shuts down.
bool admits_no_session(const Observation& local) {
    const bool starts_or_stops = local.sqlstate == cannot_connect_now || local.sqlstate == waits_for_clients;
    return local.reach == Reach::refused || (local.reach == Reach::rejecting && starts_or_stops);
}

// The request of that node's agent, as its own server shows it, or any other while that one is down. An agent with an
// outdated membership gets no vote, as from a server that knows the newer one.
std::optional<ProxyVote> request_of(const Observation& asker, const View& view, const Policy& policy) {
    auto newest = policy.members;
    for (const auto& node : view.nodes) newest = std::max(newest, node.members);

    const auto session = agent_session(asker.node);
    for (const auto& server : view.nodes) {
        const auto message = server.rules.find(session);
        const bool is_current = &server == &asker || asker.reach != Reach::accepting;
        if (!is_current || message == server.rules.end() || members_in(message->second) < newest) continue;
        if (const auto request = read_word(word_in(message->second), {}).proxy_request)
            return ProxyVote{asker.node, *request};
    }
    return std::nullopt;
}

milliseconds longest_ttl_in(const View& view) {
    milliseconds longest{0};
    for (const auto& server : view.nodes) {
        if (server.vote) longest = std::max(longest, server.vote->ttl);
        for (const auto& [session, message] : server.rules) longest = std::max(longest, ttl_in(message).value_or(0ms));
    }
    return longest;
}

// The agent for which the lock of this server counts as a vote.
std::optional<NodeName> counting_holder(const Observation& server) {
    const auto& vote = server.vote;
    return vote && vote->term != 0 && !vote->ripens ? vote->holder : std::nullopt;
}

}  // namespace

// Returns whether no session can hold the lock now.
bool ProxyVoter::track_lock(const View& view, const State& state, const Policy& policy) {
    const auto& local = *view.local_node();
    const bool has_own_lease = view.lease && view.lease->valid_until > view.at;
    const bool has_proxy = is_under_repair(view, state) || is_starting(view, state, policy);
    const bool closed = admits_no_session(local) && has_proxy && !has_own_lease;

    // In a gap of lease.ttl between two probes, another agent's lock could have become a vote.
    const bool has_gap = !checked_at_ || local.asked_at - *checked_at_ >= policy.lease_ttl;
    if (has_gap) {
        holder_.reset();
        pending_.reset();
    }
    if (has_gap || !closed_) given_at_ = view.at;
    closed_ = closed;

    if (local.reach == Reach::accepting) {
        holder_ = counting_holder(local);
        holder_term_ = std::max(holder_term_, local.vote ? local.vote->term : 0);
        longest_ttl_ = local.vote ? local.vote->ttl : 0ms;
    }
    if (closed || local.reach == Reach::accepting) checked_at_ = local.asked_at;
    return closed;
}

std::optional<ProxyVote> ProxyVoter::choose(const View& view, const State& state, const Policy& policy) const {
    const auto serving = leading(view, state, policy);
    const bool is_free = view.at >= given_at_ + ripening(std::max(longest_ttl_, policy.lease_ttl));

    std::optional<ProxyVote> chosen;
    for (const auto& node : view.nodes) {
        // Beside a primary no candidate gets the vote, nor does a primary that is older than one seen before.
        const bool is_primary = serving.size() == 1 && serving.front() == &node && node.node == state.last_primary;
        if (node.node == view.local || (!serving.empty() && !is_primary)) continue;
        auto asked = request_of(node, view, policy);
        if (!asked) continue;

        // With a term that enough nodes have promised, the last holder can acknowledge no commit.
        const auto term = asked->request.term;
        const bool is_promised = state.promise == Promise{term, node.node} || (is_primary && term_of(node) == term);
        if (state.by_promises && is_promised && term > holder_term_) return asked;

        // A starting standby may be the better candidate in a moment.
        const bool lacks_wal =
            !is_primary && !is_under_repair(view, state) && may_be_ahead_of(node, view, state, policy);
        const bool may_take = is_free && !chosen && node.reach == Reach::accepting && !lacks_wal;
        if (may_take || (node.node == holder_ && !is_free)) chosen = asked;
    }
    return chosen;
}

const std::optional<ProxyVote>& ProxyVoter::update(const View& view, const State& state, const Policy& policy) {
    if (!track_lock(view, state, policy)) {
        pending_.reset();
        vote_.reset();
        return vote_;
    }
    longest_ttl_ = std::max(longest_ttl_, longest_ttl_in(view));

    // The vote counts from the request on, so the server must have been closed after that.
    if (pending_ && view.local_node()->asked_at >= pending_since_) vote_ = std::exchange(pending_, std::nullopt);

    const auto asked = choose(view, state, policy);
    const bool waits_for_probe = pending_ && asked && pending_->to == asked->to;
    if (!asked || asked == vote_ || waits_for_probe) return vote_;

    if (holder_ != asked->to) vote_.reset();
    holder_ = asked->to;
    holder_term_ = std::max(holder_term_, asked->request.term);
    given_at_ = pending_since_ = view.at;
    pending_ = asked;
    return vote_;
}

ProxyRequest ProxyRequests::make(Term term, BootTime now, const Policy& policy) {
    const auto at = std::chrono::floor<milliseconds>(now.time_since_epoch());
    std::erase_if(made_, [&](const ProxyRequest& old) { return old.at + policy.lease_ttl <= at; });

    // Each new request is news to the other agents, and causes a decision there.
    const bool is_recent = !made_.empty() && made_.back().term == term && at < made_.back().at + policy.scan_period / 4;
    if (!is_recent) made_.push_back({term, at});
    return made_.back();
}

std::optional<BootTime> ProxyRequests::answered_by(const NodeName& voter, const View& view,
                                                   const Policy& policy) const {
    const auto* node = made_.empty() ? nullptr : view.find(voter);
    if (node == nullptr || node->reach == Reach::accepting || voter == view.local) return std::nullopt;

    const auto vote = word_of(voter, view, policy).value_or(Word{}).proxy_vote;
    if (!vote || vote->to != view.local || !std::ranges::contains(made_, vote->request)) return std::nullopt;
    const BootTime asked_at{vote->request.at};
    return view.at < asked_at + policy.lease_ttl ? std::optional(asked_at) : std::nullopt;
}

void show_proxy_votes(View& view, const Policy& policy, const std::optional<ProxyVote>& own) {
    for (auto& node : view.nodes) {
        if (node.reach == Reach::accepting) continue;
        const auto vote = node.node == view.local ? own : word_of(node.node, view, policy).value_or(Word{}).proxy_vote;
        if (vote) node.vote = Vote{vote->to, false, vote->request.term, {}};
    }
}

bool is_repairing(const Observation& node, const View& view, const Policy& policy) {
    return word_of(node.node, view, policy).value_or(Word{}).repairing;
}

bool offers_proxy_vote(const Observation& node, const View& view, const Policy& policy) {
    const auto word = word_of(node.node, view, policy).value_or(Word{});
    return word.repairing || word.starting;
}

bool can_vote(const Observation& voter, const View& view, const Policy& policy) {
    return voter.reach == Reach::accepting || offers_proxy_vote(voter, view, policy);
}

bool majority_can_vote(const View& view, const Policy& policy) {
    const auto votes = [&](const Observation* voter) { return can_vote(*voter, view, policy); };
    return std::ranges::count_if(view.voters(), votes) >= majority_of(policy.voters());
}

bool keeps_vote_by_proxy(const View& view, const State& state, const Policy& policy) {
    const auto serving = leading(view, state, policy);
    if (serving.size() != 1 || policy.find_copy(*view.local) != nullptr) return false;

    // A server that admits no login has no vote to lose.
    if (is_starting(view, state, policy)) return true;

    // The agent of an earlier release makes no request.
    const auto& primary = *serving.front();
    return counting_holder(*view.local_node()) == primary.node && request_of(primary, view, policy).has_value();
}

}  // namespace pgcm::failover
