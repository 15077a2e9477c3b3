#pragma once
// One vote's key in etcd, as far as pgcm can tell it from a real one: revisions, a lease that a new leader extends,
// and data that outlasts a restart.
#include "failover/etcd_vote.hpp"

namespace pgcm::sim {

class EtcdStore {
  public:
    const failover::EtcdKey& read(BootTime now) {
        if (key_.revision != 0 && now >= expires_at_) revoke();
        return key_;
    }

    // Whether the transaction succeeded.
    bool update(const failover::EtcdVote::Write& write, BootTime now, milliseconds ttl) {
        if (read(now).revision != write.if_revision) return false;
        revision_ += 1;
        key_ = write.entry ? failover::EtcdKey{revision_, write.entry} : failover::EtcdKey{};
        ttl_ = std::chrono::ceil<std::chrono::seconds>(ttl);
        keep_alive(now);
        return true;
    }

    // etcd looks for expired leases twice a second.
    void keep_alive(BootTime now) { expires_at_ = now + ttl_ + 250ms; }
    // A new leader does not know how much of a lease was left.
    void elect_leader(BootTime now) { keep_alive(now + 500ms); }
    // Also too early: by an operator, or by a leader that was stuck.
    void revoke() {
        revision_ += 1;
        key_ = {};
    }
    // The same revisions come again.
    void lose_data() { *this = {}; }

  private:
    failover::EtcdKey key_;
    std::int64_t revision_ = 1;
    milliseconds ttl_{0};
    BootTime expires_at_;
};

}  // namespace pgcm::sim
