#pragma once
// The vote of a node whose server is down for a repair, or takes long to start (PROTOCOL.md, "A node under repair").
// Its agent gives it in the status message, in place of the advisory lock.
#include <deque>

#include "model/state.hpp"
#include "model/view.hpp"

namespace pgcm::failover {

// The side of the node under repair. It gives the vote to one agent at a time, and keeps the lock delay itself.
class ProxyVoter {
  public:
    // To be called for each decision. Returns the vote to publish, if there is one.
    const std::optional<ProxyVote>& update(const View& view, const State& state, const Policy& policy);
    const std::optional<ProxyVote>& vote() const { return vote_; }

  private:
    bool track_lock(const View& view, const State& state, const Policy& policy);
    std::optional<ProxyVote> choose(const View& view, const State& state, const Policy& policy) const;

    std::optional<NodeName> holder_;      // the agent that may count the vote; empty: any might
    Term holder_term_ = 0;                // the highest term that the vote was seen with or given for
    BootTime given_at_{};                 // no agent has renewed the vote later
    std::optional<BootTime> checked_at_;  // the last probe that showed the lock, or that no session can hold it
    bool closed_ = false;                 // it showed the latter
    milliseconds longest_ttl_{0};

    std::optional<ProxyVote> pending_;  // to be given after the next probe of the local server
    BootTime pending_since_{};
    std::optional<ProxyVote> vote_;
};

// The side of an agent that wants the lease.
class ProxyRequests {
  public:
    ProxyRequest make(Term term, BootTime now, const Policy& policy);
    // When the request was made that the agent of `voter` has answered last; empty: it has answered none of ours.
    std::optional<BootTime> answered_by(const NodeName& voter, const View& view, const Policy& policy) const;

  private:
    std::deque<ProxyRequest> made_;  // within lease.ttl, oldest first
};

// Enters proxy votes as Observation::vote, so that the rules see who holds the lease. `own` is the local node's.
void show_proxy_votes(View& view, const Policy& policy, const std::optional<ProxyVote>& own);

// The agent of this other node reports that it is under repair.
bool is_repairing(const Observation& node, const View& view, const Policy& policy);
// Or that its standby admits no login yet.
bool offers_proxy_vote(const Observation& node, const View& view, const Policy& policy);
// Its server accepts connections, or its agent votes in its place.
bool can_vote(const Observation& voter, const View& view, const Policy& policy);
bool majority_can_vote(const View& view, const Policy& policy);
// The local server can be stopped for a repair now: the primary's agent has its vote, and will count it by proxy.
bool keeps_vote_by_proxy(const View& view, const State& state, const Policy& policy);

}  // namespace pgcm::failover
