#include "server/slow_archive.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <sstream>

#include "server/alter_system.hpp"
#include "server/replay_progress.hpp"

namespace pgcm::server {
namespace {

// A suspended command reads ": suspended_by_pgcm IN_AUTO_CONF SERVER_START ; [ expired ] || exit 1; ORIGINAL".
constexpr std::string_view suspension_begin = ": suspended_by_pgcm ", suspension_end = " || exit 1; ";

struct RestoreSetting {
    std::string command;        // the site's own
    bool in_auto_conf = false;  // where the site has set it
    bool can_suspend = false;
    bool suspended = false;
    bool restarted = false;  // the server was started after the suspension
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
    setting.can_suspend = row.at(2) == "t";
    setting.server_start = row.at(3).value_or("");
    setting.suspended = is_suspended_restore_command(setting.command);
    if (setting.suspended) {
        std::istringstream prefix{setting.command.substr(suspension_begin.size())};
        std::string server_start;
        prefix >> setting.in_auto_conf >> server_start;
        setting.restarted = server_start != setting.server_start;
        setting.command.erase(0, setting.command.find(suspension_end) + suspension_end.size());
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

Done unsuspend_restore(Site& site, ServerConnection& local, const RestoreSetting& setting) {
    if (setting.in_auto_conf) co_return co_await apply_restore_command(site, local, setting.command);
    auto done = co_await site.server.data().reset_parameter("restore_command");
    if (done) done = co_await reload(local.session(), site.command_timeout);
    co_return done;
}

Done suspend_restore(Site& site, ServerConnection& local, const RestoreSetting& setting) {
    const auto expiry = site.server.data().clock().wall() + 10 * site.command_timeout;
    auto value = fmt::format("{}{:d} {} ; [ $(date +%%s) -ge {} ]{}{}", suspension_begin, setting.in_auto_conf,
                             setting.server_start, expiry.time_since_epoch() / 1s, suspension_end, setting.command);
    auto done = co_await apply_restore_command(site, local, std::move(value));
    // The server may not have loaded the file, in which case resume_archive() would not see the suspension.
    if (!done) (void)co_await unsuspend_restore(site, local, setting);
    co_return done;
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

bool is_suspended_restore_command(std::string_view value) {
    return value.starts_with(suspension_begin) && value.find(suspension_end) != std::string_view::npos;
}

Detail bypass_slow_archive(Site& site, ServerConnection& local) {
    const auto setting = co_await read_restore_setting(local);
    if (!setting) co_return fail(setting.error());
    if (!setting->can_suspend) co_return "";
    if (setting->restarted) co_return "restore_command is suspended since before the server was restarted";

    bool delivers = false;
    for (bool suspended = setting->suspended;; suspended = true) {
        if (suspended)
            if (const auto resumed = co_await unsuspend_restore(site, local, *setting); !resumed)
                co_return fail(resumed.error());
        const auto before = co_await find_slow_restore(site, local, suspended);
        if (!before) co_return "";
        if (delivers) co_return "restore_command is slow, but delivers WAL";

        // The startup process loads a setting only after it has tried to read the next segment, so the site's command
        // still gets that attempt (WaitForWALToBecomeAvailable in xlogrecovery.c).
        if (const auto done = co_await suspend_restore(site, local, *setting); !done)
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
    if (state->restore_pid == 0 || !setting->can_suspend) co_return false;

    const auto done = co_await suspend_restore(site, local, *setting);
    if (!done) co_return fail(done.error());
    co_return true;
}

Done resume_archive(Site& site, ServerConnection& local) {
    const auto setting = co_await read_restore_setting(local);
    if (!setting) co_return fail(setting.error());
    if (!setting->suspended) co_return Result<void>{};
    co_return co_await unsuspend_restore(site, local, *setting);
}

}  // namespace pgcm::server
