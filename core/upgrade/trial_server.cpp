#include "upgrade/trial_server.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "os/clock.hpp"
#include "output/units.hpp"
#include "server/data_directory/data_directory.hpp"
#include "server/programs.hpp"
#include "upgrade/programs.hpp"

namespace pgcm::upgrade {
namespace {

// An error in pg_hba.conf is logged before the FATAL message, which only names the file.
std::string start_failure(const Outcome& outcome) {
    const auto is_routine = [](const std::string& line) {
        return line.empty() || line.starts_with("LOG:  starting ") || line.starts_with("LOG:  listening ") ||
               line.starts_with("LOG:  database system ");
    };
    auto lines = postgres::split(outcome.errors, '\n');
    std::erase_if(lines, is_routine);
    return output::printable(without_secrets(fmt::format("{}", fmt::join(lines, "; "))));
}

}  // namespace

Invocation trial_invocation(const Copy& copy, const node::HostServer& server) {
    auto invocation = server::installed_program(
        copy.paths.bin_dir, "postgres",
        {"-D", copy.paths.data_dir, "--data_directory=" + copy.paths.data_dir,
         "--listen_addresses=", "--unix_socket_directories=" + server.socket_dir, "--port=" + server.port,
         "--external_pid_file=", "--archive_mode=off", "--fsync=off", "--logging_collector=off",
         "--log_destination=stderr", "--log_line_prefix=", "--log_min_messages=warning", "--lc_messages=C"});
    if (!copy.paths.config_file.empty()) invocation.argv.push_back("--config_file=" + copy.paths.config_file);
    if (has_login_triggers(copy.version)) invocation.argv.emplace_back("--event_triggers=off");
    std::ranges::copy(small_server_options(), std::back_inserter(invocation.argv));
    invocation.timeout = no_deadline;
    return invocation;
}

TrialServer::TrialServer(Copy copy, const std::string& socket_dir, const std::string& superuser)
    : copy_(std::move(copy)) {
    server_.version = std::to_string(copy_.version);
    server_.data_dir = copy_.paths.data_dir;
    server_.bin_dir = copy_.paths.bin_dir;
    server_.socket_dir = socket_dir;
    server_.superuser.set("user", superuser);
}

Result<void> TrialServer::start(const std::vector<std::string>& options) {
    constexpr milliseconds start_timeout = 60s;
    stop();

    auto invocation = trial_invocation(copy_, server_);
    std::ranges::copy(options, std::back_inserter(invocation.argv));
    ended_ = std::async(std::launch::async, [invocation] { return wait_for(invocation); });

    const SystemClock clock;
    for (const auto deadline = clock.now() + start_timeout; ended_.wait_for(10ms) != std::future_status::ready;) {
        const auto postmaster = server::read_postmaster_file(copy_.paths.data_dir);
        if (postmaster && *postmaster && (*postmaster)->status == "ready") return {};
        if (clock.now() >= deadline) return fail("it accepts no connections after " + output::duration(start_timeout));
    }
    const auto outcome = ended_.get();
    return fail(outcome ? start_failure(*outcome) : outcome.error().what);
}

void TrialServer::stop() {
    if (!ended_.valid()) return;
    const auto signal = [this](const char* mode) {
        (void)wait_for(server::installed_program(copy_.paths.bin_dir, "pg_ctl",
                                                 {"stop", "--no-wait", "-m", mode, "-D", copy_.paths.data_dir}));
    };
    signal("fast");
    if (ended_.wait_for(10s) != std::future_status::ready) signal("immediate");
    (void)ended_.get();
}

}  // namespace pgcm::upgrade
