#include <fmt/format.h>

#include <boost/asio/experimental/awaitable_operators.hpp>
#include <boost/asio/this_coro.hpp>

#include "os/clock.hpp"
#include "server/operation_runner.hpp"
#include "server/server_connection.hpp"
#include "server/stall_timer.hpp"

namespace pgcm::server {
namespace {

// The statistics of an immediate checkpoint are published only at its end. Until then, the only sign of progress that
// is visible from another host is a change of the checkpointer's wait event.
asio::awaitable<void> wait_for_stalled_checkpointer(const ServerConnection& peer) {
    auto monitor = peer.sibling(co_await asio::this_coro::executor);
    const SystemClock clock;
    StallTimer timer{clock, peer.timeout()};
    co_await pause_for(peer.timeout() / 2);
    while (!timer.expired()) {
        const auto event =
            co_await monitor.ask("SELECT wait_event FROM pg_stat_activity WHERE backend_type = 'checkpointer'");
        if (event) timer.observe(event->single().value_or(""));
        co_await pause_for(look_interval);
    }
}

}  // namespace

Detail checkpoint_within(ServerConnection& peer, milliseconds timeout) {
    const auto done = co_await peer.ask("CHECKPOINT", timeout);
    if (!done) co_return fail(to_error(done.error(), "CHECKPOINT failed on " + peer.called()));
    co_return "done";
}

Detail checkpoint(ServerConnection& peer) {
    using namespace asio::experimental::awaitable_operators;
    auto written = checkpoint_within(peer, 24h);
    auto stalled = wait_for_stalled_checkpointer(peer);
    const auto first = co_await (std::move(written) || std::move(stalled));
    if (first.index() == 0) co_return std::get<0>(first);

    peer.session().close();
    co_return fail(ErrorCode::timeout, fmt::format("CHECKPOINT on {} has made no progress for {} ms", peer.called(),
                                                   peer.timeout().count()));
}

}  // namespace pgcm::server
