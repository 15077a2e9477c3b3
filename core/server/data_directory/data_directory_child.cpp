#include "server/data_directory/data_directory_child.hpp"

#include <fmt/format.h>

#include <filesystem>

#include "model/json_reader.hpp"
#include "os/files.hpp"
#include "os/host.hpp"
#include "os/process.hpp"
#include "server/data_directory/child_functions.hpp"
#include "server/data_directory/clone_directory.hpp"
#include "server/data_directory/lost_commits.hpp"
#include "server/data_directory/own_files.hpp"
#include "server/data_directory/recovery_settings.hpp"
#include "server/data_directory/runtime_files.hpp"
#include "server/data_directory/saved_wal.hpp"
#include "server/data_directory/server_error.hpp"
#include "server/data_directory/used_places.hpp"
#include "server/data_directory/wal_archive.hpp"
#include "server/data_directory/wal_files.hpp"
#include "server/data_directory/wal_records.hpp"

namespace pgcm::server {

namespace {

constexpr int long_patience = 60;  // removing a large tree takes its time

// What the child said, or the error that it reported.
Result<Json> reply_of(const Outcome& outcome, const Invocation& invocation) {
    const auto json = read_ordered_json(outcome.output, IfMalformed::discard);
    if (json.is_object() && json.contains("ok")) return json["ok"];
    if (!json.is_object() || !json.contains("error")) return fail(to_error(outcome, invocation));
    auto error = from_child<Error>(json["error"]);
    return fail(error ? *std::move(error) : error.error());
}

template <class T>
asio::awaitable<Result<T>> answer_as(asio::awaitable<Result<Json>> asked) {
    const auto answer = co_await std::move(asked);
    if (!answer) co_return fail(answer.error());
    if constexpr (std::is_void_v<T>) {
        co_return Result<void>{};
    } else {
        auto value = from_child<T>(*answer);
        if (!value) co_return fail("could not parse the result of a data directory operation: " + value.error().what);
        co_return value;
    }
}

Result<void> remove_from_auto_conf(const std::string& directory, const std::string& name) {
    const auto path = directory + "/postgresql.auto.conf";
    const auto text = read_file(path);
    if (!text) return fail(text.error());
    return write_file(path, without_parameters(text->value_or(""), {name}));
}

bool is_written_later(const std::string& file, const std::string& other) {
    std::error_code unknown, other_unknown;
    const auto written = std::filesystem::last_write_time(file, unknown);
    const auto other_written = std::filesystem::last_write_time(other, other_unknown);
    return !unknown && !other_unknown && written > other_written;
}

}  // namespace

DataDirectory::DataDirectory(ServerSettings settings, std::string state_dir, const Clock& clock,
                             milliseconds command_timeout)
    : settings_(std::move(settings)),
      state_dir_(std::move(state_dir)),
      clock_(clock),
      command_timeout_(command_timeout),
      directory_(without_trailing_slash(settings_.data_dir), 0, 0) {}

ServerFiles DataDirectory::files() const {
    return {settings_.data_dir, settings_.bin_dir, settings_.config_file, state_dir_ + "/server"};
}

DataDirectory::How DataDirectory::long_change() const {
    return {.claims = true, .timeout = long_patience * command_timeout_, .while_progress = true};
}

asio::awaitable<Result<Json>> DataDirectory::ask(std::function<Json()> function, How how) {
    if (how.claims)
        if (const auto ready = co_await claim(); !ready) co_return fail(ready.error());
    const auto timeout = how.timeout.value_or(command_timeout_);
    Invocation invocation;
    invocation.argv = {"pgcm"};
    invocation.function = [function = std::move(function)] { return print(function(), output::Layout::line); };
    invocation.run_as = how.as_ourselves ? "" : settings_.run_as;
    invocation.timeout = how.while_progress ? no_deadline : timeout;
    if (how.while_progress) invocation.silence = timeout;
    invocation.grace = 0ms;
    const auto outcome = co_await run(invocation);
    if (!outcome) co_return fail(outcome.error());
    if (outcome->timed_out)
        co_return fail(ErrorCode::timeout,
                       fmt::format("the disk of {} does not answer within {} ms",
                                   how.as_ourselves ? state_dir_ : settings_.data_dir, timeout.count()),
                       "check the kernel log for I/O errors: dmesg");
    co_return reply_of(*outcome, invocation);
}

template <class R, class... Parameters, class... Arguments>
auto DataDirectory::call(How how, R (*function)(Parameters...), Arguments... arguments)
    -> asio::awaitable<Result<typename Returned<R>::Value>> {
    const auto act = [function, ... held = std::decay_t<Parameters>(std::move(arguments))] {
        return reply_from(function, held...);
    };
    return answer_as<typename Returned<R>::Value>(ask(act, how));
}

asio::awaitable<Result<void>> DataDirectory::claim() {
    if (claimed_) co_return Result<void>{};
    const auto user = account_of(settings_.run_as);
    if (!user) co_return fail(user.error());
    const auto done = co_await call({.as_ourselves = true}, claim_state_directory, files(), own_log(), *user);
    if (!done) co_return fail(done.error());
    claimed_ = true;
    co_return Result<void>{};
}

asio::awaitable<Result<LocalHost>> DataDirectory::inspect(milliseconds timeout) {
    const auto looked_at = clock_.now();
    auto seen = co_await call({.timeout = timeout}, inspect_all, files());
    if (!seen && seen.error().code != ErrorCode::timeout) co_return fail(seen.error());
    LocalHost host;
    if (seen) {
        directory_ = std::move(seen->directory);
        server_log_ = std::move(seen->server_log);
        host = std::move(seen->host);
    } else {
        host.disk_stalled = true;
        host.message = seen.error().what;
        const auto processes = server_processes(directory_);
        if (!processes.empty()) host.process = Process::running;
        host.postmaster_pid = postmaster_among(processes);
    }
    host.looked_at = looked_at;
    co_return host;
}

asio::awaitable<Result<DiskUse>> DataDirectory::try_disk(milliseconds timeout) {
    return call({.timeout = timeout}, server::try_disk, files());
}

asio::awaitable<Result<Survey>> DataDirectory::survey() {
    const auto looked_at = clock_.now();
    auto survey = co_await call({}, server::survey, files());
    if (survey) survey->host.looked_at = looked_at;
    co_return survey;
}

asio::awaitable<Result<void>> DataDirectory::prepare_start() {
    if (server_log_.empty()) claimed_ = false;  // a start is the time to put a large log aside
    auto served = co_await call(change(), prepare_served, files());
    if (!served) co_return fail(served.error());
    directory_ = *std::move(served);
    co_return Result<void>{};
}

asio::awaitable<Result<std::string>> DataDirectory::read_wal(std::vector<Timeline> timelines,
                                                             std::uint64_t segment_bytes, Lsn from,
                                                             std::uint64_t bytes) {
    auto digits = co_await call({}, wal_as_hex, settings_.data_dir, std::move(timelines), segment_bytes, from, bytes);
    if (!digits) co_return fail(digits.error());
    co_return from_hex(*digits);
}

asio::awaitable<Result<std::optional<PostmasterFile>>> DataDirectory::postmaster(int awaited) {
    return call({}, await_ready, settings_.data_dir, awaited);
}
asio::awaitable<Result<void>> DataDirectory::prepare_return(Upstream upstream) {
    return call(change(), server::prepare_return, files(), std::move(upstream));
}
asio::awaitable<Result<void>> DataDirectory::prepare_runtime_files() {
    return call(change(), server::prepare_runtime_files, files());
}
asio::awaitable<Result<void>> DataDirectory::prepare_recovery() {
    constexpr int archive_calls = 4;
    return call(change(archive_calls + 1), server::prepare_recovery, files(), command_timeout_,
                clock_.wall() + 10 * command_timeout_);
}
asio::awaitable<Result<Lsn>> DataDirectory::end_of_last_segment(std::string directory, Timeline timeline) {
    return call({}, server::end_of_last_segment, std::move(directory), timeline);
}
asio::awaitable<Result<void>> DataDirectory::write_segment(std::string directory, Timeline timeline, Lsn begin,
                                                           std::uint64_t segment_bytes, std::string wal) {
    return call(change(), server::write_segment, std::move(directory), timeline, begin, segment_bytes, std::move(wal));
}
asio::awaitable<Result<void>> DataDirectory::record_timeline(Timeline timeline, std::string history) {
    return call(change(), server::record_timeline, files(), timeline, std::move(history));
}
asio::awaitable<Result<std::vector<std::string>>> DataDirectory::unarchived_wal(std::optional<TimelineSwitch> fork) {
    return call({.while_progress = true}, server::unarchived_wal, files(), fork);
}
asio::awaitable<Result<void>> DataDirectory::archive_wal_file(std::string name) {
    return call(change(3), server::archive_wal_file, files(), std::move(name), command_timeout_);
}
asio::awaitable<Result<void>> DataDirectory::mark_archived(std::vector<std::string> names) {
    return call(long_change(), server::mark_archived, files(), std::move(names));
}
asio::awaitable<Result<void>> DataDirectory::clear_copied_archive_status() {
    return call(long_change(), server::clear_copied_archive_status, files());
}
asio::awaitable<Result<std::string>> DataDirectory::saved_wal_root() {
    return call({}, server::saved_wal_root, files());
}
asio::awaitable<Result<void>> DataDirectory::save_wal_files(std::vector<std::string> names, std::string path) {
    return call(long_change(), server::save_wal_files, files(), std::move(names), std::move(path));
}
asio::awaitable<Result<bool>> DataDirectory::save_diverged_wal(std::optional<TimelineSwitch> fork, std::string path) {
    return call(long_change(), server::save_diverged_wal, files(), fork, std::move(path));
}
asio::awaitable<Result<bool>> DataDirectory::may_have_commits_after(TimelineSwitch fork) {
    return call(long_change(), server::may_have_commits_after, files(), fork);
}
asio::awaitable<Result<TimelineSwitch>> DataDirectory::end_of_wal_on_disk() {
    return call({.while_progress = true}, server::end_of_wal_on_disk, files());
}
asio::awaitable<Result<StartingStandby>> DataDirectory::inspect_starting_standby() {
    return call({.while_progress = true}, server::inspect_starting_standby, files());
}
asio::awaitable<Result<bool>> DataDirectory::has_lost_wal_before(TimelineSwitch reached) {
    return call({.while_progress = true}, server::has_lost_wal_before, files(), reached);
}
asio::awaitable<Result<bool>> DataDirectory::crashed_without_snapshot() {
    return call({.while_progress = true}, server::crashed_without_snapshot, files());
}
asio::awaitable<Result<int>> DataDirectory::major_version() {
    return call({}, server::major_version, settings_.data_dir);
}
asio::awaitable<Result<void>> DataDirectory::register_saved_wal(std::string line) {
    return call({.as_ourselves = true, .claims = true}, server::register_saved_wal, state_dir_, std::move(line));
}
asio::awaitable<Result<bool>> DataDirectory::is_saved_wal_registered(std::string line) {
    return call({.as_ourselves = true}, server::is_saved_wal_registered, state_dir_, std::move(line));
}
asio::awaitable<Result<void>> DataDirectory::prepare_standby(std::string directory, std::optional<Upstream> upstream) {
    return call(change(), server::prepare_standby, std::move(directory), std::move(upstream));
}
asio::awaitable<Result<void>> DataDirectory::prepare_waiting_standby() {
    return call(change(), server::prepare_waiting_standby, files());
}
asio::awaitable<Result<std::map<std::string, int>>> DataDirectory::needed_settings() {
    return call({}, server::needed_settings, files());
}
asio::awaitable<Result<void>> DataDirectory::keep_upstream(std::string primary_conninfo) {
    return call(change(), server::keep_upstream, files(), std::move(primary_conninfo));
}
asio::awaitable<Result<std::string>> DataDirectory::kept_upstream() {
    return call({}, server::kept_upstream, files());
}
asio::awaitable<Result<void>> DataDirectory::clear_signals() {
    return call(change(), server::clear_signals, settings_.data_dir);
}
asio::awaitable<Result<void>> DataDirectory::set_parameters(Parameters parameters) {
    return call(change(), server::set_parameters, settings_.data_dir, std::move(parameters));
}
asio::awaitable<Result<void>> DataDirectory::reset_parameter(std::string name) {
    return call(change(), remove_from_auto_conf, settings_.data_dir, std::move(name));
}
asio::awaitable<Result<void>> DataDirectory::sync_data_directory(std::string directory) {
    return call(long_change(), server::sync_data_directory, std::move(directory));
}
asio::awaitable<Result<void>> DataDirectory::mark_rewinding(std::string why) {
    return call(change(), server::mark_rewinding, files(), std::move(why));
}
asio::awaitable<Result<void>> DataDirectory::clear_rewinding() {
    return call(change(), server::clear_rewinding, files());
}
asio::awaitable<Result<void>> DataDirectory::save_configuration() {
    return call(change(), server::save_configuration, files());
}
asio::awaitable<Result<void>> DataDirectory::keep_wal(TimelineSwitch fork, std::uint64_t segment_bytes, bool again) {
    return call(long_change(), server::keep_wal, files(), fork, segment_bytes, again);
}
asio::awaitable<Result<void>> DataDirectory::restore_wal() {
    return call(long_change(), server::restore_wal, files());
}
asio::awaitable<Result<void>> DataDirectory::restore_configuration() {
    return call(change(), server::restore_configuration, files(), settings_.data_dir);
}
asio::awaitable<Result<void>> DataDirectory::adopt_configuration(std::string directory) {
    return call(change(), server::adopt_configuration, files(), std::move(directory));
}
asio::awaitable<Result<void>> DataDirectory::discard_configuration() {
    return call(long_change(), server::discard_configuration, files());
}
asio::awaitable<Result<void>> DataDirectory::set_own_files_aside() {
    return call(long_change(), server::set_own_files_aside, files());
}
asio::awaitable<Result<void>> DataDirectory::restore_own_files() {
    return call(long_change(), server::restore_own_files, files());
}
asio::awaitable<Result<std::string>> DataDirectory::clone_path() {
    return call({}, server::clone_path, files());
}
asio::awaitable<Result<std::string>> DataDirectory::place_for_clone(std::string chosen, std::string stamp) {
    return call({}, server::place_for_clone, files(), std::move(chosen), std::move(stamp));
}
asio::awaitable<Result<std::string>> DataDirectory::wal_place_for_clone(std::string wal, std::string stamp,
                                                                        bool in_place) {
    return call({}, server::wal_place_for_clone, files(), std::move(wal), std::move(stamp), in_place);
}
asio::awaitable<Result<std::string>> DataDirectory::rewind_hazard() {
    return call({.while_progress = true}, server::rewind_hazard, files());
}
asio::awaitable<Result<std::string>> DataDirectory::replacement_hazard() {
    return call({.while_progress = true}, server::replacement_hazard, files());
}
asio::awaitable<Result<void>> DataDirectory::discard_clone() {
    return call(long_change(), server::discard_clone, files());
}
asio::awaitable<Result<bool>> DataDirectory::is_restored_in_part() {
    return call({}, server::is_restored_in_part, files());
}
asio::awaitable<Result<void>> DataDirectory::accept_clone() {
    return call(long_change(), server::accept_clone, files());
}
asio::awaitable<Result<void>> DataDirectory::make_place(std::string directory) {
    return call(change(), make_directory, std::move(directory), std::uint32_t{0700});
}
asio::awaitable<Result<void>> DataDirectory::move_wal(std::string directory, std::string to) {
    return call(long_change(), server::move_wal, std::move(directory), std::move(to));
}
asio::awaitable<Result<void>> DataDirectory::swap_in(bool keeps_old) {
    return call(long_change(), server::swap_in, files(), file_stamp(clock_.wall()), keeps_old);
}
asio::awaitable<Result<bool>> DataDirectory::finish_swap() {
    return call(change(), server::finish_swap, files());
}
asio::awaitable<Result<int>> DataDirectory::discard_old(bool keep_first) {
    return call(long_change(), server::discard_old, files(), keep_first);
}
asio::awaitable<Result<void>> DataDirectory::keep_old() {
    return call(change(), server::keep_old, files());
}
asio::awaitable<Result<void>> DataDirectory::empty_in_place() {
    return call(long_change(), server::empty_in_place, files());
}
asio::awaitable<Result<void>> DataDirectory::write_operation(OperationFile file) {
    return call({.as_ourselves = true, .claims = true}, server::write_operation, state_dir_, std::move(file));
}
asio::awaitable<Result<std::optional<OperationFile>>> DataDirectory::read_operation(
    std::optional<milliseconds> patience) {
    return call({.as_ourselves = true, .timeout = patience}, server::read_operation, state_dir_);
}
asio::awaitable<Result<void>> DataDirectory::remove_operation() {
    return call({.as_ourselves = true}, server::remove_operation, state_dir_);
}
asio::awaitable<Result<std::string>> DataDirectory::log_tail() {
    // A start command that runs as root does not get the user's log, and may hand ours down to the server.
    auto is_own = server_log_.empty();
    if (!is_own) {
        const auto is_newer = co_await call({.as_ourselves = true}, is_written_later, own_log(), server_log_);
        is_own = is_newer.value_or(false);
    }
    const auto path = is_own ? own_log() : server_log_;
    co_return co_await call({.as_ourselves = is_own}, server::log_tail, path);
}

asio::awaitable<std::string> DataDirectory::search_logs(std::string (*find)(const std::string& log)) {
    const auto log = co_await log_tail();
    if (auto found = find(log.value_or("")); !found.empty()) co_return found;
    if (!server_log_.empty()) {  // ours may have only the words of a service manager
        const auto users_log = co_await call({}, server::log_tail, server_log_);
        if (auto found = find(users_log.value_or("")); !found.empty()) co_return found;
    }
    const auto collected = co_await call({}, collected_log_tail, settings_.data_dir);
    co_return find(collected.value_or(""));
}

asio::awaitable<std::string> DataDirectory::server_error() {
    return search_logs(last_server_error);
}

asio::awaitable<std::string> DataDirectory::exit_error() {
    return search_logs(server::exit_error);
}

asio::awaitable<std::string> DataDirectory::startup_failure() {
    return search_logs(server::startup_failure);
}

}  // namespace pgcm::server
