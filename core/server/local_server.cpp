#include "server/local_server.hpp"

#include <fmt/format.h>

#include <boost/asio/redirect_error.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/asio/this_coro.hpp>
#include <boost/asio/use_awaitable.hpp>

#include "os/process.hpp"
#include "os/process_activity.hpp"

namespace pgcm::server {
namespace {

constexpr auto command_grace = 2s;
constexpr milliseconds queued_start_patience = 10s;
constexpr int recovery_silence_factor = 10;

// Without CPU time, which a walsender burns while it waits for its client, and without the postmaster, which inherits
// the counters of every rejected connection.
std::map<int, ProcessActivity> io_by_process(const ServedDirectory& directory) {
    const auto processes = server_processes(directory);
    const auto postmaster = postmaster_among(processes);
    std::map<int, ProcessActivity> io;
    for (const int pid : processes)
        if (pid != postmaster) io[pid].bytes = activity_of(pid).bytes;
    return io;
}

}  // namespace

asio::awaitable<void> pause_for(milliseconds duration) {
    asio::steady_timer timer{co_await asio::this_coro::executor, duration};
    boost::system::error_code ignored;
    co_await timer.async_wait(asio::redirect_error(asio::use_awaitable, ignored));
}

LocalServer::LocalServer(DataDirectory& data, Placeholders placeholders)
    : data_(data), placeholders_(std::move(placeholders)), shutdown_(data.directory(), data.clock()) {}

asio::awaitable<Result<int>> LocalServer::start(bool as_is, milliseconds timeout) {
    reap_ended();
    const bool by_command = !settings().commands.start.empty();
    bool visible = true, prepares = true, is_standby = !as_is;
    if (by_command) {  // it may start a server whose directory is out of our sight, in a container say
        const auto seen = co_await data_.inspect(timeout);
        if (!seen) co_return fail(seen.error());
        if (seen->disk_stalled) co_return fail(ErrorCode::timeout, seen->message);
        visible = seen->directory_role != DataDirectoryRole::empty;
        prepares = visible || seen->rewinding;
        is_standby = is_standby || seen->directory_role == DataDirectoryRole::standby;
    }
    if (prepares) {
        if (auto ready = co_await data_.prepare_start(); !ready) co_return fail(ready.error());
    }
    if (visible && !as_is) {
        if (auto ready = co_await provide_snapshot(timeout); !ready) co_return fail(ready.error());
        auto laid = co_await data_.prepare_waiting_standby();
        if (!laid) co_return fail(laid.error());
    }
    if (visible) {
        if (auto ready = co_await data_.prepare_recovery(); !ready) co_return fail(ready.error());
    }
    // A primary that does not come up is replaced, which no wait may delay.
    if (by_command && visible && is_standby) co_return co_await start_standby_by_command(timeout);
    co_return co_await launch_server(timeout);
}

// If all servers have crashed, none could send the WAL that this one would wait for. A shutdown checkpoint replaces it.
// Only the last writer of the WAL may add one, and a failure is left to the start.
asio::awaitable<Result<void>> LocalServer::provide_snapshot(milliseconds timeout) {
    const auto is_needed = co_await data_.crashed_without_snapshot();
    if (!is_needed && is_needed.error().code == ErrorCode::interrupted) co_return fail(is_needed.error());
    if (!is_needed.value_or(false)) co_return Result<void>{};
    const auto version = co_await data_.major_version();
    if (!version) co_return fail(version.error());

    const auto is_running = std::make_shared<bool>(true);  // expires with a cancellation, too
    recovery_for_start_ = is_running;
    auto recovered = co_await recover_alone(*version, timeout);
    if (!recovered && recovered.error().code == ErrorCode::interrupted) co_return recovered;
    co_return Result<void>{};
}

asio::awaitable<Result<void>> LocalServer::recover_alone(int major_version, milliseconds timeout) {
    Invocation invocation;
    auto& argv = invocation.argv;
    // pg_rewind syncs nothing if it fails or finds nothing to do. Without fsync, a power loss could then keep the new
    // checkpoint but not the pages before it, and no later recovery would replay their commits.
    argv = {tool(settings().bin_dir, "postgres"), "--single", "-D", settings().data_dir, "-c", "fsync=on"};
    if (!settings().config_file.empty()) argv.insert(argv.end(), {"-c", "config_file=" + settings().config_file});
    // Otherwise the checkpoint at the end removes WAL that pg_rewind or a standby needs.
    argv.insert(argv.end(), {"-c", major_version >= 13 ? "wal_keep_size=2000000" : "wal_keep_segments=125000"});
    argv.emplace_back("template1");
    invocation.run_as = settings().run_as;
    invocation.plain_rights = true;
    invocation.c_locale = true;
    invocation.timeout = no_deadline;
    invocation.silence = recovery_silence_factor * timeout;
    const auto outcome = co_await run(invocation);
    if (!outcome) co_return fail(outcome.error());
    if (!outcome->ok()) co_return fail(to_error(*outcome, invocation));
    co_return Result<void>{};
}

asio::awaitable<Result<int>> LocalServer::start_below(Upstream successor, milliseconds timeout) {
    reap_ended();
    if (auto ready = co_await data_.prepare_return(std::move(successor)); !ready) co_return fail(ready.error());
    co_return co_await launch_server(timeout);
}

asio::awaitable<Result<int>> LocalServer::launch_server(milliseconds timeout) {
    return settings().commands.start.empty() ? start_built_in(timeout) : start_by_command(timeout);
}

// The postmaster is started without pg_ctl between: its end is seen at once, and as what it was.
asio::awaitable<Result<int>> LocalServer::start_built_in(milliseconds timeout) {
    Invocation invocation;
    invocation.argv = {tool(settings().bin_dir, "postgres"), "-D", settings().data_dir};
    if (!settings().config_file.empty()) {
        invocation.argv.push_back("-c");
        invocation.argv.push_back("config_file=" + settings().config_file);
    }
    for (const auto* name : {"PGDATA", "PGPORT", "PGHOST", "PGOPTIONS", "PGPASSWORD", "PGUSER", "PGDATABASE"})
        invocation.environment.emplace_back(name, "");
    invocation.run_as = settings().run_as;
    invocation.plain_rights = true;
    invocation.detached_children = true;
    invocation.log_file = data_.own_log();
    invocation.users_log = data_.server_log();
    const auto deadline = data_.clock().now() + timeout;
    auto postmaster = launch(invocation);
    if (!postmaster) co_return fail(postmaster.error());
    while (data_.clock().now() < deadline) {
        if (auto error = postmaster->ended()) {
            if (!error->hint.empty()) co_return fail(std::move(*error));  // it never became a server
            co_return fail(co_await early_end(std::move(*error)));
        }
        // The status is written once its sockets are open. A standby that was shut down lets clients in a moment later:
        // whoever looks at it after this start can then go on. A recovery may take hours, and is not waited for.
        const auto file = co_await data_.postmaster(postmaster->pid());
        if (file && *file && (*file)->pid == postmaster->pid() && !(*file)->status.empty()) co_return postmaster->pid();
        if (!file) co_await pause_for(look_interval);
    }
    co_return fail(ErrorCode::timeout, fmt::format("postgres (pid {}) did not begin to listen within {} ms",
                                                   postmaster->pid(), timeout.count()));
}

asio::awaitable<Result<int>> LocalServer::start_by_command(milliseconds timeout) {
    auto invocation = from(settings().commands.start, placeholders_);
    invocation.timeout = timeout;
    invocation.detached_children = true;
    invocation.log_file = data_.own_log();  // the server inherits it; a pipe would end with us
    invocation.users_log = data_.server_log();
    const auto outcome = co_await run(invocation);
    if (!outcome) co_return fail(outcome.error());
    const auto running = server_processes(data_.directory());
    const auto postmaster = postmaster_among(running);
    if (outcome->ok()) co_return postmaster.value_or(0);

    // pg_ctl and service managers give up on a long recovery, which continues without them.
    const auto file = co_await data_.postmaster(0);
    if (postmaster && file && *file && (*file)->status == "starting") co_return *postmaster;
    co_return fail(co_await early_end(to_error(*outcome, invocation)));
}

// The command may only queue the start, or hide its failure. A standby that seems to start and exit would be rebuilt.
asio::awaitable<Result<int>> LocalServer::start_standby_by_command(milliseconds timeout) {
    const auto left_over = co_await data_.postmaster(0);
    const auto stale = left_over.value_or(std::nullopt).value_or(PostmasterFile{});
    const auto started = co_await start_by_command(timeout);
    if (!started) co_return started;

    const auto deadline = data_.clock().now() + std::min(timeout, queued_start_patience);
    while (data_.clock().now() < deadline) {
        const int pid = postmaster_among(server_processes(data_.directory())).value_or(0);
        const auto read = co_await data_.postmaster(pid);
        if (!read) co_return fail(read.error());
        const auto file = read->value_or(PostmasterFile{});
        const bool is_new = file.pid != stale.pid || file.started != stale.started;
        if (!file.status.empty() && (is_new || file.pid == pid)) co_return pid;
        co_await pause_for(5 * look_interval);
    }
    Error absent{ErrorCode::failed, "commands.start succeeded, but no server listens", ""};
    co_return fail(co_await early_end(std::move(absent)));
}

asio::awaitable<Error> LocalServer::early_end(Error error) {
    auto line = co_await data_.server_error();
    if (line.empty()) {
        const auto log = co_await data_.log_tail();
        Outcome logged;
        logged.errors = log.value_or("");
        line = logged.last_words();
    }
    if (!line.empty()) error.what += ": " + line;
    if (error.hint.empty())
        error.hint = "see the server log: " + (data_.server_log().empty() ? data_.own_log() : data_.server_log());
    co_return error;
}

asio::awaitable<Result<void>> LocalServer::stop(StopMode mode, milliseconds timeout) {
    const auto third = timeout / 3;
    // Until the directory's inode is known, a server in another mount namespace would count as stopped.
    if (data_.directory().inode == 0) (void)co_await data_.inspect(third);
    const bool out_of_sight = shutdown_.gone();
    if (!settings().commands.stop.empty() && (mode != StopMode::immediate || out_of_sight)) {
        const auto now = data_.clock().now();
        const auto done = co_await stop_by_command(now + third, now + 2 * third, command_grace);
        if (out_of_sight) co_return done;
        if (done && co_await wait_gone(third)) co_return Result<void>{};
    }
    if (mode == StopMode::clean) co_await shut_down_while_writing(third);
    const auto immediate_at = data_.clock().now() + (mode == StopMode::fast ? third : 0ms);
    co_return co_await shutdown_.bring_down(immediate_at, immediate_at + third, immediate_at + 2 * third);
}

// Returns when the server is down, or has done no real I/O for `interval`.
asio::awaitable<void> LocalServer::shut_down_while_writing(milliseconds interval) {
    for (bool writing = true; writing;) {
        auto before = io_by_process(data_.directory());
        const auto now = data_.clock().now();
        const auto stopped = co_await shutdown_.bring_down(now + no_deadline, now + no_deadline, now + interval);
        if (stopped) co_return;

        writing = false;
        for (const auto& [pid, after] : io_by_process(data_.directory()))
            if (before.contains(pid) && shows_progress(before[pid], after, interval)) writing = true;
    }
}

asio::awaitable<Result<void>> LocalServer::fence(BootTime immediate_at, BootTime kill_at, BootTime give_up_at) {
    const bool container = !settings().commands.stop.empty() && shutdown_.gone();
    if (container) co_return co_await stop_by_command(give_up_at, give_up_at, 0ms);
    co_return co_await shutdown_.bring_down(immediate_at, kill_at, give_up_at);
}

// A command that fails because nothing was left to stop is no failure.
asio::awaitable<Result<void>> LocalServer::stop_by_command(BootTime deadline, BootTime known_by, milliseconds grace) {
    auto invocation = from(settings().commands.stop, placeholders_);
    invocation.timeout = std::max(to_ms(deadline - data_.clock().now()), 1ms);
    invocation.grace = grace;
    invocation.detached_children = true;
    const auto outcome = co_await run(invocation);
    if (outcome && outcome->ok()) co_return Result<void>{};
    Error failed = outcome ? to_error(*outcome, invocation) : outcome.error();
    const auto left = to_ms(known_by - data_.clock().now());
    if (failed.code == ErrorCode::interrupted || left <= 0ms) co_return fail(failed);
    if (!settings().commands.status.empty()) {
        const auto now = co_await status(left);
        if (now && *now == Process::stopped) co_return Result<void>{};
        co_return fail(failed);
    }
    const auto host = co_await data_.inspect(left);
    const bool seen_stopped =
        host && host->process == Process::stopped && host->directory_role != DataDirectoryRole::empty;
    if (seen_stopped) co_return Result<void>{};
    if (host && host->directory_role == DataDirectoryRole::empty)
        failed.hint =
            "without a data directory, only commands.status can show that no server runs: set it on all nodes";
    co_return fail(failed);
}

asio::awaitable<bool> LocalServer::wait_gone(milliseconds timeout) {
    return shutdown_.wait_gone(timeout);
}

asio::awaitable<Result<Process>> LocalServer::status(milliseconds timeout) {
    const auto& command = settings().commands.status;
    if (command.empty()) {
        const auto host = co_await data_.inspect(timeout);
        if (!host) co_return fail(host.error());
        co_return host->process;
    }
    auto invocation = from(command, placeholders_);
    invocation.timeout = timeout;
    const auto outcome = co_await run(invocation);
    if (!outcome) co_return fail(outcome.error());
    if (outcome->timed_out) co_return Process::unknown;
    const bool yes = command.expect.empty()
                         ? outcome->ok()
                         : outcome->output.contains(command.expect) || outcome->errors.contains(command.expect);
    co_return yes ? Process::running : Process::stopped;
}

}  // namespace pgcm::server
