#include "server/slow_archive.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "server/alter_system.hpp"
#include "server/replay_progress.hpp"
#include "server/restore_wrapper.hpp"

namespace pgcm::server {
namespace {

struct RestoreSetting {
    std::string command;        // the site's own
    bool in_auto_conf = false;  // where the site has set it
    bool can_restrict = false;
    std::optional<Restriction> restriction;
    bool restarted = false;  // the server was started after the restriction began
    std::string server_start;
};

asio::awaitable<Result<RestoreSetting>> read_restore_setting(ServerConnection& local) {
    // The first condition avoids reading pg_settings during a failover without an archive.
    const auto table = co_await local.get(
        "read restore_command of",
        "SELECT setting, sourcefile LIKE '%/postgresql.auto.conf', context = 'sighup' AND sourcefile LIKE '/%',"
        " extract(epoch FROM pg_postmaster_start_time()) FROM pg_settings"
        " WHERE current_setting('restore_command') <> '' AND name = 'restore_command'");
    if (!table) co_return fail(table.error());
    RestoreSetting setting;
    if (table->rows.empty()) co_return setting;

    const auto& row = table->rows.front();
    setting.command = row.at(0).value_or("");
    setting.in_auto_conf = row.at(1) == "t";
    setting.can_restrict = row.at(2) == "t";
    setting.server_start = row.at(3).value_or("");
    if (auto wrapper = parse_wrapper(setting.command)) {
        setting.command = std::move(wrapper->command);
        setting.in_auto_conf = wrapper->in_auto_conf;
        setting.restriction = wrapper->restriction;
        setting.restarted = wrapper->server_start != setting.server_start;
    }
    co_return setting;
}

Done apply_restore_command(Site& site, ServerConnection& local, std::string value) {
    const Parameters parameters{{"restore_command", value}};
    auto done = co_await site.server.data().set_parameters(parameters);
    if (done) done = co_await reload(local.session(), site.command_timeout);
    if (done) done = co_await wait_until_set(local.session(), "restore_command", value, site.command_timeout);
    co_return done;
}

Done unwrap_restore(Site& site, ServerConnection& local, const RestoreSetting& setting) {
    if (setting.in_auto_conf) co_return co_await apply_restore_command(site, local, setting.command);
    auto done = co_await site.server.data().reset_parameter("restore_command");
    if (done) done = co_await reload(local.session(), site.command_timeout);
    co_return done;
}

Done restrict_restore(Site& site, ServerConnection& local, const RestoreSetting& setting, Restriction restriction) {
    // Before version 16, PostgreSQL cuts the command off at 1024 bytes, after it has replaced %f and %p.
    constexpr std::size_t longest_command = 920;
    const auto expiry = site.server.data().clock().wall() + 10 * site.command_timeout;
    RestoreWrapper wrapper{restriction, setting.command, setting.in_auto_conf, setting.server_start};
    if (wrapper_text(wrapper, expiry).size() > longest_command) wrapper.restriction = Restriction::suspended;

    auto value = wrapper_text(wrapper, expiry);
    auto done = co_await apply_restore_command(site, local, std::move(value));
    // The server may not have loaded the file, in which case resume_archive() would not see the restriction.
    if (!done) (void)co_await unwrap_restore(site, local, setting);
    co_return done;
}

// An archive has only complete segments. So it has no more than this server unless the primary got to a later one.
asio::awaitable<Result<bool>> may_need_archive(Site& site, ServerConnection& local) {
    if (!site.primary_reached) co_return true;
    std::string sql = fmt::format(
        "SELECT div('{}'::pg_lsn - '0/0', bytes_per_wal_segment) > div(greatest(pg_last_wal_receive_lsn(),"
        " pg_last_wal_replay_lsn()) - '0/0', bytes_per_wal_segment) FROM pg_control_init()",
        to_string(*site.primary_reached));
    const auto is_behind = co_await local.get("read the WAL position of", std::move(sql));
    if (!is_behind) co_return fail(is_behind.error());
    co_return is_behind->single() != "f";
}

// Longer than a limited call, plus the time that a restart would need to replay from the last restartpoint.
asio::awaitable<milliseconds> patience_before_restart(ServerConnection& local) {
    constexpr milliseconds shortest = restore_call_limit + 250ms;
    constexpr std::uint64_t replayed_bytes_per_ms = 100'000;
    const auto table = co_await local.ask("SELECT redo_lsn, pg_last_wal_replay_lsn() FROM pg_control_checkpoint()");
    if (!table || table->rows.empty()) co_return shortest;

    const auto redo = parse_lsn(table->rows[0].at(0).value_or("")).value_or(Lsn{});
    const auto replayed = std::max(redo, parse_lsn(table->rows[0].at(1).value_or("")).value_or(Lsn{}));
    co_return shortest + milliseconds{static_cast<std::int64_t>((replayed.value - redo.value) / replayed_bytes_per_ms)};
}

// Whether a call outlasts that patience. The startup process loads a new setting only between two attempts to read a
// segment, and one attempt makes several calls.
asio::awaitable<Result<bool>> restore_hangs(Site& site, ServerConnection& local, int calls_to_watch) {
    const auto patience = co_await patience_before_restart(local);
    StallTimer call{site.server.data().clock(), patience};
    for (int calls = 0, last_pid = 0;;) {
        const auto state = co_await read_replay_state(site, local);
        if (!state) co_return fail(state.error());
        if (std::exchange(last_pid, state->restore_pid) != state->restore_pid) ++calls;
        if (state->restore_pid == 0 || calls > calls_to_watch) co_return false;

        call.observe(std::to_string(state->restore_pid));
        if (call.expired()) co_return true;
        co_await pause_for(look_interval);
    }
}

asio::awaitable<Result<ArchiveOutcome>> leave_archive(Site& site, ServerConnection& local, RestoreSetting setting,
                                                      Restriction restriction, Restart restart) {
    // After a restart the archive is known to hang. A limit is not renewed, or it would forget a timeout.
    const bool is_restricted = setting.restarted || setting.restriction == restriction;
    if (!is_restricted)
        if (const auto done = co_await restrict_restore(site, local, setting, restriction); !done)
            co_return fail(done.error());
    if (restart == Restart::forbidden || !site.server.settings().managed) co_return ArchiveOutcome::restricted;

    // A limited command keeps being called, and one answer shows that the archive is there.
    const int calls_to_watch = restriction == Restriction::limited ? 1 : 3;
    const auto hangs = co_await restore_hangs(site, local, calls_to_watch);
    if (!hangs) co_return fail(hangs.error());
    if (!*hangs) co_return ArchiveOutcome::restricted;

    auto done = co_await restrict_restore(site, local, setting, Restriction::skipped);
    if (done) done = co_await restart_standby(site, local);
    if (!done) co_return fail(done.error());
    co_return ArchiveOutcome::restarted;
}

// The state during a slow call of restore_command. Empty as soon as no call runs or a whole call was fast. After the
// command was resumed it keeps watching, because the startup process has yet to load the setting.
asio::awaitable<std::optional<ReplayState>> find_slow_restore(Site& site, ServerConnection& local, bool just_resumed) {
    const auto& clock = site.server.data().clock();
    const auto slow = site.command_timeout / 6;
    const auto watch_until = clock.now() + (just_resumed ? std::max<milliseconds>(slow, 1s) : 0ms);
    StallTimer call{clock, slow};
    for (int calls = 0, last_pid = 0;;) {
        const auto state = co_await read_replay_state(site, local);
        if (!state) co_return std::nullopt;
        call.observe(std::to_string(state->restore_pid));
        if (state->restore_pid != 0 && call.expired()) co_return *state;

        const bool changed = std::exchange(last_pid, state->restore_pid) != state->restore_pid;
        if (changed && last_pid != 0) ++calls;
        const bool is_fast = changed ? calls > 2 : last_pid == 0;
        if (is_fast && clock.now() >= watch_until) co_return std::nullopt;
        co_await pause_for(look_interval);
    }
}

// The state in which the replay has run out of WAL or stalled.
asio::awaitable<Result<ReplayState>> wait_for_end_of_replay(Site& site, ServerConnection& local) {
    ReplayProgress progress{site, local, site.command_timeout};
    for (;;) {
        auto state = co_await read_replay_state(site, local);
        if (!state || state->waits_for_wal || progress.stalled()) co_return state;
        co_await progress.update();
        co_await pause_for(look_interval);
    }
}

}  // namespace

std::string_view describe(ArchiveOutcome outcome) {
    switch (outcome) {
        case ArchiveOutcome::unused: break;
        case ArchiveOutcome::needed: return "the archive may have WAL that the local server lacks";
        case ArchiveOutcome::restricted: return "restore_command is restricted until the change of primary is over";
        case ArchiveOutcome::restarted: return "restarted the local server, because restore_command did not return";
    }
    return "";
}

asio::awaitable<Result<ArchiveOutcome>> skip_archive(Site& site, ServerConnection& local) {
    const auto setting = co_await read_restore_setting(local);
    if (!setting) co_return fail(setting.error());
    if (!setting->can_restrict) co_return ArchiveOutcome::unused;
    co_return co_await leave_archive(site, local, *setting, Restriction::skipped, Restart::allowed);
}

asio::awaitable<Result<ArchiveOutcome>> limit_archive(Site& site, ServerConnection& local, Restart restart) {
    const auto setting = co_await read_restore_setting(local);
    if (!setting) co_return fail(setting.error());
    if (!setting->can_restrict) co_return ArchiveOutcome::unused;

    const auto needed = co_await may_need_archive(site, local);
    if (!needed) co_return fail(needed.error());
    if (*needed) co_return ArchiveOutcome::needed;
    co_return co_await leave_archive(site, local, *setting, Restriction::limited, restart);
}

Detail bypass_slow_archive(Site& site, ServerConnection& local) {
    const auto setting = co_await read_restore_setting(local);
    if (!setting) co_return fail(setting.error());
    if (!setting->can_restrict) co_return "";
    if (setting->restarted && setting->restriction == Restriction::suspended)
        co_return "restore_command is suspended since before the server was restarted";

    bool delivers = false;
    for (bool suspended = setting->restriction.has_value();; suspended = true) {
        if (suspended)
            if (const auto resumed = co_await unwrap_restore(site, local, *setting); !resumed)
                co_return fail(resumed.error());
        const auto before = co_await find_slow_restore(site, local, suspended);
        if (!before) co_return "";
        if (delivers) co_return "restore_command is slow, but delivers WAL";

        // The startup process loads a setting only after it has tried to read the next segment, so the site's command
        // still gets that attempt (WaitForWALToBecomeAvailable in xlogrecovery.c).
        if (const auto done = co_await restrict_restore(site, local, *setting, Restriction::suspended); !done)
            co_return "restore_command is slow, and could not be suspended: " + done.error().what;
        const auto after = co_await wait_for_end_of_replay(site, local);
        if (!after) co_return fail(after.error());
        if (!after->waits_for_wal && after->restore_pid != 0)
            co_return fail(ErrorCode::timeout,
                           fmt::format("restore_command has made no progress for {} ms", site.command_timeout.count()));
        if (after->waits_for_wal && after->replayed == before->replayed)
            co_return "restore_command is suspended, because it is slow and delivers no WAL";

        // Otherwise only pg_wal was replayed, and the archive has not been asked for what follows it.
        delivers = after->replayed > std::max(before->replayed, before->received);
    }
}

asio::awaitable<Result<bool>> suspend_running_restore(Site& site, ServerConnection& local) {
    const auto state = co_await read_replay_state(site, local);
    if (!state) co_return fail(state.error());
    const auto setting = co_await read_restore_setting(local);
    if (!setting) co_return fail(setting.error());
    if (state->restore_pid == 0 || !setting->can_restrict) co_return false;

    const auto done = co_await restrict_restore(site, local, *setting, Restriction::suspended);
    if (!done) co_return fail(done.error());
    co_return true;
}

asio::awaitable<Result<void>> suspend_restore(Site& site, ServerConnection& local) {
    const auto setting = co_await read_restore_setting(local);
    if (!setting) co_return fail(setting.error());
    if (!setting->can_restrict) co_return Result<void>{};
    co_return co_await restrict_restore(site, local, *setting, Restriction::suspended);
}

asio::awaitable<Result<bool>> resume_archive(Site& site, ServerConnection& local) {
    const auto setting = co_await read_restore_setting(local);
    if (!setting) co_return fail(setting.error());
    if (!setting->restriction) co_return false;

    const auto done = co_await unwrap_restore(site, local, *setting);
    if (!done) co_return fail(done.error());
    co_return true;
}

}  // namespace pgcm::server
