#include "server/prepare_switchover.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <limits>

#include "os/clock.hpp"
#include "server/operation_runner.hpp"
#include "server/recovery_conflicts.hpp"
#include "server/stall_timer.hpp"
#include "server/wal_consumers.hpp"

namespace pgcm::server {

Done wait_for_replay(ServerConnection& standby, milliseconds timeout) {
    constexpr std::int64_t negligible_lag = 64 << 10, tolerable_lag = 16 << 20;
    const auto sql = fmt::format(
        "SELECT pg_last_wal_receive_lsn() - pg_last_wal_replay_lsn(), EXISTS (SELECT FROM pg_stat_activity WHERE {})",
        startup_in_conflict);
    const SystemClock clock;
    StallTimer timer{clock, timeout};
    auto lowest = std::numeric_limits<std::int64_t>::max();
    for (bool requested = false; !timer.expired();) {
        const auto state = co_await standby.get("read the replay lag of", sql);
        if (!state) co_return fail(state.error());
        const std::int64_t lag = std::stoll(state->single().value_or("0"));
        const bool blocked = state->rows.at(0).at(1) == "t";
        lowest = std::min(lowest, lag);
        timer.observe(std::to_string(lowest));

        // Under heavy load, or with paused replay, the lag never becomes negligible.
        const bool has_settled = lag <= tolerable_lag && timer.stalled_for() >= (requested ? timeout / 2 : 200ms);
        if (!blocked && (lag <= negligible_lag || has_settled)) co_return Result<void>{};

        if (blocked && !requested) {
            const auto named = co_await standby.order("set application_name on",
                                                      fmt::format("SET application_name = '{}'", catch_up_session));
            if (!named) co_return named;
            requested = true;
        }
        co_await pause_for(look_interval);
    }
    co_return fail(
        ErrorCode::timeout,
        fmt::format("the replay lag of {} is {} MB and has not decreased for {} ms; the primary was not stopped",
                    standby.called(), lowest >> 20, timeout.count()),
        "on that standby, run SELECT wait_event FROM pg_stat_activity WHERE backend_type = 'startup'");
}

Detail prepare_switchover(ServerConnection& primary, ServerConnection& target, NodeName target_name,
                          milliseconds timeout) {
    const auto before = co_await facts_of(primary);
    if (!before) co_return fail(before.error());

    // A switchover works without it, and the role may lack the privilege.
    (void)co_await checkpoint(primary);
    if (const auto replayed = co_await wait_for_replay(target, timeout); !replayed) co_return fail(replayed.error());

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
