#include "backup/side_copy.hpp"

#include <fmt/format.h>

#include <boost/algorithm/string/replace.hpp>
#include <thread>

#include "backup/recovery_check.hpp"
#include "os/clock.hpp"
#include "os/file_transfer.hpp"
#include "output/units.hpp"
#include "postgres/timeline_history.hpp"
#include "server/data_directory/clone_directory.hpp"
#include "server/data_directory/limits.hpp"
#include "server/data_directory/own_files.hpp"
#include "server/data_directory/recovery_settings.hpp"
#include "server/data_directory/used_places.hpp"

namespace pgcm::backup {
namespace {

// Below this, a recovery beside the running server is given up rather than let that one's disk fill.
constexpr std::uint64_t least_free_bytes = std::uint64_t{64} << 20U;
constexpr const char* recovery_failed = "recovery failed: ";

// An LSN names the first record that is left out, whether it comes from pg_waldump or from pg_current_wal_lsn().
std::vector<std::string> target_options(const std::optional<RestorePlan>& plan) {
    // A number needs the timeline's history file, which may be older than the repository.
    const auto target = plan ? plan->target : Target{};
    const bool changes_timeline = plan && target.timeline != plan->backup.timeline;
    std::vector<std::string> options{"--recovery_target_timeline=" +
                                     (changes_timeline ? to_string(target.timeline.value()) : "current")};
    // The site's files may still have the target of an earlier restore.
    for (const auto* name : server::recovery_targets) options.push_back(fmt::format("--{}=", name));

    if (target.lsn) {
        options.insert(options.end(),
                       {"--recovery_target_lsn=" + to_string(*target.lsn), "--recovery_target_inclusive=off"});
    } else if (target.time) {
        const auto time =
            boost::replace_all_copy(boost::replace_all_copy(format_time(*target.time), "T", " "), "Z", "+00");
        options.insert(options.end(), {"--recovery_target_time=" + time, "--recovery_target_inclusive=on"});
    }
    return options;
}

// A publisher sends nothing again that it has sent since the target. An enabled subscription would skip those rows, and
// take the next ones away from the cluster that was restored from. Returns a remark for the report.
Result<std::string> disable_subscriptions(const node::HostServer& server) {
    return node::query_as_superuser(
               server,
               "WITH changed AS (UPDATE pg_subscription SET subenabled = false WHERE subenabled RETURNING subname)"
               " SELECT '; disabled the subscriptions ' || string_agg(quote_ident(subname), ', ') FROM changed")
        .transform([](const postgres::Table& table) { return output::printable(table.single().value_or("")); });
}

// pg_rewind would otherwise take the wrong fork for a node that was down (FACTS.md 64). No archiver has seen the file.
Result<void> correct_newest_history(const std::string& data_dir) {
    const auto names = names_in(data_dir + "/pg_wal");
    if (!names) return fail(names.error());
    std::string newest;
    for (const auto& name : *names)
        if (name.ends_with(".history")) newest = std::max(newest, name);

    const auto path = data_dir + "/pg_wal/" + newest;
    return read_file(path).and_then([&](const std::optional<std::string>& history) {
        return write_file(path, postgres::without_unreached_timelines(history.value_or("")));
    });
}

}  // namespace

std::string recovery_failure(const std::string& log) {
    std::string last;
    for (const auto& line : postgres::split(log, '\n')) {
        if (line.starts_with("FATAL:  ") || line.starts_with("PANIC:  "))
            return output::printable(line.substr(line.find("  ") + 2));
        if (!line.empty()) last = line;
    }
    return output::printable(last);
}

SideCopy::SideCopy(server::ServerFiles files, std::string name, std::string work_dir, Host host)
    : files_(std::move(files)),
      name_(std::move(name)),
      path_(server::side_copy_path(files_, name_)),
      work_dir_(std::move(work_dir)),
      host_(host) {}

bool SideCopy::exists() const {
    return pgcm::exists(path_).value_or(true);
}

server::ServerFiles SideCopy::files() const {
    // The file may be the data directory's own, of which the copy has a duplicate.
    const bool has_own_file = files_.config_file.empty() || is_within(files_.config_file, files_.data_dir);
    return {path_, files_.bin_dir, has_own_file ? "" : files_.config_file, files_.state_dir};
}

Result<void> SideCopy::check_room(const RestorePlan& plan) const {
    if (const auto obstacle = server::clone_obstacle(files_); !obstacle.empty())
        return fail(ErrorCode::refused, "cannot restore beside the data directory: " + obstacle);
    if (auto own = server::refuse_if_shared(files_); !own) return own;

    // The backup does not say how its size is divided among the tablespaces.
    std::map<std::uint64_t, std::uint64_t> free{{file_system_of(path_), free_bytes_at(path_)}};
    for (const auto& [oid, location] : host_ == Host::spare ? Tablespaces{} : plan.tablespaces) {
        if (refusal(existing_parent(location), to_write))
            return fail(ErrorCode::refused, "the backup has a tablespace in " + location + ", which cannot be created",
                        "create that directory for the server's user");
        free.try_emplace(file_system_of(location), free_bytes_at(location));
    }

    std::uint64_t available = 0;
    for (const auto& [file_system, bytes] : free) available += bytes;
    const auto needed = plan.backup.bytes + plan.backup.bytes / 10 + 2 * least_free_bytes;
    if (available >= needed) return {};
    return fail(ErrorCode::refused,
                fmt::format("not enough disk space for {}: {} are free, {} needed", path_, output::size(available),
                            output::size(needed)),
                "the present data stays beside the restored copy; free some space, or end an earlier restore with "
                "`pgcm restore --finish`");
}

Tablespaces SideCopy::places_for(const Tablespaces& tablespaces, const std::string& stamp) const {
    Tablespaces places;
    for (const auto& [oid, location] : tablespaces) {
        if (host_ == Host::spare) {
            places[oid] = server::own_place(parent_of(path_), "tablespace-" + oid);
            continue;
        }
        const bool is_free = names_in(location).value_or(Paths{}).empty();
        places[oid] = host_ == Host::fresh && is_free ? location : server::place_for_clone(files_, location, stamp);
    }
    return places;
}

// Recovery would otherwise write into the tablespaces of the running server.
Result<void> SideCopy::check_tablespace_links(const Tablespaces& places) const {
    for (const auto& link : server::tablespace_links(path_)) {
        const auto place = places.find(base_name(link));
        if (place != places.end() && resolved_path(link) == resolved_path(place->second)) continue;
        const auto error =
            fail(ErrorCode::refused, fmt::format("the restore has linked {} to {}", link, resolved_path(link)),
                 "the program must put each tablespace where its arguments say");
        (void)remove_file(link);
        return error;
    }
    return remove_file(path_ + "/tablespace_map");
}

Result<void> SideCopy::restore(Repository& repository, const RestorePlan& plan, const Watch& watch) const {
    auto done = remove();
    if (done) done = check_room(plan);
    if (done) done = make_directory(path_);
    if (!done) return done;

    const auto stamp = file_stamp(SystemClock{}.wall()) + "-" + name_;
    const auto places = places_for(plan.tablespaces, stamp);
    done = repository.restore(plan.backup, path_, places, watch);
    if (done) done = check_tablespace_links(places);
    if (const auto wal = files_.data_dir + "/pg_wal"; done && is_link(wal))
        done = server::move_wal(path_, server::wal_place_for_clone(files_, real_place(wal), stamp, false));
    // A site's program need not have synced it.
    return done.and_then([this] { return server::sync_data_directory(path_); });
}

Result<void> SideCopy::adopt_configuration() const {
    auto done = server::adopt_configuration(files_, path_);
    if (done) done = server::adopt_own_files(files_, path_);
    // No server starts with less room than its prepared transactions take.
    if (!done || names_in(path_ + "/pg_twophase").value_or(Paths{}).empty()) return done;
    return server::set_parameters(path_, server::limits_to_raise(files()));
}

Result<void> SideCopy::prepare_recovery() const {
    auto done = end_processes();
    if (done) done = server::prepare_work_dir(work_dir_);
    if (done) done = server::clear_signals(path_);
    if (done) done = write_file(path_ + "/recovery.signal", "");

    // A new timeline gets the first number of which the server finds no history file.
    for (const auto& name : host_ == Host::node ? names_in(files_.data_dir + "/pg_wal").value_or(Paths{}) : Paths{}) {
        if (!done || !name.ends_with(".history") || pgcm::exists(path_ + "/pg_wal/" + name).value_or(true)) continue;
        done = read_file(files_.data_dir + "/pg_wal/" + name).and_then([&](const std::optional<std::string>& text) {
            return text ? write_file(path_ + "/pg_wal/" + name, *text) : Result<void>{};
        });
    }
    return done;
}

Result<void> SideCopy::recover(const Repository& repository, const RestorePlan& plan, const Watch& watch) const {
    return replay(repository, plan, {}, watch).and_then([this] {
        return server::prepare_standby(path_, server::Upstream{});
    });
}

Result<void> SideCopy::promote(Repository& repository, const std::optional<RestorePlan>& plan, const Work& work,
                               const Watch& watch) const {
    const auto check_and_work = [&](const node::HostServer& server) {
        if (!plan) return work(server, "");
        return check_recovery(repository, *plan, server).and_then([&](const std::string& reached) {
            return disable_subscriptions(server).and_then(
                [&](const std::string& remark) { return work(server, reached + remark); });
        });
    };
    return replay(repository, plan, check_and_work, watch).and_then([this] { return correct_newest_history(path_); });
}

server::ServerOptions SideCopy::server_options() const {
    auto options = server::trusting_options(work_dir_);
    options.insert(options.end(), {"--fsync=on", "--shared_buffers=256MB"});
    return options;
}

// Without hot standby, recovery fails only once the WAL uses more than a limit allows, such as that of prepared
// transactions. pg_control then has the primary's limits of that time.
Result<void> SideCopy::replay(const Repository& repository, const std::optional<RestorePlan>& plan, const Ready& work,
                              const Watch& watch) const {
    for (server::Parameters raised;;) {
        auto done = run_server(repository, plan, work, watch);
        if (done || !pgcm::exists(path_ + "/recovery.signal").value_or(false)) return done;
        if (!done.error().what.starts_with(recovery_failed)) return done;

        const auto limits = server::limits_to_raise(files());
        if (limits.empty() || std::exchange(raised, limits) == limits) return done;
        if (auto set = server::set_parameters(path_, limits); !set) return set;
    }
}

Result<void> SideCopy::run_server(const Repository& repository, const std::optional<RestorePlan>& plan,
                                  const Ready& work, const Watch& watch) const {
    if (auto prepared = prepare_recovery(); !prepared) return prepared;

    auto options = server_options();
    options.insert(options.end(), {"--hot_standby=off", "--archive_mode=on", "--recovery_min_apply_delay=0",
                                   "--restore_command=" + repository.restore_command(),
                                   work ? "--recovery_target_action=promote" : "--recovery_target_action=shutdown"});
    std::ranges::copy(target_options(plan), std::back_inserter(options));
    auto postgres = scratch().invocation(options);
    postgres.silence = longest_silence;

    bool is_stopping = false;
    const auto ended = run_watched(postgres, [&]() -> Result<void> {
        if (is_stopping) return {};
        if (free_bytes_at(path_ + "/pg_wal") < least_free_bytes)
            return fail("the disk of " + path_ + " is nearly full");
        if (!scratch().accepts_connections()) return watch ? watch() : Result<void>{};
        // PostgreSQL 12 is promoted at the end of the archive, even before its target. Later versions fail there.
        if (!work) return fail("recovery ended before " + describe(plan.value().target));

        is_stopping = true;
        return work(login()).and_then([this] { return scratch().request_shutdown("fast"); });
    });

    auto is_gone = end_processes();
    if (!ended) return fail(ended.error());
    if (ended->ok() && (is_stopping || !work)) return is_gone;
    return fail(recovery_failed + recovery_failure(server::log_tail(postgres.log_file)), "see " + postgres.log_file);
}

Result<node::HostServer> SideCopy::start() const {
    // Also for whoever starts it by hand.
    return server::set_parameters(path_, {{"archive_mode", "off"}})
        .and_then([this] { return scratch().start(server_options(), server::ScratchServer::Lifetime::until_stopped); })
        .transform([this] { return login(); });
}

bool SideCopy::is_running() const {
    return scratch().accepts_connections() && !server::refuse_if_running(files());
}

Result<void> SideCopy::stop() const {
    return is_running() ? scratch().request_shutdown("immediate").and_then([this] { return end_processes(); })
                        : Result<void>{};
}

// Of a server whose worker was killed. They end by themselves once they miss the postmaster.
Result<void> SideCopy::end_processes() const {
    const SystemClock clock;
    for (const auto deadline = clock.now() + 30s;; std::this_thread::sleep_for(50ms)) {
        reap_ended();
        if (auto idle = server::refuse_if_running(files()); idle || clock.now() >= deadline) return idle;
    }
}

Result<void> SideCopy::remove() const {
    return end_processes().and_then([this] { return server::remove_side_copy(files_, name_); });
}

}  // namespace pgcm::backup
