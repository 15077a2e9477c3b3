#include "server/removed_wal.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "server/replay_progress.hpp"

namespace pgcm::server {
namespace {

Lsn last_byte_of(const ReplayState& state) {
    return Lsn{std::max({state.replayed, state.received, Lsn{1}}).value - 1};
}

// Whether the server has the segment `offset` segments after that of `lsn`, on any timeline. Empty after an error.
asio::awaitable<std::optional<bool>> has_segment(ServerConnection& server, Lsn lsn, int offset = 0) {
    // The last 16 digits of a segment's name are the high half of the LSN and the number of the segment within it.
    std::string sql = fmt::format(
        "SELECT FROM pg_ls_waldir(), pg_control_init(), LATERAL (SELECT {}::int8 + {} * bytes_per_wal_segment) p (lsn)"
        " WHERE substr(name, 9) = upper(lpad(to_hex(lsn >> 32), 8, '0') ||"
        " lpad(to_hex((lsn & 4294967295) / bytes_per_wal_segment), 8, '0'))",
        lsn.value, offset);
    const auto found = co_await server.ask(std::move(sql));
    if (!found) co_return std::nullopt;
    co_return !found->rows.empty();
}

// An archive gets only complete segments, and a primary whose commits wait may never fill its current one.
asio::awaitable<bool> archive_current_segment(ServerConnection& primary, Lsn standby_end) {
    const auto is_within_reach = co_await has_segment(primary, standby_end, 1);
    if (is_within_reach != true) co_return false;

    const auto switched = co_await primary.ask("SELECT pg_switch_wal() WHERE current_setting('archive_mode') <> 'off'");
    co_return switched && !switched->rows.empty();
}

// Whether the primary lacks synchronous standbys, and would count this node.
asio::awaitable<bool> commits_wait_for(NodeName node, ServerConnection& primary) {
    std::string sql = fmt::format(
        "SELECT strpos(names, {}) > 0 AND (SELECT count(*) FROM pg_stat_replication WHERE sync_state IS DISTINCT FROM"
        " 'async') < coalesce(substring(names FROM '^[A-Z ]*([0-9]+) *[(]')::int, 1)"
        " FROM current_setting('synchronous_standby_names') names",
        postgres::Session::quote_literal('"' + application_name(node) + '"'));
    const auto waits = co_await primary.ask(std::move(sql));
    co_return waits && waits->single() == "t";
}

}  // namespace

asio::awaitable<bool> has_next_segment(Site& site, ServerConnection& local, ServerConnection& upstream) {
    const auto state = co_await read_replay_state(site, local);
    if (!state) co_return false;
    const auto found = co_await has_segment(upstream, std::max(state->replayed, state->received));
    co_return found == true;
}

asio::awaitable<bool> lacks_last_segment(Site& site, ServerConnection& local, ServerConnection& upstream) {
    const auto state = co_await read_replay_state(site, local);
    if (!state) co_return false;
    const auto found = co_await has_segment(upstream, last_byte_of(*state));
    co_return found == false;
}

asio::awaitable<Result<bool>> catch_up_from_archive(Site& site, ServerConnection& local, ServerConnection& primary) {
    const auto before = co_await read_replay_state(site, local);
    if (!before) co_return fail(before.error());

    const bool switched = co_await archive_current_segment(primary, last_byte_of(*before));
    const bool is_urgent = co_await commits_wait_for(site.node, primary);
    if (!switched && !is_urgent) co_return false;

    // A replay that is paused, or blocked by a query, says nothing about the archive.
    bool asked_archive = false;
    auto replayed = before->replayed;
    for (ReplayProgress progress{site, local, site.follow_check_after}; !progress.stalled();) {
        co_await pause_for(200ms);
        co_await progress.update();
        const auto state = co_await read_replay_state(site, local);
        if (!state) co_return fail(state.error());
        const auto caught_up = co_await has_segment(primary, last_byte_of(*state));
        if (caught_up != false) co_return caught_up.has_value();

        asked_archive = asked_archive || state->waits_for_wal || state->restore_pid != 0;
        replayed = state->replayed;
    }

    // The archive may come back, so only blocked commits justify a clone.
    const bool is_still_urgent = co_await commits_wait_for(site.node, primary);
    if (!is_still_urgent || !asked_archive || replayed != before->replayed) co_return false;
    co_return fail(ErrorCode::parted,
                   fmt::format("{} has already removed the WAL at {}, and restore_command delivers no more",
                               primary.called(), to_string(replayed)),
                   "pgcm demote --method basebackup clones it");
}

}  // namespace pgcm::server
