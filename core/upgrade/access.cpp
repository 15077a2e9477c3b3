#include "upgrade/access.hpp"

#include <fmt/format.h>

#include "os/file_access.hpp"
#include "os/tree.hpp"
#include "output/units.hpp"
#include "server/data_directory/used_places.hpp"

namespace pgcm::upgrade {
namespace {

constexpr std::uint32_t group_directory_mode = 0750, group_file_mode = 0640, inherits_group = 02000;

// A clone's server is already running, and may remove a file meanwhile.
Result<void> open_to_group(const std::string& path, const Ownership& place, AccessSync sync) {
    const auto is_file = [](const TreeEntry& entry) { return entry.facts.kind == FileKind::regular; };
    const auto open = [&](const TreeEntry& entry) -> Result<void> {
        if (!is_file(entry) && entry.facts.kind != FileKind::directory) return {};
        const auto mode = is_file(entry) ? group_file_mode : group_directory_mode | (place.mode & inherits_group);
        const Ownership wanted{.group = place.group, .mode = mode};
        return sync == AccessSync::each_file ? set_access(entry.path, wanted)
                                             : set_access_unsynced(entry.path, wanted).transform([](bool) {});
    };
    return walk_tree(path, {.visit = open});
}

// A site's own files keep their modes: the server rejects a TLS key that its group may read.
bool is_servers_entry(const std::string& place, const std::string& name, int version) {
    if (place == "/pg_wal") return name.starts_with('0') || name == "archive_status" || name == "summaries";
    if (!place.empty()) return server::is_tablespace_of_version(name, version);
    if (server::is_postgres_directory(name)) return name != "pg_wal";
    return name == "PG_VERSION" || name == "standby.signal" || name == "postgresql.auto.conf" ||
           name == "postmaster.opts";
}

Result<void> create_missing_directory(const std::string& path, std::uint32_t mode) {
    if (exists(path).value_or(false)) return {};
    if (auto made = create_missing_directory(parent_of(path), 0755); !made) return made;
    if (auto made = make_directory(path, mode); !made) return made;

    const auto facts = facts_of(path);
    if (!facts) return fail(system_error("could not read the mode of", path, facts.error().value()));
    return set_access(path, {.group = facts->ownership.group, .mode = facts->ownership.mode | mode}).and_then([&] {
        return sync_directory(parent_of(path));
    });
}

}  // namespace

bool CopyAccess::allows_group() const {
    return (places.at("").mode & group_directory_mode) == group_directory_mode;
}

Result<CopyAccess> access_of(const Copy& copy) {
    const auto& data_dir = copy.paths.data_dir;
    Paths places{"", "/pg_wal"};
    for (const auto& link : server::tablespace_links(data_dir)) places.push_back("/pg_tblspc/" + base_name(link));

    CopyAccess access;
    for (const auto& place : places) {
        const auto facts = facts_of(data_dir + place);
        if (facts) access.places[place] = facts->ownership;
        if (!facts && place.empty())
            return fail(system_error("could not read the mode of", data_dir, facts.error().value()));
    }
    return access;
}

Result<void> apply_access(const CopyAccess& access, const Copy& copy, AccessSync sync) {
    for (const auto& [place, ownership] : access.places) {
        const auto path = copy.paths.data_dir + place;
        if (auto set = set_access(path, ownership); !set) return set;
        if (!access.allows_group()) continue;

        for (const auto& name : names_in(path).value_or(Paths{})) {
            if (!is_servers_entry(place, name, copy.version)) continue;
            if (auto opened = open_to_group(fmt::format("{}/{}", path, name), ownership, sync); !opened) return opened;
        }
    }
    return {};
}

std::string basebackup_obstacle(const Copy& copy) {
    const auto is_sites = [](const TreeEntry& entry) {
        const auto name = base_name(entry.path);
        const bool is_servers =
            server::is_postgres_directory(name) || name == "lost+found" || name.starts_with("pgsql_tmp");
        return entry.facts.kind != FileKind::other && !(is_servers && entry.below == "/" + name);
    };
    const auto check = [](const TreeEntry& entry) -> Result<void> {
        if (refusal(entry.path, to_read) == std::errc::permission_denied)
            return fail("the server's user cannot read " + entry.path);
        // pg_basebackup gives a directory its mode before it fills it.
        const bool is_read_only = entry.facts.kind == FileKind::directory && (entry.facts.ownership.mode & 0200U) == 0;
        if (is_read_only && !names_in(entry.path).value_or(Paths{}).empty())
            return fail("the directory " + entry.path + " is read-only");
        return {};
    };
    const auto checked = walk_tree(resolved_path(copy.paths.data_dir), {.includes = is_sites, .visit = check});
    return checked ? "" : output::printable(checked.error().what);
}

Result<void> create_directory_like(const std::string& path, const std::string& model) {
    const auto facts = facts_of(model);
    if (!facts) return fail(system_error("could not read the mode of", model, facts.error().value()));
    if (auto made = create_missing_directory(path, 0700); !made) return made;
    return set_access(path, {.group = facts->ownership.group, .mode = facts->ownership.mode | 0700U});
}

}  // namespace pgcm::upgrade
