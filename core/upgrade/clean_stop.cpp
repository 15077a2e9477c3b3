#include "upgrade/clean_stop.hpp"

#include <fmt/format.h>

#include <boost/asio/experimental/awaitable_operators.hpp>
#include <boost/asio/this_coro.hpp>

#include "node/local_node.hpp"
#include "os/blocking.hpp"
#include "os/clock.hpp"
#include "os/process_activity.hpp"
#include "postgres/foreign_text.hpp"
#include "server/wal_consumers.hpp"
#include "upgrade/replication_check.hpp"

namespace pgcm::upgrade {
namespace {

namespace asio = boost::asio;

constexpr milliseconds consumer_grace = 2s;

// Without the promotable nodes, which must get the last record. A server that does not answer is stopped all the same.
asio::awaitable<server::WalConsumers> dispensable_consumers(const config::Config& config) {
    const auto executor = co_await asio::this_coro::executor;
    postgres::Resolver resolver;
    server::ServerConnection local{executor, resolver, config.reach(*config.find(*config.local)), config.local->str(),
                                   consumer_grace};
    std::string sql = fmt::format(
        "SELECT pid, slot_type = 'logical', application_name,"
        " format('\"%s\" (%s)', application_name,"
        " concat_ws(', ', 'slot ' || slot_name, 'user ' || {}, 'host ' || host(client_addr))),"
        " (SELECT pid FROM pg_stat_activity WHERE backend_type = 'checkpointer')"
        " FROM pg_stat_replication LEFT JOIN pg_replication_slots ON active_pid = pid",
        postgres::as_ascii_sql("usename"));
    const auto senders = co_await local.ask(std::move(sql));

    server::WalConsumers consumers;
    if (!senders) co_return consumers;
    for (const auto& row : senders->rows) {
        const auto is_sender_of = [&](const auto& node) { return row.at(2) == application_name(node.name); };
        if (std::ranges::any_of(config.policy.nodes, is_sender_of)) continue;
        consumers.all.push_back({.pid = std::stoi(row.at(0).value_or("0")),
                                 .logical = row.at(1) == "t",
                                 .confirmed = {},
                                 .description = row.at(3).value_or("")});
        consumers.checkpointer_pid = std::stoi(row.at(4).value_or("0"));
    }
    co_return consumers;
}

// Returns when one of their walsenders has read a page of WAL. A logical one rereads pages while it waits.
asio::awaitable<void> wait_for_progress(const server::WalConsumers& consumers) {
    constexpr std::uint64_t wal_page_bytes = 8192;
    std::map<int, std::uint64_t> before;
    for (;;) {
        for (const auto& consumer : consumers.all) {
            if (consumer.logical) continue;
            const auto bytes = activity_of(consumer.pid).bytes;
            if (before.contains(consumer.pid) && bytes >= before[consumer.pid] + wal_page_bytes) co_return;
            before[consumer.pid] = bytes;
        }
        co_await server::pause_for(server::look_interval);
    }
}

// Unlike after a switchover, a consumer that is only behind cannot fetch the rest later. So progress renews the grace.
asio::awaitable<void> watch_consumers(server::Site& site, server::WalConsumers consumers,
                                      std::vector<OwingConsumer> owing, std::vector<server::WalConsumer>& stalled) {
    using namespace asio::experimental::awaitable_operators;
    // Disconnecting these fails the upgrade, and the shutdown checkpoint that all others wait for comes after them.
    const SystemClock clock;
    const auto deadline = clock.now() + site.command_timeout;
    for (const auto& consumer : owing)
        while (clock.now() < deadline && is_server_process(consumer.pid, site.server.data().directory()))
            co_await server::pause_for(server::look_interval);

    for (;;) {
        auto watchdog = server::disconnect_stalled_consumers(site, consumers, consumer_grace, stalled);
        auto progress = wait_for_progress(consumers);
        co_await (std::move(watchdog) || std::move(progress));
    }
}

asio::awaitable<Result<std::string>> stop_and_watch(server::Site& site, server::WalConsumers consumers,
                                                    std::vector<OwingConsumer> owing) {
    using namespace asio::experimental::awaitable_operators;
    std::vector<server::WalConsumer> stalled;
    auto shutdown = site.server.stop(server::StopMode::clean, site.command_timeout);
    auto watchdog = watch_consumers(site, std::move(consumers), std::move(owing), stalled);
    const auto stopped = co_await (std::move(shutdown) || std::move(watchdog));
    co_return std::get<0>(stopped).transform([&] { return server::describe_consumers(stalled); });
}

}  // namespace

Result<std::string> stop_despite_consumers(const config::Config& config, const Copy& copy) {
    const SystemClock clock;
    postgres::Resolver resolver;
    node::LocalNode node{config, clock, false, {}};
    auto site = node.site(resolver);
    auto consumers = block_on(dispensable_consumers(config));
    std::vector<OwingConsumer> owing;
    if (std::ranges::any_of(consumers.all, &server::WalConsumer::logical))
        owing = owing_consumers(copy).value_or(owing);
    return block_on(stop_and_watch(site, std::move(consumers), std::move(owing)));
}

}  // namespace pgcm::upgrade
