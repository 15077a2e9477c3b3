#include "upgrade/node_check.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <filesystem>
#include <nlohmann/json.hpp>

#include "bootstrap/sql.hpp"
#include "os/clock.hpp"
#include "output/units.hpp"
#include "server/data_directory/used_places.hpp"
#include "upgrade/carry_over.hpp"
#include "upgrade/layout.hpp"
#include "upgrade/programs.hpp"

namespace pgcm::upgrade {
namespace {

std::string existing_parent(std::string path) {
    while (!exists(path).value_or(true)) path = parent_of(path);
    return path;
}

class NodeChecker {
  public:
    NodeChecker(const config::Config& config, const Target& target, const Survey& survey, bool is_primary)
        : config_(config), target_(target), survey_(survey), check_{config.local->str(), is_primary} {}

    NodeCheck run() {
        check_.extensions = survey_.extensions;
        if (!note(check_agent()) || !note(find_copies())) return check_;
        note(check_directories());
        note(check_tablespaces());
        note(check_space());
        note(check_running_server());

        const auto scratch = without_trailing_slash(old_.paths.data_dir) + ".pgcm-check";
        note(remove_tree(scratch).and_then([&] { return try_new_version(scratch); }));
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
            .map([this](const Copy& copy) {
                new_ = copy;
                check_.bin_dir = copy.paths.bin_dir;
                check_.data_dir = copy.paths.data_dir;
            });
    }

    Result<void> check_directories() {
        for (const auto& directory : {new_.paths.data_dir, config_dir_of(new_)}) {
            const auto name = debian_name_of(new_);
            if (!names_in(directory).value_or(std::vector<std::string>{}).empty())
                return fail(ErrorCode::refused, directory + " is not empty",
                            name.empty()
                                ? "move it away"
                                : fmt::format("if the package has just created it: sudo pg_dropcluster --stop {} {}",
                                              new_.version, name));
            if (const auto parent = existing_parent(parent_of(directory)); refusal(parent, to_write))
                return fail(ErrorCode::refused, fmt::format("the agent cannot create {} in {}", directory, parent),
                            "let the server's user write there");
        }
        if (is_link(old_.paths.data_dir + "/pg_wal"))
            check_.warnings.emplace_back(
                "pg_wal is a symbolic link, but the new copy keeps its WAL in its data directory");
        if (is_mount_point(old_.paths.data_dir) && !is_mount_point(new_.paths.data_dir))
            check_.warnings.push_back(
                fmt::format("{} is a mount point, but the new copy in {} is on another file system",
                            old_.paths.data_dir, new_.paths.data_dir));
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

    Result<void> check_space() {
        constexpr std::uint64_t for_wal = 256ULL << 20U;
        for (const auto& [location, bytes] : survey_.bytes) {
            const auto path = existing_parent(location.empty() ? new_.paths.data_dir : location);
            std::error_code unknown;
            const std::uint64_t free = std::filesystem::space(path, unknown).available;
            const auto needed = bytes + bytes / 10 + (location.empty() ? for_wal : 0);
            if (location.empty()) std::tie(check_.free_bytes, check_.needed_bytes) = std::pair{free, needed};
            if (free < needed)
                return fail(ErrorCode::refused,
                            fmt::format("not enough space in {}: {} are free, and the new copy needs {}", path,
                                        output::size(free), output::size(needed)),
                            "free disk space; the old copy stays until `pgcm upgrade --finish`");
        }
        return {};
    }

    Result<void> check_running_server() {
        const auto server = running_server(old_);
        if (!server) return fail(server.error());
        const auto slots = bootstrap::query_as_superuser(
            *server, "SELECT slot_name, slot_type FROM pg_replication_slots WHERE NOT temporary ORDER BY 1");
        if (!slots) return fail(slots.error());
        for (const auto& row : slots->rows) check_slot(row.at(0).value_or(""), row.at(1) == "logical");

        const auto commands = bootstrap::query_as_superuser(*server, R"(
SELECT name FROM pg_settings WHERE setting NOT IN ('', '(disabled)') AND (name = 'restore_command'
    OR name IN ('archive_command', 'archive_library') AND current_setting('archive_mode') <> 'off'))");
        if (!commands) return fail(commands.error());
        // The new version begins at timeline 1 again, so its files would mix with the old version's.
        for (const auto& row : commands->rows) {
            const auto name = row.at(0).value_or("");
            if (std::ranges::count(target_.settings, name, &server::Parameters::value_type::first) == 0)
                return fail(
                    ErrorCode::refused, name + " is set, and the new version needs a WAL archive of its own",
                    fmt::format("give its command with --set {}='...', and take a base backup afterwards", name));
        }
        return {};
    }

    void check_slot(const std::string& name, bool is_logical) {
        const auto owns = [&](const config::Node& node) { return slot_name(config_.server.slot, node.name) == name; };
        if (!is_logical && std::ranges::any_of(config_.nodes, owns)) return;

        const bool is_migrated = is_logical && old_.version >= 17;
        check_.slots.push_back(name + (is_migrated ? " (kept)" : " (lost)"));
        if (is_logical && !is_migrated && check_.is_primary)
            note(fail(ErrorCode::refused,
                      fmt::format("the logical slot {} would be lost: pg_upgrade keeps slots from version 17 on", name),
                      "let its consumer catch up and drop it; create it again after the upgrade"));
    }

    Result<void> try_new_version(const std::string& scratch) {
        Copy trial{new_.version, {scratch + "/data", new_.paths.bin_dir, ""}};
        if (const auto& file = new_.paths.config_file; !file.empty())
            trial.paths.config_file = scratch + (has_own_config_dir(new_) ? "/etc/" : "/data/") + base_name(file);

        auto done = make_directory(scratch).and_then([&] { return measure_disk(scratch + "/sample"); });
        if (done) done = run_initdb(trial, survey_);
        if (!done) return done;
        const auto dropped = carry_over_configuration(old_, trial, target_.settings);
        if (!dropped) return fail(dropped.error());
        check_.dropped_settings = *dropped;

        const auto available = available_extensions(trial);
        if (!available) return fail(available.error());
        for (const auto& name : survey_.extensions)
            if (std::ranges::count(*available, name) == 0) check_.missing_extensions.push_back(name);
        if (!check_.missing_extensions.empty())
            return fail(ErrorCode::refused,
                        fmt::format("PostgreSQL {} lacks the extensions {}", new_.version,
                                    fmt::join(check_.missing_extensions, ", ")),
                        "install them for the new version, or drop them");
        if (!check_.is_primary) return {};

        const auto began = clock_.now();
        done = check_pg_upgrade(old_, trial, survey_.superuser, config_.state_dir + "/pg_upgrade");
        check_.schema_check_ms = to_ms(clock_.now() - began).count();
        return done;
    }

    Result<void> measure_disk(const std::string& path) {
        const std::string sample(std::size_t{32} << 20U, 'x');
        const auto began = clock_.now();
        return write_file(path, sample).map([&] {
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
    for (const auto& problem : check.problems)
        document["problems"].push_back({{"what", problem.what}, {"hint", problem.hint}});
}

void from_json(const nlohmann::json& document, NodeCheck& check) {
    for_each_field(check, [&](const char* key, auto& value) { document.at(key).get_to(value); });
    for (const auto& problem : document.at("problems"))
        check.problems.push_back({ErrorCode::refused, problem.at("what"), problem.at("hint")});
}

NodeCheck check_node(const config::Config& config, const Target& target, const Survey& survey, bool is_primary) {
    return NodeChecker{config, target, survey, is_primary}.run();
}

}  // namespace pgcm::upgrade
