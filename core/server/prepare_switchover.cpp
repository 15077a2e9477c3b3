#include "server/prepare_switchover.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <limits>

#include "os/clock.hpp"
#include "server/operation_runner.hpp"
#include "server/stall_timer.hpp"
#include "server/wal_consumers.hpp"

namespace pgcm::server {
namespace {

Done wait_for_small_replay_lag(ServerConnection& target, milliseconds timeout) {
    constexpr std::int64_t small_lag = 16 << 20;
    const SystemClock clock;
    StallTimer timer{clock, timeout};
    auto lowest = std::numeric_limits<std::int64_t>::max();
    while (!timer.expired()) {
        const auto lag = co_await target.get("read the replay lag of",
                                             "SELECT pg_last_wal_receive_lsn() - pg_last_wal_replay_lsn()");
        if (!lag) co_return fail(lag.error());
        lowest = std::min<std::int64_t>(lowest, std::stoll(lag->single().value_or("0")));
        if (lowest <= small_lag) co_return Result<void>{};
        timer.observe(std::to_string(lowest));
        co_await pause_for(100ms);
    }
    co_return fail(
        ErrorCode::timeout,
        fmt::format("the replay lag of {} is {} MB and has not decreased for {} ms; the primary was not stopped",
                    target.called(), lowest >> 20, timeout.count()),
        "on that standby, run SELECT wait_event FROM pg_stat_activity WHERE backend_type = 'startup'");
}

}  // namespace

Detail prepare_switchover(ServerConnection& primary, ServerConnection& target, NodeName target_name,
                          milliseconds timeout) {
    const auto before = co_await facts_of(primary);
    if (!before) co_return fail(before.error());

    // A switchover works without it, and the role may lack the privilege.
    (void)co_await checkpoint(primary);
    if (const auto replayed = co_await wait_for_small_replay_lag(target, timeout); !replayed)
        co_return fail(replayed.error());

    auto consumers = co_await other_wal_consumers(primary, target, std::move(target_name));
    if (!consumers) co_return fail(consumers.error());
    std::erase_if(consumers->all, [&](const WalConsumer& consumer) { return consumer.confirmed >= before->lsn; });
    if (consumers->all.empty()) co_return "";
    co_return "WAL consumers that lag behind are disconnected if they delay the shutdown: " +
        describe_consumers(consumers->all);
}

asio::awaitable<bool> switchover_in_progress(ServerConnection& old_primary, ServerConnection& target) {
    constexpr std::string_view cannot_connect_now = "57P03";
    const auto login = co_await old_primary.ask("SELECT 1");
    if (!login && login.error().sqlstate == cannot_connect_now) co_return true;

    const auto busy = co_await target.ask(
        "SELECT pg_last_wal_replay_lsn() < pg_last_wal_receive_lsn()"
        " OR EXISTS (SELECT FROM pg_stat_activity WHERE wait_event IN ('RestoreCommand', 'RecoveryEndCommand'))");
    co_return busy && busy->single() == "t";
}

}  // namespace pgcm::server
