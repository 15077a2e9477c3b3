#include "server/scratch_server.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <thread>

#include "model/assert.hpp"
#include "os/clock.hpp"
#include "os/files.hpp"
#include "output/units.hpp"
#include "postgres/conninfo.hpp"

namespace pgcm::server {
namespace {

// An error in pg_hba.conf is logged before the FATAL message, which only names the file.
std::string start_failure(const std::string& log) {
    const auto is_routine = [](const std::string& line) {
        return line.empty() || line.starts_with("LOG:  starting ") || line.starts_with("LOG:  listening ") ||
               line.starts_with("LOG:  database system ") || line.contains("background worker") ||
               line.contains("max_worker_processes");
    };
    auto lines = postgres::split(log, '\n');
    std::erase_if(lines, is_routine);
    return output::printable(without_secrets(fmt::format("{}", fmt::join(lines, "; "))));
}

}  // namespace

// archive_mode stays: without a command it only keeps the WAL, which a restored copy must archive once it is used.
ServerOptions isolating_options(int version) {
    ServerOptions options{"--listen_addresses=",        "--archive_command=",
                          "--archive_cleanup_command=", "--recovery_end_command=",
                          "--primary_conninfo=",        "--max_worker_processes=0",
                          "--autovacuum=off",           "--session_replication_role=replica",
                          "--external_pid_file=",       "--logging_collector=off",
                          "--log_destination=stderr"};
    options.emplace_back(version >= 15 ? "--archive_library=" : "--stats_temp_directory=pg_stat_tmp");
    if (has_login_triggers(version)) options.emplace_back("--event_triggers=off");
    return options;
}

Result<void> prepare_work_dir(const std::string& work_dir) {
    if (auto removed = remove_tree(work_dir); !removed) return removed;
    if (auto made = make_directory(work_dir); !made) return made;
    return write_unsynced(work_dir + "/pg_hba.conf", "local all all trust\n");
}

ServerOptions trusting_options(const std::string& work_dir) {
    return {"--hba_file=" + work_dir + "/pg_hba.conf", "--ssl=off",
            "--synchronous_standby_names=", "--default_transaction_read_only=off"};
}

Invocation ScratchServer::invocation(const ServerOptions& options) const {
    auto postgres = installed_program(files_.bin_dir, "postgres", {"-D", files_.data_dir, "--restore_command="});
    const ServerOptions own{"--data_directory=" + files_.data_dir,
                            "--unix_socket_directories=" + work_dir_,
                            "--port=5432",
                            "--log_line_prefix=",
                            "--log_min_messages=warning",
                            "--log_error_verbosity=default",
                            "--lc_messages=C"};
    for (const auto& part : {small_server_options, options, own, isolating_options(version_)})
        std::ranges::copy(part, std::back_inserter(postgres.argv));
    if (!files_.config_file.empty()) postgres.argv.push_back("--config_file=" + files_.config_file);
    postgres.log_file = work_dir_ + "/server.log";
    postgres.timeout = no_deadline;
    postgres.plain_rights = true;
    return postgres;
}

Result<void> ScratchServer::start(const ServerOptions& options, Lifetime lifetime) {
    PGCM_ASSERT(!ended_.valid());
    auto postgres = invocation(options);
    if (auto removed = remove_file(postgres.log_file); !removed) return removed;
    std::optional<Launched> detached;
    if (lifetime == Lifetime::until_stopped) {
        postgres.detached_children = true;
        auto launched = launch(postgres);
        if (!launched) return fail(launched.error());
        detached.emplace(std::move(*launched));
    } else {
        ended_ = std::async(std::launch::async, [postgres] { return wait_for(postgres); });
    }

    constexpr milliseconds start_timeout = 60s;
    const SystemClock clock;
    const auto runs = [&] { return detached ? !detached->ended() : ended_.wait_for(0s) != std::future_status::ready; };
    for (const auto deadline = clock.now() + start_timeout; runs(); std::this_thread::sleep_for(10ms)) {
        if (accepts_connections()) return {};
        if (clock.now() >= deadline) return fail("it accepts no connections after " + output::duration(start_timeout));
    }
    if (const auto outcome = detached ? Outcome{} : ended_.get(); !outcome) return fail(outcome.error());
    return fail(start_failure(log_tail(postgres.log_file)), "see " + postgres.log_file);
}

bool ScratchServer::accepts_connections() const {
    const auto postmaster = read_postmaster_file(files_.data_dir);
    return postmaster && *postmaster && (*postmaster)->status == "ready";
}

Result<void> ScratchServer::request_shutdown(const std::string& mode) const {
    return run_program(
        installed_program(files_.bin_dir, "pg_ctl", {"stop", "--no-wait", "-m", mode, "-D", files_.data_dir}));
}

void ScratchServer::stop() {
    if (!ended_.valid()) return;
    (void)request_shutdown("fast");
    if (ended_.wait_for(10s) != std::future_status::ready) (void)request_shutdown("immediate");
    (void)ended_.get();
}

}  // namespace pgcm::server
