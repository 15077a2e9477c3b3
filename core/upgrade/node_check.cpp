#include "upgrade/node_check.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <nlohmann/json.hpp>

#include "node/sql.hpp"
#include "os/clock.hpp"
#include "output/units.hpp"
#include "server/data_directory/used_places.hpp"
#include "upgrade/access.hpp"
#include "upgrade/layout.hpp"
#include "upgrade/method.hpp"
#include "upgrade/programs.hpp"
#include "upgrade/rehearsal.hpp"
#include "upgrade/replication_check.hpp"
#include "upgrade/seed.hpp"

namespace pgcm::upgrade {
namespace {

class NodeChecker {
  public:
    NodeChecker(const config::Config& config, const Target& target, const Survey& survey, bool is_primary)
        : config_(config), target_(target), survey_(survey), check_{config.local->str(), is_primary} {}

    NodeCheck run(bool chooses_methods) {
        check_.extensions = survey_.extensions;
        if (!note(check_agent()) || !note(find_copies())) return check_;

        // On the file system of the new copy, which may be mounted on that very directory.
        const auto scratch =
            fmt::format("{}/pgcm-check-{}", existing_parent(new_.paths.data_dir), base_name(new_.paths.data_dir));
        note(remove_tree(scratch));
        const bool has_place = note(check_directories());
        note(check_tablespaces());
        const bool can_log_in = note(check_running_server());
        if (has_place && note(make_directory(scratch))) {
            check_.method = chooses_methods && can_reuse_files() ? best_method(old_, scratch) : FileTransfer::copy;
            check_space();
            note(measure_disk(scratch + "/sample"));
            const auto host = config_.reach(*config_.find(*config_.local)).get("host").value_or("");
            if (can_log_in) note(rehearse({old_, new_, target_, survey_, scratch, work_dir_of(config_), host}, check_));
        }
        note(remove_tree(scratch));
        return check_;
    }

  private:
    bool note(const Result<void>& outcome) {
        if (!outcome) check_.problems.push_back(outcome.error());
        return outcome.has_value();
    }

    Result<void> check_agent() const {
        const auto& commands = config_.server.commands;
        const bool has_commands = !commands.start.empty() || !commands.stop.empty() || !commands.status.empty() ||
                                  !commands.basebackup.empty();
        if (has_commands || is_superuser() || config_.server.bin_dir.empty())
            return fail(ErrorCode::refused,
                        "the agent must run as the server's user, with postgres.bin_dir and without [commands] for "
                        "start, stop, status and basebackup");

        const auto record = load_record(config_.state_dir);
        if (!record) return fail(record.error());
        if (*record) return fail(ErrorCode::refused, "the last upgrade is not finished", "pgcm upgrade --finish");
        return {};
    }

    Result<void> find_copies() {
        return present_copy(config_)
            .and_then([this](const Copy& copy) { return new_copy_of(old_ = copy, target_); })
            .transform([this](const Copy& copy) {
                new_ = copy;
                check_.bin_dir = copy.paths.bin_dir;
                check_.data_dir = copy.paths.data_dir;
            });
    }

    // A delayed standby has not replayed the last WAL, and is cloned.
    bool can_reuse_files() const {
        return check_.is_primary || (can_be_seeded(new_.version) && config_.find(*config_.local)->delay == 0ms);
    }

    Result<void> check_directories() {
        if (auto empty = check_is_empty(new_); !empty) return empty;
        for (const auto& directory : directories_of(new_))
            if (const auto parent = existing_parent(directory); refusal(parent, to_write))
                return fail(ErrorCode::refused, fmt::format("the agent cannot write to {}", parent),
                            fmt::format("sudo install -d -m 700 -o {} {}", user_name(), shell_quoted(directory)));

        if (const auto wal = old_.paths.data_dir + "/pg_wal"; !is_link(wal) && is_mount_point(wal))
            check_.warnings.emplace_back(
                "pg_wal is a mount point, but the new copy keeps its WAL in its data directory");
        if (const auto obstacle = basebackup_obstacle(old_); !obstacle.empty())
            check_.warnings.push_back("a rollback could not clone this node: " + obstacle);
        return {};
    }

    // pg_upgrade puts the new version's files into the same locations.
    Result<void> check_tablespaces() const {
        const auto data_dir = resolved_path(old_.paths.data_dir);
        for (const auto& link : server::tablespace_links(data_dir)) {
            const auto location = resolved_path(link);
            if (is_within(location, data_dir))
                return fail(ErrorCode::refused,
                            fmt::format("the tablespace in {} is inside the data directory, so the new version's "
                                        "tables would be inside the old copy",
                                        location),
                            fmt::format("move its tables to a tablespace elsewhere (ALTER TABLE ALL IN TABLESPACE) "
                                        "and drop it; or stop the server, move the directory, and correct the link {}",
                                        link));

            // A failed upgrade removes the new version's directory, so it must be entirely its own.
            for (const auto& name : names_in(location).value_or(Paths{}))
                if (server::is_tablespace_of_version(name, new_.version))
                    return fail(ErrorCode::refused,
                                fmt::format("the tablespace in {} already has {}, which PostgreSQL {} needs", location,
                                            name, new_.version),
                                "if no server uses that directory, move it away");
        }
        return {};
    }

    // Tablespaces may share a file system with each other, and with the data directory.
    Result<std::uint64_t> needed_space(bool copies) const {
        constexpr std::uint64_t for_wal = 256ULL << 20U;
        const auto& data_dir = new_.paths.data_dir;
        std::vector<std::pair<std::string, std::uint64_t>> parts{
            {new_.wal_dir.empty() ? data_dir : new_.wal_dir, for_wal}};
        // Once in the new copy, and once in the seed or the rehearsal.
        if (!copies) parts.emplace_back(data_dir, 2 * survey_.catalog_bytes);
        for (const auto& [location, bytes] : survey_.bytes)
            if (copies) parts.emplace_back(location.empty() ? data_dir : location, bytes + bytes / 10);

        std::map<std::uint64_t, std::uint64_t> needed;
        for (const auto& [place, bytes] : parts) needed[file_system_of(place)] += bytes;
        for (const auto& [place, bytes] : parts)
            if (const auto free = free_bytes_at(place), sum = needed[file_system_of(place)]; free < sum)
                return fail(ErrorCode::refused,
                            fmt::format("not enough space in {}: {} are free, and the new copy needs {}",
                                        existing_parent(place), output::size(free), output::size(sum)),
                            "free disk space; the old copy stays until `pgcm upgrade --finish`");
        return needed[file_system_of(data_dir)];
    }

    void check_space() {
        check_.free_bytes = free_bytes_at(new_.paths.data_dir);
        const auto for_copy = needed_space(true);
        check_.copy_bytes = for_copy.value_or(0);
        if (!for_copy) check_.copy_problem = for_copy.error();

        const auto needed = check_.method == FileTransfer::copy ? for_copy : needed_space(false);
        check_.needed_bytes = needed.value_or(0);
        note(needed.transform([](std::uint64_t) {}));
    }

    Result<void> check_running_server() {
        const auto server = running_server(old_);
        if (!server) return fail(server.error());
        note(check_replication(config_, *server, old_.version, check_));
        note(check_archive(*server));
        if (!check_.is_primary) return {};
        note(check_archiver_works(*server));
        note(check_binary_upgrade(old_));
        return check_bootstrap_login(*server, survey_.superuser);
    }

    // A shutdown gives up on a failing archiver, and the new version never archives the old one's WAL.
    static Result<void> check_archiver_works(const node::HostServer& server) {
        const auto stuck = node::query_as_superuser(server, R"(
SELECT last_failed_wal FROM pg_stat_archiver, pg_ls_archive_statusdir() waiting
 WHERE waiting.name = last_failed_wal || '.ready' AND current_setting('archive_mode') <> 'off')");
        if (!stuck) return fail(stuck.error());
        if (stuck->rows.empty()) return {};
        return fail(ErrorCode::refused,
                    fmt::format("archiving {} fails, so the upgrade would leave a gap in the WAL archive",
                                stuck->single().value_or("")),
                    "repair it, or give that WAL up: pgcm settings archive_command=true");
    }

    Result<void> check_archive(const node::HostServer& server) {
        const auto commands = node::query_as_superuser(server, R"(
SELECT name, setting FROM pg_settings WHERE setting NOT IN ('', '(disabled)', 'true') AND (name = 'restore_command'
    OR name IN ('archive_command', 'archive_library') AND current_setting('archive_mode') <> 'off'))");
        if (!commands) return fail(commands.error());

        // The new version begins at timeline 1 again, so its files would mix with the old version's.
        std::vector<std::string> missing, unchanged;
        for (const auto& row : commands->rows) {
            // The repository of `pgcm backup` keeps the versions apart, and the agent tells it of the new one.
            if (row.at(1).value_or("").find(config_.state_dir + "/backup/pgbackrest.conf") != std::string::npos)
                continue;

            const auto name = row.at(0).value_or("");
            const auto given = std::ranges::find(target_.settings, name, &server::Parameters::value_type::first);
            if (given == target_.settings.end())
                missing.push_back(name);
            else if (given->second == row.at(1))
                unchanged.push_back(name);
        }
        if (!missing.empty())
            return fail(
                ErrorCode::refused,
                fmt::format("the new version needs a WAL archive of its own for {}", fmt::join(missing, " and ")),
                "give each command with --set NAME='...', and take a base backup afterwards");
        return unchanged.empty() ? Result<void>{} : check_same_archive(server, unchanged);
    }

    // A tool such as pgBackRest keeps the versions apart by itself, so an unchanged command may be right.
    Result<void> check_same_archive(const node::HostServer& server, const std::vector<std::string>& names) {
        const auto plain = node::query_as_superuser(
            server,
            fmt::format("SELECT FROM pg_settings WHERE name IN ('{}') AND setting ~ '/%f'", fmt::join(names, "', '")));
        if (!plain) return fail(plain.error());

        const auto problem = fmt::format("--set leaves {} unchanged", fmt::join(names, " and "));
        if (!plain->rows.empty())
            return fail(ErrorCode::refused, problem + ", and the new version needs a WAL archive of its own",
                        "name another directory: the old timelines would keep a standby from starting");
        check_.warnings.push_back(problem + ": make sure that the tool keeps the WAL of the two versions apart");
        return {};
    }

    Result<void> measure_disk(const std::string& path) {
        const std::string sample(std::size_t{32} << 20U, 'x');
        const auto began = clock_.now();
        return write_file(path, sample).transform([&] {
            const auto took = std::max(to_ms(clock_.now() - began), 1ms);
            check_.write_bytes_per_second = sample.size() * 1000 / static_cast<std::uint64_t>(took.count());
        });
    }

    const config::Config& config_;
    const Target& target_;
    const Survey& survey_;
    NodeCheck check_;
    Copy old_, new_;
    SystemClock clock_;
};

nlohmann::json problem_json(const Error& problem) {
    return {{"what", problem.what}, {"hint", problem.hint}};
}

Error read_problem(const nlohmann::json& problem) {
    return {ErrorCode::refused, problem.at("what"), problem.at("hint")};
}

// Names each field once, for writing and reading.
template <class Check, class Visit>
void for_each_field(Check& check, Visit visit) {
    visit("node", check.node);
    visit("primary", check.is_primary);
    visit("bin_dir", check.bin_dir);
    visit("data_dir", check.data_dir);
    visit("free_bytes", check.free_bytes);
    visit("needed_bytes", check.needed_bytes);
    visit("write_bytes_per_second", check.write_bytes_per_second);
    visit("schema_check_ms", check.schema_check_ms);
    visit("extensions", check.extensions);
    visit("missing_extensions", check.missing_extensions);
    visit("slots", check.slots);
    visit("dropped_settings", check.dropped_settings);
    visit("warnings", check.warnings);
    visit("downtime_ms", check.downtime_ms);
}

}  // namespace

void to_json(nlohmann::json& document, const NodeCheck& check) {
    document = {{"problems", nlohmann::json::array()}};
    for_each_field(check, [&](const char* key, const auto& value) { document[key] = value; });
    for (const auto& problem : check.problems) document["problems"].push_back(problem_json(problem));
    document["method"] = name_of(check.method);
    document["copy_bytes"] = check.copy_bytes;
    if (check.copy_problem) document["copy_problem"] = problem_json(*check.copy_problem);
}

void from_json(const nlohmann::json& document, NodeCheck& check) {
    for_each_field(check, [&](const char* key, auto& value) { document.at(key).get_to(value); });
    for (const auto& problem : document.at("problems")) check.problems.push_back(read_problem(problem));

    check.knows_methods = document.contains("method");
    if (!check.knows_methods) return;
    check.method = from_name<FileTransfer>(document.at("method").get<std::string>()).value();
    document.at("copy_bytes").get_to(check.copy_bytes);
    if (document.contains("copy_problem")) check.copy_problem = read_problem(document.at("copy_problem"));
}

NodeCheck check_node(const config::Config& config, const Target& target, const Survey& survey, bool is_primary,
                     bool chooses_methods) {
    return NodeChecker{config, target, survey, is_primary}.run(chooses_methods);
}

}  // namespace pgcm::upgrade
