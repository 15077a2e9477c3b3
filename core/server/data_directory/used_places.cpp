#include "server/data_directory/used_places.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <filesystem>

#include "os/files.hpp"
#include "server/data_directory/included_files.hpp"
#include "server/data_directory/test_start.hpp"

namespace pgcm::server {
namespace {

void append_paths(Paths& paths, const Paths& more) {
    paths.insert(paths.end(), more.begin(), more.end());
}

Paths entries_of(const std::string& directory, FileKind kind) {
    Paths found;
    for (const auto& name : names_in(directory).value_or(Paths{})) {
        auto path = fmt::format("{}/{}", directory, name);
        const auto facts = pgcm::facts_of(path, Links::themselves);
        if (facts && facts->kind == kind) found.push_back(std::move(path));
    }
    return found;
}

Paths links_in(const std::string& directory) {
    auto links = entries_of(directory, FileKind::other);
    std::erase_if(links, [](const std::string& path) { return !is_link(path); });
    return links;
}

bool is_tablespace_name(const std::string& name) {
    return name.starts_with("PG_") && std::ranges::count(name, '_') == 2 &&
           name.find_first_not_of("0123456789._", 3) == std::string::npos;
}

// Also of the temporary files that PostgreSQL, its tools and pgcm write in pg_wal.
bool is_wal_name(std::string_view name) {
    constexpr auto others = std::to_array<std::string_view>(
        {"archive_status", "summaries", "RECOVERYXLOG", "RECOVERYHISTORY", "pgcm_fetched"});
    if (std::ranges::contains(others, name) || name.starts_with("xlogtemp.")) return true;

    for (const std::string_view suffix : {".pgcm-tmp", ".tmp", ".deleted", ".partial", ".history", ".backup"})
        if (name.ends_with(suffix)) name.remove_suffix(suffix.size());
    constexpr std::size_t timeline_digits = 8;
    return name.size() >= timeline_digits && name.find_first_not_of("0123456789ABCDEF.") == std::string_view::npos;
}

// The data directory, what its links lead to, and its version's part of each tablespace.
Paths data_places(const std::string& data_dir) {
    Paths places{data_dir};
    append_paths(places, links_in(data_dir));
    const auto major = major_version(data_dir);
    for (const auto& link : tablespace_links(data_dir))
        for (const auto& directory : entries_of(link, FileKind::directory))
            if (!major || is_tablespace_of_version(base_name(directory), *major)) places.push_back(directory);
    return places;
}

std::string from_data_directory(const ServerFiles& place, const std::string& path) {
    return is_absolute(path) ? path : place.data_dir + "/" + path;
}

std::string first_place_within(const Paths& places, const std::string& directory) {
    for (const auto& place : places)
        if (auto resolved = resolved_path(place); is_within(resolved, directory)) return resolved;
    return {};
}

// pg_wal and the tablespaces, where they are symbolic links.
Paths linked_data(const std::string& data_dir) {
    auto links = tablespace_links(data_dir);
    if (is_link(data_dir + "/pg_wal")) links.push_back(data_dir + "/pg_wal");
    return links;
}

// A file system for the server's own data or logs is rewound like any other directory.
std::string foreign_mount_point(const ServerFiles& place) {
    const auto data_dir = resolved_path(place.data_dir);
    for (const auto& point : mount_points()) {
        if (point == data_dir || !is_within(point, data_dir)) continue;
        const auto top = std::filesystem::path{point}.lexically_relative(data_dir).begin()->string();
        if (!is_postgres_directory(top) && point != resolved_path(log_directory(place))) return point;
    }
    return {};
}

Paths foreign_directories_in_tablespaces(const std::string& data_dir) {
    const int major = major_version(data_dir).value_or(0);
    Paths found;
    for (const auto& link : tablespace_links(data_dir))
        append_paths(found, entries_of(resolved_path(link), FileKind::directory));
    std::erase_if(found, [&](const std::string& path) { return is_tablespace_of_version(base_name(path), major); });
    return found;
}

}  // namespace

bool is_postgres_directory(std::string_view name) {
    constexpr auto names = std::to_array<std::string_view>(
        {"base", "global", "pg_commit_ts", "pg_dynshmem", "pg_logical", "pg_multixact", "pg_notify", "pg_replslot",
         "pg_serial", "pg_snapshots", "pg_stat", "pg_stat_tmp", "pg_subtrans", "pg_tblspc", "pg_twophase", "pg_wal",
         "pg_xact"});
    return std::ranges::contains(names, name);
}

bool is_postgres_file(std::string_view name) {
    constexpr auto names =
        std::to_array<std::string_view>({"PG_VERSION", "postgresql.auto.conf", "current_logfiles", "postmaster.pid",
                                         "postmaster.opts", "backup_label", "backup_label.old", "backup_manifest",
                                         "tablespace_map", "tablespace_map.old", "standby.signal", "recovery.signal"});
    return std::ranges::contains(names, name) || name.starts_with("pgsql_tmp");
}

bool is_configuration(const std::string& name) {
    for (const auto* ending : {".conf", ".crt", ".key", ".crl", ".pem"})
        if (name.ends_with(ending) && name.size() > std::string{ending}.size()) return true;
    return false;
}

Paths tablespace_links(const std::string& data_dir) {
    return links_in(data_dir + "/pg_tblspc");
}

bool is_tablespace_of_version(const std::string& name, int major) {
    return name.starts_with(fmt::format("PG_{}_", major));
}

Paths configured_files(const ServerFiles& place) {
    Paths files;
    if (!place.config_file.empty()) files.push_back(place.config_file);
    const auto settings =
        ask_server_binary(place, {"hba_file", "ident_file", "hosts_file", "ssl_cert_file", "ssl_key_file",
                                  "ssl_ca_file", "ssl_crl_file", "ssl_dh_params_file"});
    for (const auto& [name, path] : settings)
        if (!path.empty()) files.push_back(from_data_directory(place, path));
    if (const auto hosts = settings.find("hosts_file"); hosts != settings.end())
        append_paths(files, files_of_tls_hosts(hosts->second, place.data_dir));
    return files;
}

std::string log_directory(const ServerFiles& place) {
    const auto path = configured(place, "log_directory");
    return from_data_directory(place, path.empty() ? "log" : path);
}

Paths places_in_use(const ServerFiles& place) {
    auto places = data_places(place.data_dir);
    append_paths(places, {place.bin_dir, parent_of(place.state_dir), log_directory(place)});
    append_paths(places, configured_files(place));
    append_paths(places, places_of_other_servers(place.data_dir));
    return places;
}

Paths places_of_other_servers(const std::string& data_dir) {
    Paths places;
    std::error_code ignored;
    for (const auto& directory : running_data_directories())
        if (!std::filesystem::equivalent(directory, data_dir, ignored) && !is_test_start_directory(directory))
            append_paths(places, data_places(directory));
    return places;
}

Paths foreign_data_in(const std::string& directory, int major) {
    Paths found;
    for (const auto& path : entries_of(directory, FileKind::directory)) {
        const auto name = base_name(path);
        if (name.starts_with(inner_copy_prefix) || is_tablespace_of_version(name, major)) continue;

        if (is_tablespace_name(name) || exists(path + "/global/pg_control").value_or(false))
            found.push_back(path);
        else if (!is_postgres_directory(name) && !is_mount_point(path))
            append_paths(found, foreign_data_in(path, major));
    }
    return found;
}

Paths foreign_entries_in_wal(const std::string& wal) {
    const auto directory = resolved_path(wal);
    Paths found;
    for (const auto& name : names_in(directory).value_or(Paths{}))
        if (!is_wal_name(name)) found.push_back(fmt::format("{}/{}", directory, name));
    return found;
}

Paths kept_copies_inside(const std::string& data_dir) {
    auto found = entries_of(data_dir, FileKind::directory);
    std::erase_if(found, [](const std::string& path) {
        const auto name = base_name(path);
        return !name.starts_with(fmt::format("{}{}", inner_copy_prefix, kept_copy_prefix)) &&
               !name.starts_with(fmt::format("{}{}", inner_copy_prefix, suspect_copy));
    });
    return found;
}

std::string replacement_hazard(const ServerFiles& place) {
    if (!exists(place.data_dir).value_or(true)) return {};
    const auto data_dir = resolved_path(place.data_dir);
    if (const auto used = first_place_within(places_of_other_servers(data_dir), data_dir); !used.empty())
        return "another running server uses " + used + ", which is inside the data directory";

    const auto major = major_version(data_dir);
    auto foreign = foreign_data_in(data_dir, major.value_or(0));
    // An interrupted clone may have left tablespaces, and no version to compare them with.
    if (!major) std::erase_if(foreign, [](const std::string& path) { return is_tablespace_name(base_name(path)); });
    if (!foreign.empty())
        return foreign.front() + " holds the data of another server, and is inside the data directory";

    for (const auto& directory : {place.state_dir, place.bin_dir})
        if (!directory.empty() && is_within(resolved_path(directory), data_dir))
            return directory + " is inside the data directory";
    return {};
}

Result<void> refuse_if_shared(const ServerFiles& place) {
    const auto hazard = replacement_hazard(place);
    if (hazard.empty()) return {};
    return fail(ErrorCode::refused, "cannot replace " + place.data_dir + ": " + hazard,
                "move it out of that directory");
}

std::string rewind_hazard(const ServerFiles& place) {
    if (!exists(place.data_dir).value_or(true)) return {};
    if (auto hazard = replacement_hazard(place); !hazard.empty()) return hazard;
    if (const auto point = foreign_mount_point(place); !point.empty())
        return point + " is a mount point inside the data directory, and its files would be removed";

    for (const auto& path : entries_of(place.data_dir, FileKind::directory))
        if (base_name(path).starts_with(fmt::format("{}old-", inner_copy_prefix)))
            return path + " is the data directory from before a clone, and would be removed";
    if (const auto kept = kept_copies_inside(place.data_dir); !kept.empty())
        return kept.front() + " is a data directory that was kept, and would be removed";

    // pg_rewind sees these files under two names, and removes them under the one that its source lacks.
    const auto data_dir = resolved_path(place.data_dir);
    if (const auto inside = first_place_within(linked_data(data_dir), data_dir); !inside.empty())
        return inside + " is a tablespace or pg_wal inside the data directory, and its files would be removed";

    const auto others = places_of_other_servers(data_dir);
    for (const auto& link : linked_data(data_dir))
        if (const auto used = first_place_within(others, resolved_path(link)); !used.empty())
            return "another running server uses " + used + ", which would be changed";

    auto foreign = foreign_directories_in_tablespaces(data_dir);
    // A file there, such as ballast against a full disk, is not worth a clone.
    if (const auto wal = data_dir + "/pg_wal"; is_link(wal))
        for (const auto& path : entries_of(resolved_path(wal), FileKind::directory))
            if (!is_wal_name(base_name(path))) foreign.push_back(path);
    for (const auto& path : foreign)
        if (base_name(path) != "lost+found") return path + " is not this server's, and would be removed";
    return {};
}

}  // namespace pgcm::server
