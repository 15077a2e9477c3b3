#include "agent/etcd_voter.hpp"

namespace pgcm::agent {

EtcdVoter::EtcdVoter(postgres::Resolver& resolver, const Clock& clock, const config::Etcd& settings, NodeName voter,
                     VoterTerms terms)
    : clock_(clock),
      voter_(std::move(voter)),
      terms_(std::move(terms)),
      store_(settings, terms_.cluster, resolver, clock),
      vote_(terms_.self, terms_.nodes) {}

asio::awaitable<void> EtcdVoter::warm_up(milliseconds timeout) {
    (void)co_await store_.read(clock_.now() + timeout);
}

asio::awaitable<Result<failover::VoterAnswer>> EtcdVoter::ask(failover::VoterQuestion ask, milliseconds timeout) {
    const auto deadline = clock_.now() + timeout;
    auto snapshot = co_await store_.read(deadline);
    if (!snapshot) co_return fail(snapshot.error().message);

    const auto write = vote_.plan(ask, snapshot->vote(voter_));
    if (write && !terms_.looks_only) snapshot = co_await carry_out(*write, deadline);
    if (!snapshot) co_return fail(snapshot.error().message);

    const auto key = snapshot->vote(voter_);
    if (ask.kind != failover::QuestionKind::take && vote_.owns(key)) co_await store_.keep_alive(lease_, deadline);

    auto answer = vote_.answer(key);
    // All votes would show the same clock, and outvote the nodes that contradict it.
    if (voter_.str() == first_etcd_voter) answer.clock = snapshot->date;
    answer.members = snapshot->members();
    if (terms_.looks_only) answer = supposed(std::move(answer), ask, terms_, false);
    co_return answer;
}

asio::awaitable<etcd::Answer<etcd::Snapshot>> EtcdVoter::carry_out(const failover::EtcdVote::Write& write,
                                                                   BootTime deadline) {
    etcd::Answer<etcd::LeaseId> lease = lease_;
    if (write.takes) lease = co_await store_.grant_lease(terms_.idle, deadline);
    if (!lease) co_return std::unexpected(lease.error());

    etcd::Update update{.key = etcd::vote_key(voter_), .if_revision = write.if_revision, .lease = *lease};
    if (write.entry) update.value = etcd::entry_text(*write.entry);
    auto updated = co_await store_.update(std::move(update), deadline);
    if (!updated) co_return std::unexpected(updated.error());

    if (updated->succeeded) {
        vote_.written(write, updated->snapshot.vote(voter_));
        lease_ = *lease;
    }
    co_return std::move(updated->snapshot);
}

}  // namespace pgcm::agent
