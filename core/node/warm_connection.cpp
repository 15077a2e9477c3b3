#include "node/warm_connection.hpp"

#include <boost/asio/co_spawn.hpp>
#include <boost/asio/experimental/awaitable_operators.hpp>

namespace pgcm::node {

void WarmConnection::open(const boost::asio::any_io_executor& executor, const server::Site& site) {
    if (wanted_) return;
    wanted_ = std::make_shared<server::ServerConnection>(executor, site);
    boost::asio::co_spawn(executor, log_in(wanted_), [](const std::exception_ptr& bug) {
        if (bug) std::rethrow_exception(bug);
    });
}

void WarmConnection::close() {
    wanted_.reset();
    ready_.reset();
}

boost::asio::awaitable<void> WarmConnection::log_in(std::shared_ptr<server::ServerConnection> connection) {
    using namespace boost::asio::experimental::awaitable_operators;
    auto answered = connection->ask("SELECT pg_is_in_recovery(), count(*) FROM pg_stat_activity");
    auto expired = server::pause_for(1s);  // an agent that stops waits for this coroutine
    const auto first = co_await (std::move(answered) || std::move(expired));
    if (first.index() == 0 && std::get<0>(first) && connection == wanted_) ready_ = std::move(connection);
}

}  // namespace pgcm::node
