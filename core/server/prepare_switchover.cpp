#include "server/prepare_switchover.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <limits>

#include "model/view.hpp"
#include "os/clock.hpp"
#include "postgres/role_settings.hpp"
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

asio::awaitable<void> wait_for_cascade(ServerConnection& target, std::vector<NodeName> standbys, milliseconds timeout) {
    const SystemClock clock;
    for (const auto deadline = clock.now() + timeout; !standbys.empty() && clock.now() < deadline;) {
        const auto streaming =
            co_await target.ask("SELECT application_name FROM pg_stat_replication WHERE state = 'streaming'");
        if (!streaming) co_return;

        for (const auto& row : streaming->rows)
            std::erase_if(standbys, [&](const NodeName& name) { return row.at(0) == application_name(name); });
        if (!standbys.empty()) co_await pause_for(look_interval);
    }
}

// The other standbys fetch the last segment from its start during the outage (FACTS.md 46). Beyond a third of it,
// padding the rest is less to send. With archiving, the shutdown switches the segment itself.
asio::awaitable<bool> switch_segment(ServerConnection& primary, bool has_cascade) {
    std::string sql = fmt::format(
        "SELECT (pg_current_wal_lsn() - '0/0') % bytes_per_wal_segment > bytes_per_wal_segment / 3"
        " AND current_setting('archive_mode') = 'off' AND ({} OR (SELECT count(*) > 1 FROM pg_stat_replication))"
        " AND has_function_privilege('pg_switch_wal()', 'EXECUTE') FROM pg_control_init()",
        has_cascade);
    const auto worthwhile = co_await primary.ask(std::move(sql));
    if (!worthwhile || worthwhile->single() != "t") co_return false;

    const auto switched = co_await primary.ask("SELECT pg_switch_wal()");
    co_return switched.has_value();
}

asio::awaitable<void> wait_for_new_segment(ServerConnection& primary, ServerConnection& target, milliseconds timeout) {
    const auto deadline = SystemClock{}.now() + timeout;
    const auto position = co_await primary.ask("SELECT pg_current_wal_flush_lsn()");
    if (!position) co_return;

    const auto awaited = position->single().value_or("0/0");
    co_await wait_for_flush(primary, awaited, deadline);
    co_await wait_for_flush(target, awaited, deadline);
    co_await pause_for(look_interval);  // for the commits that waited meanwhile, which the shutdown would cut off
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

Done verify_replay_moves(ServerConnection& standby, milliseconds timeout) {
    const auto sql = fmt::format(
        "SELECT pg_last_wal_replay_lsn(), pg_last_wal_replay_lsn() >= pg_last_wal_receive_lsn()"
        " OR pg_is_wal_replay_paused() OR EXISTS (SELECT FROM pg_stat_activity WHERE wait_event = 'RecoveryApplyDelay' "
        "OR ({}))",
        startup_in_conflict);
    const SystemClock clock;
    std::optional<std::string> first;
    for (const auto deadline = clock.now() + timeout; clock.now() < deadline;) {
        const auto replay = co_await standby.get("read the replay position of", sql);
        if (!replay) co_return fail(replay.error());
        if (!first) first = replay->single();
        if (replay->single() != first || replay->rows.at(0).at(1) == "t") co_return Result<void>{};
        co_await pause_for(look_interval);
    }
    co_return fail(
        ErrorCode::refused,
        standby.called() +
            " does not replay its WAL, so its promotion would not end; restart it, or choose another target");
}

Done wait_for_agents(ServerConnection& primary, NeededAgents agents, milliseconds timeout) {
    const auto began = co_await primary.get("read the clock of", "SELECT pg_catalog.clock_timestamp()");
    if (!began) co_return fail(began.error());
    std::string sql = postgres::notify_sql();
    (void)co_await primary.ask(sql);

    sql = "SELECT application_name FROM pg_catalog.pg_stat_activity WHERE usename = current_user AND query_start > " +
          postgres::Session::quote_literal(began->single().value_or(""));
    const SystemClock clock;
    for (const auto deadline = clock.now() + timeout;;) {
        const auto active = co_await primary.get("read the sessions of", sql);
        if (!active) co_return fail(active.error());
        const auto responds = [&](const NodeName& node) {
            return std::ranges::any_of(active->rows, [&](const auto& row) { return row.at(0) == agent_session(node); });
        };
        const auto silent = agents.missing(responds);
        if (!silent) co_return Result<void>{};
        if (clock.now() >= deadline)
            co_return fail(ErrorCode::refused,
                           "the agent of " + silent->str() +
                               " does not respond, and the promotion needs it; resume or restart that agent");
        co_await pause_for(look_interval);
    }
}

}  // namespace pgcm::server
