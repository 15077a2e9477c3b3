#pragma once
// A voter's lock as a key in etcd (PROTOCOL.md, "The lease in etcd"). Pure: the agent and the simulator read the key,
// carry out the write that plan() returns, and pass answer() on to QuorumLease, which has all rules of the lease.
#include "failover/quorum_lease.hpp"

namespace pgcm::failover {

// The value of the key.
struct EtcdEntry {
    NodeName node;                      // whose agent wrote it
    std::optional<NodeName> favours{};  // it has released the lock in favour of that node
    Term term = 0;
    Told told{};
    bool operator==(const EtcdEntry&) const = default;
};

// As a linearizable read showed it.
struct EtcdKey {
    std::int64_t revision = 0;         // of its last change; 0: it does not exist
    std::optional<EtcdEntry> entry{};  // empty, too, if pgcm did not write the value
};

// Who holds the lock. `nodes` are the members; any other holder is a stranger.
Vote vote_in(const EtcdKey& key, const std::vector<NodeName>& nodes);

class EtcdVote {
  public:
    // One transaction, which changes nothing unless the key is still at that revision.
    struct Write {
        std::int64_t if_revision = 0;
        std::optional<EtcdEntry> entry{};  // empty: delete the key
        bool takes = false;                // the key gets a new etcd lease
        bool favoured = false;             // it replaces a release in our favour
    };

    EtcdVote(NodeName self, std::vector<NodeName> nodes) : self_(std::move(self)), nodes_(std::move(nodes)) {}

    // Empty: the key is as the question wants it, or is not ours to change.
    std::optional<Write> plan(const VoterQuestion& ask, const EtcdKey& key) const;
    // The transaction has succeeded, and left the key so.
    void written(const Write& write, const EtcdKey& key);
    // Nothing has changed the key since our last write, so its etcd lease is ours to keep alive.
    bool owns(const EtcdKey& key) const;
    // Without the voter's clock and membership version.
    VoterAnswer answer(const EtcdKey& key) const;

  private:
    bool holds(const EtcdKey& key) const { return owns(key) && !key.entry->favours; }
    bool may_take(const VoterQuestion& ask, const EtcdKey& key) const;

    NodeName self_;
    std::vector<NodeName> nodes_;
    std::int64_t revision_ = 0;  // of our last write
    bool favoured_ = false;      // in that write
};

}  // namespace pgcm::failover
