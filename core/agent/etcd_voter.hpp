#pragma once
// One vote in etcd: carries out failover::EtcdVote, as Voter does for a lock on a PostgreSQL server.
#include "agent/voter.hpp"
#include "etcd/store.hpp"

namespace pgcm::agent {

class EtcdVoter : public VoterLink {
  public:
    // The clock and the resolver outlive it.
    EtcdVoter(postgres::Resolver& resolver, const Clock& clock, const config::Etcd& settings, NodeName voter,
              VoterTerms terms);

    asio::awaitable<Result<failover::VoterAnswer>> ask(failover::VoterQuestion ask, milliseconds timeout) override;
    asio::awaitable<void> warm_up(milliseconds timeout) override;
    bool is_connected() const override { return false; }
    // The key expires with its etcd lease, which nothing keeps alive but ask().
    void close() override {}

  private:
    asio::awaitable<etcd::Answer<etcd::Snapshot>> carry_out(const failover::EtcdVote::Write& write, BootTime deadline);

    const Clock& clock_;
    const NodeName voter_;
    const VoterTerms terms_;
    etcd::Store store_;
    failover::EtcdVote vote_;
    etcd::LeaseId lease_ = 0;  // of the key that we wrote last
};

}  // namespace pgcm::agent
