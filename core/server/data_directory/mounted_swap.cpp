#include "server/data_directory/mounted_swap.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "os/files.hpp"
#include "server/data_directory/used_places.hpp"

namespace pgcm::server {
namespace {

enum class VersionFile { first, last };

std::string inner_path(const std::string& data_dir, std::string_view name) {
    return fmt::format("{}/{}{}", data_dir, inner_copy_prefix, name);
}

// Without the copies, the file by which the agent tests the disk, and lost+found.
Result<Paths> movable_names(const std::string& directory) {
    return names_in(directory).transform([](Paths names) {
        std::erase_if(names,
                      [](const std::string& name) { return name.starts_with("pgsql_tmp") || name == "lost+found"; });
        return names;
    });
}

// A directory gets a new parent only while it is writable.
Result<void> move_entry(const std::string& from, const std::string& to) {
    const auto facts = pgcm::facts_of(from, Links::themselves);
    if (!facts || facts->kind != FileKind::directory || !refusal(from, to_write)) return rename_durably(from, to);

    const auto mode = facts->ownership.mode;
    (void)set_mode(from, mode | 0200U);
    return rename_durably(from, to).transform([&] { (void)set_mode(to, mode); });
}

Result<void> move_entries(const std::string& from, const std::string& to, VersionFile order) {
    auto names = movable_names(from);
    if (!names) return fail(names.error());
    std::stable_partition(names->begin(), names->end(), [&](const std::string& name) {
        return (name == "PG_VERSION") == (order == VersionFile::first);
    });

    for (const auto& name : *names)
        if (auto moved = move_entry(fmt::format("{}/{}", from, name), fmt::format("{}/{}", to, name)); !moved)
            return moved;
    return sync_directory(from);
}

}  // namespace

std::string mounted_swap_obstacle(const std::string& data_dir) {
    if (refusal(data_dir, to_write | to_run)) return data_dir + " is not writable by the server's user";
    for (const auto& name : movable_names(data_dir).value_or(Paths{})) {
        const auto path = fmt::format("{}/{}", data_dir, name);
        const auto facts = pgcm::facts_of(path, Links::themselves);
        const bool is_locked = facts && facts->kind == FileKind::directory && refusal(path, to_write);
        if (is_locked && owner_name(path) != owner_name(data_dir))
            return path + " belongs to another user, and cannot be moved";
    }
    return {};
}

bool is_mounted_swap_unfinished(const std::string& data_dir) {
    if (exists(inner_path(data_dir, "incoming")).value_or(false)) return true;
    return exists(inner_path(data_dir, "ready")).value_or(false) && !exists(data_dir + "/PG_VERSION").value_or(true);
}

Result<void> swap_mounted(const std::string& data_dir, const std::string& old_path) {
    const auto ready = inner_path(data_dir, "ready");
    const auto outgoing = inner_path(data_dir, "outgoing");
    const auto incoming = inner_path(data_dir, "incoming");

    Result<void> done;
    if (exists(ready).value_or(true)) {
        done = make_directory(outgoing);
        if (done) done = move_entries(data_dir, outgoing, VersionFile::first);
        if (done) done = rename_durably(ready, incoming);
    }
    if (done && exists(outgoing).value_or(true)) done = rename_durably(outgoing, old_path);
    if (!done) return done;

    // PostgreSQL refuses the mode that a new file system has.
    const auto clone = pgcm::facts_of(incoming);
    if (!clone) return fail(system_error("cannot set the mode of", data_dir, clone.error().value()));
    if (auto set = set_mode(data_dir, clone->ownership.mode); !set) return set;
    return move_entries(incoming, data_dir, VersionFile::last).and_then([&] { return remove_tree(incoming); });
}

}  // namespace pgcm::server
