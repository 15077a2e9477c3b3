#include "server/data_directory/clone_directory.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>

#include "os/files.hpp"
#include "os/server_processes.hpp"

namespace pgcm::server {
namespace {

constexpr std::string_view old_suffix = ".pgcm-old-";
constexpr std::string_view own_prefix = "pgcm-";  // of a place that one copy alone has

std::string ready_path(const ServerFiles& place) {
    return real_place(place.data_dir) + ".pgcm-ready";
}

// Oldest first: the stamp sorts.
Result<std::vector<std::string>> old_directories(const std::string& data_dir) {
    // The server of a container lies where only its own programs see it.
    if (const auto there = exists(parent_of(data_dir)); there && !*there) return {};
    const auto names = names_in(parent_of(data_dir));
    if (!names) return fail(names.error());
    const auto prefix = base_name(data_dir) + std::string{old_suffix};
    std::vector<std::string> found;
    for (const auto& name : *names) {
        const auto stamp = name.starts_with(prefix) ? name.substr(prefix.size()) : "";
        if (!stamp.empty() && stamp.find_first_not_of("0123456789TZ-") == std::string::npos)
            found.push_back(parent_of(data_dir) + "/" + name);
    }
    return found;
}

Result<void> empty_directory(const std::string& path) {
    const auto names = names_in(path);
    if (!names) return fail(names.error());
    for (const auto& name : *names)
        if (name != "lost+found")
            if (auto removed = remove_tree(path + "/" + name); !removed) return removed;
    return sync_directory(path);
}

// Where a link of the data directory leads to; empty: it is none, or leads to nothing.
std::string outside(const std::string& path) {
    return is_link(path) && exists(path).value_or(false) ? real_place(path) : "";
}

// What lies outside and belongs to this copy alone. Another server of this machine may share a tablespace's place that
// a person chose, as a standby that replayed CREATE TABLESPACE does: there nothing is removed.
Result<void> remove_outside(const std::string& directory) {
    for (const auto& name : names_in(directory + "/pg_tblspc").value_or(std::vector<std::string>{}))
        if (const auto place = outside(directory + "/pg_tblspc/" + name); base_name(place).starts_with(own_prefix))
            if (auto removed = remove_tree(place); !removed) return removed;
    const auto wal = outside(directory + "/pg_wal");
    if (wal.empty()) return {};
    if (base_name(wal).starts_with(own_prefix)) return remove_tree(wal);
    const auto names = names_in(wal);
    if (!names) return fail(names.error());
    for (const auto& name : *names)
        if (name != "lost+found" && !name.starts_with(own_prefix))
            if (auto removed = remove_tree(wal + "/" + name); !removed) return removed;
    return sync_directory(wal);
}

Result<void> remove_copy(const std::string& directory) {
    if (auto removed = remove_outside(directory); !removed) return removed;
    return remove_tree(directory);
}

}  // namespace

std::string own_place(const std::string& chosen, const std::string& stamp) {
    const auto place = without_trailing_slash(chosen);
    const bool is_own = base_name(place).starts_with(own_prefix);
    return fmt::format("{}/{}{}", is_own ? parent_of(place) : place, own_prefix, stamp);
}

Result<void> move_wal(const std::string& directory, const std::string& to) {
    const auto wal = directory + "/pg_wal";
    if (is_link(wal)) return {};
    std::error_code error;
    std::filesystem::create_directories(to, error);
    if (!error) std::filesystem::copy(wal, to, std::filesystem::copy_options::recursive, error);
    if (error) return fail(fmt::format("cannot copy {} to {}: {}", wal, to, error.message()));
    std::filesystem::permissions(to, std::filesystem::perms::owner_all, error);
    if (auto removed = remove_tree(wal); !removed) return removed;
    std::filesystem::create_directory_symlink(to, wal, error);
    if (error) return fail(fmt::format("could not create the symbolic link {}: {}", wal, error.message()));
    return sync_directory(directory);
}

std::string clone_path(const ServerFiles& place) {
    return real_place(place.data_dir) + ".pgcm-new";
}

std::string clone_obstacle(const ServerFiles& place) {
    const auto data_dir = real_place(place.data_dir);
    const auto mounts = mount_points();
    if (std::find(mounts.begin(), mounts.end(), data_dir) != mounts.end())
        return data_dir + " is a mount point and cannot be renamed";
    if (const auto inside = mount_point_inside(place); !inside.empty())
        return inside + " is a mount point inside the data directory, and a clone beside would not keep it";
    if (refusal(parent_of(data_dir), to_write | to_run))
        return fmt::format("{} is not writable by the server's user", parent_of(data_dir));
    const auto wal = data_dir + "/pg_wal";
    if (is_link(wal) && refusal(real_place(wal), to_write | to_run))
        return fmt::format("{} is not writable by the server's user", real_place(wal));
    return {};
}

std::string mount_point_inside(const ServerFiles& place) {
    const auto inside = real_place(place.data_dir) + "/";
    for (auto& point : mount_points())
        if (point.starts_with(inside)) return point;
    return {};
}

bool is_restored_in_part(const ServerFiles& place) {
    const auto clone = clone_path(place);
    const auto tablespaces = names_in(clone + "/pg_tblspc");
    // pgBackRest removes this file when it is done. What lies outside has another place with each copy.
    return exists(clone + "/backup.manifest").value_or(false) && (!tablespaces || tablespaces->empty()) &&
           !is_link(clone + "/pg_wal");
}

Result<void> discard_clone(const ServerFiles& place) {
    if (auto removed = remove_copy(clone_path(place)); !removed) return removed;
    const auto standing = exists(real_place(place.data_dir));
    if (!standing) return fail(standing.error());
    // Without a data directory a complete clone is all there is: finish_swap() puts it in place.
    return *standing ? remove_copy(ready_path(place)) : Result<void>{};
}

Result<void> accept_clone(const ServerFiles& place) {
    if (auto removed = remove_tree(ready_path(place)); !removed) return removed;
    return rename_durably(clone_path(place), ready_path(place));
}

Result<void> swap_in(const ServerFiles& place, const std::string& stamp) {
    const auto data_dir = real_place(place.data_dir);
    const auto ready = exists(ready_path(place));
    if (!ready) return fail(ready.error());
    if (!*ready) return fail("there is no complete clone at " + ready_path(place));
    if (auto idle = refuse_if_running(place); !idle) return idle;
    const auto standing = exists(data_dir);
    if (!standing) return fail(standing.error());
    if (*standing) {
        auto old_path = data_dir + std::string{old_suffix} + stamp;
        for (int i = 2; exists(old_path).value_or(true); ++i)
            old_path = fmt::format("{}{}{}-{}", data_dir, old_suffix, stamp, i);
        if (auto moved = rename_durably(data_dir, old_path); !moved) return moved;
    }
    return rename_durably(ready_path(place), data_dir);
}

Result<bool> finish_swap(const ServerFiles& place) {
    const auto data_dir = real_place(place.data_dir);
    const auto standing = exists(data_dir);
    const auto ready = exists(ready_path(place));
    if (!standing || !ready) return fail(standing ? ready.error() : standing.error());
    if (*standing || !*ready) return false;
    if (auto moved = rename_durably(ready_path(place), data_dir); !moved) return fail(moved.error());
    return true;
}

Result<int> discard_old(const ServerFiles& place, bool keep_first) {
    const auto data_dir = real_place(place.data_dir);
    auto found = old_directories(data_dir);
    if (!found) return fail(found.error());
    if (keep_first && !found->empty()) found->erase(found->begin());
    for (const auto& path : *found)
        if (auto removed = remove_copy(path); !removed) return fail(removed.error());
    if (!found->empty())
        if (auto synced = sync_directory(parent_of(data_dir)); !synced) return fail(synced.error());
    return static_cast<int>(found->size());
}

Result<void> empty_in_place(const ServerFiles& place) {
    const auto data_dir = real_place(place.data_dir);
    if (auto idle = refuse_if_running(place); !idle) return idle;
    if (auto made = make_directory(data_dir); !made) return made;
    if (auto removed = remove_outside(data_dir); !removed) return removed;
    return empty_directory(data_dir);
}

}  // namespace pgcm::server
