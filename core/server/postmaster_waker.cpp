#include "server/postmaster_waker.hpp"

#include <algorithm>
#include <boost/asio/this_coro.hpp>

namespace pgcm::server {

PostmasterWaker::PostmasterWaker(Site& site, ServerConnection& standby)
    : site_(site), standby_(standby), due_at_(site.server.data().clock().now() + interval_) {}

asio::awaitable<void> PostmasterWaker::wake_if_due() {
    constexpr int first_with_postmaster_latch = 160000;
    constexpr milliseconds longest_interval = 1s, login_timeout = 1s;
    const auto& clock = site_.server.data().clock();
    if (standby_.version() >= first_with_postmaster_latch || clock.now() < due_at_) co_return;

    const auto running =
        co_await standby_.ask("SELECT FROM pg_catalog.pg_stat_activity WHERE backend_type = 'walreceiver'");
    if (running && running->rows.empty()) {
        postgres::Session session{co_await asio::this_coro::executor, site_.resolver};
        (void)co_await session.connect(standby_.conninfo(), login_timeout);  // a refused login wakes it too
    }
    interval_ = std::min(2 * interval_, longest_interval);
    due_at_ = clock.now() + interval_;
}

}  // namespace pgcm::server
