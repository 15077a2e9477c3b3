#include "server/data_directory/wal_archive.hpp"

#include <filesystem>

#include "os/files.hpp"
#include "os/process.hpp"
#include "server/data_directory/wal_files.hpp"

namespace pgcm::server {
namespace {

std::string archive_status(const ServerFiles& place, const std::string& name, const char* suffix) {
    return place.data_dir + "/pg_wal/archive_status/" + name + suffix;
}

}  // namespace

Result<void> run_wal_command(const ServerFiles& place, const std::string& command, const std::string& name,
                             const std::string& path, milliseconds timeout) {
    const std::map<std::string, std::string> values{{"%f", name},
                                                    {"%p", std::filesystem::path{path}.make_preferred().string()},
                                                    {"%r", std::string(wal_name_length, '0')},
                                                    {"%%", "%"}};
    std::string text;
    for (std::size_t at = 0; at < command.size(); ++at) {
        if (const auto value = values.find(command.substr(at, 2)); value != values.end()) {
            text += value->second;
            ++at;
        } else {
            text += command[at];
        }
    }

    Invocation invocation;
    invocation.argv = shell_command_in(place.data_dir, text);
    // In its asynchronous mode, pgBackRest pushes only files that the server has marked as ready.
    invocation.environment = {{"PGBACKREST_ARCHIVE_ASYNC", "n"}};
    invocation.timeout = timeout;
    invocation.grace = 0ms;
    const auto outcome = wait_for(invocation);
    if (!outcome) return fail(outcome.error());
    if (!outcome->ok()) return fail(to_error(*outcome, invocation));
    return {};
}

Result<std::string> read_from_archive(const ServerFiles& place, const std::string& restore_command,
                                      const std::string& name, milliseconds timeout) {
    const std::string temporary = "pgsql_tmp.pgcm-restored";  // a name that backup tools skip
    const auto path = place.data_dir + "/" + temporary;
    if (restore_command.empty()) return fail("there is no restore_command");
    if (auto cleared = remove_file(path); !cleared) return fail(cleared.error());

    const auto restored = run_wal_command(place, restore_command, name, temporary, timeout);
    auto contents = read_wal_file(path);
    [[maybe_unused]] const auto removed = remove_file(path);
    if (!restored) return fail(restored.error());
    return contents;
}

Result<std::vector<std::string>> unarchived_wal(const ServerFiles& place, const std::optional<TimelineSwitch>& fork) {
    const auto files = wal_files(place.data_dir);
    if (!files) return fail(files.error());

    const auto is_there = [](const std::string& path) { return exists(path).value_or(false); };
    const bool was_primary = !is_there(place.data_dir + "/standby.signal");
    std::vector<std::string> names;
    for (const auto& file : *files) {
        if (fork && !file.precedes(*fork)) continue;
        if (is_there(archive_status(place, file.name, ".done"))) continue;
        // PostgreSQL does not sync a .ready file, so a power loss can leave a complete segment without one.
        const bool complete = was_primary && fork && file.is_segment() && file.timeline == fork->timeline;
        if (complete || is_there(archive_status(place, file.name, ".ready"))) names.push_back(file.name);
    }
    if (names.empty()) return names;

    const auto mode = configured(place, "archive_mode");
    const bool archiver_runs = mode == "always" && !refuse_if_running(place);
    if (mode == "off" || archiver_runs) names.clear();
    return names;
}

Result<void> archive_wal_file(const ServerFiles& place, const std::string& name, milliseconds timeout) {
    const auto settings = configured_all(place, {"archive_command", "archive_library", "restore_command"});
    const auto& command = settings.at("archive_command");
    Result<void> archived = fail("the server does not archive by archive_command");
    if (!command.empty() && settings.at("archive_library").empty())
        archived = run_wal_command(place, command, name, "pg_wal/" + name, timeout);

    // Many commands refuse a file that was archived just before the crash.
    if (!archived) {
        const auto in_archive = read_from_archive(place, settings.at("restore_command"), name, timeout);
        const auto local = read_wal_file(place.data_dir + "/pg_wal/" + name);
        if (!in_archive || !local || *in_archive != *local) return archived;
    }
    return mark_archived(place, {name});
}

Result<void> mark_archived(const ServerFiles& place, const std::vector<std::string>& names) {
    for (const auto& name : names) {
        if (auto marked = write_file(archive_status(place, name, ".done"), ""); !marked) return marked;
        if (auto removed = remove_file(archive_status(place, name, ".ready")); !removed) return removed;
    }
    return {};
}

Result<void> mark_ready(const ServerFiles& place, const std::string& name) {
    return write_file(archive_status(place, name, ".ready"), "").and_then([&] {
        return remove_file(archive_status(place, name, ".done"));
    });
}

Result<void> clear_copied_archive_status(const ServerFiles& place) {
    const auto copied = unarchived_wal(place, std::nullopt);
    if (!copied) return fail(copied.error());
    if (copied->empty() || configured(place, "archive_mode") == "always") return {};
    return mark_archived(place, *copied);
}

}  // namespace pgcm::server
