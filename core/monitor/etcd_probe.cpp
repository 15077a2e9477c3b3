#include "monitor/etcd_probe.hpp"

#include <algorithm>
#include <boost/asio/redirect_error.hpp>
#include <boost/asio/use_awaitable.hpp>

#include "monitor/status_query.hpp"

namespace pgcm::monitor {
namespace {

constexpr milliseconds between_alarm_checks = 10s;
// An election kicks the probes as often as they end, and other clusters share this etcd.
constexpr milliseconds between_probes = 10ms;

}  // namespace

EtcdProbe::EtcdProbe(const asio::any_io_executor& executor, postgres::Resolver& resolver, const Clock& clock,
                     const config::Config& config, const std::vector<NodeName>& voters)
    : clock_(clock),
      timeout_(config.policy.probe_timeout),
      uses_lease_(config.policy.quorum == Quorum::majority),
      store_(config.lease.etcd, config.cluster, resolver, clock),
      tick_(executor) {
    for (const auto& node : config.nodes) nodes_.push_back(node.name);
    for (const auto& voter : voters) {
        auto& seen = latest_.emplace_back();
        seen.node = voter;
        seen.host = store_.endpoint().host;
        seen.port = store_.endpoint().port;
    }
}

// With an alarm the primary can still renew its vote, but no candidate could take it.
asio::awaitable<etcd::Answer<etcd::Snapshot>> EtcdProbe::read(BootTime deadline) {
    auto snapshot = co_await store_.read(deadline);
    if (!snapshot || (had_no_alarm_at_ && clock_.now() - *had_no_alarm_at_ < between_alarm_checks)) co_return snapshot;

    const auto alarm = co_await store_.alarm(deadline);
    if (!alarm.empty())
        co_return std::unexpected(etcd::Failure{Reach::rejecting, "it refuses writes because of its alarm " + alarm});
    had_no_alarm_at_ = clock_.now();
    co_return snapshot;
}

asio::awaitable<void> EtcdProbe::observe() {
    const auto asked_at = clock_.now();
    const auto snapshot = co_await read(asked_at + timeout_);
    for (auto& seen : latest_) {
        seen.host = store_.endpoint().host;
        seen.port = store_.endpoint().port;
        seen.asked_at = asked_at;
        seen.took = clock_.now() - asked_at;
        seen.reach = snapshot ? Reach::accepting : snapshot.error().reach;
        seen.message = snapshot ? "" : snapshot.error().message;
        seen.vote.reset();
        if (snapshot) seen.last_contact = clock_.now();
        if (snapshot && uses_lease_) seen.vote = failover::vote_in(snapshot->vote(seen.node), nodes_);
    }
}

asio::awaitable<void> EtcdProbe::watch(ScanSchedule scans, std::function<void(bool)> probed) {
    asio::steady_timer pause(tick_.get_executor());
    for (;;) {
        kicked_ = false;
        pause.expires_after(between_probes);
        const auto before = latest_;
        co_await observe();
        probed(!std::ranges::equal(before, latest_, std::not_fn(shows_news)));

        if (!kicked_) {
            tick_.expires_after(scans.until_next(clock_.now()));
            boost::system::error_code ignored;
            co_await tick_.async_wait(asio::redirect_error(asio::use_awaitable, ignored));
        }
        co_await pause.async_wait(asio::use_awaitable);
    }
}

void EtcdProbe::kick() {
    kicked_ = true;
    tick_.cancel();
}

}  // namespace pgcm::monitor
