#include "server/data_directory/clone_directory.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "os/clock.hpp"
#include "os/file_transfer.hpp"
#include "os/files.hpp"
#include "os/server_processes.hpp"
#include "server/data_directory/mounted_swap.hpp"
#include "server/data_directory/own_files.hpp"
#include "server/data_directory/used_places.hpp"

namespace pgcm::server {
namespace {

constexpr std::string_view own_prefix = "pgcm-";  // of a place that one copy alone has

// What follows the prefix and a file_stamp(); nothing if the name does not begin with them.
std::optional<std::string> after_stamp(const std::string& name, std::string_view prefix) {
    constexpr std::string_view form = "00000000T000000Z";
    if (!name.starts_with(prefix)) return std::nullopt;
    auto stamp = name.substr(prefix.size(), form.size());
    const auto is_digit = [](char c) { return c >= '0' && c <= '9'; };
    std::ranges::replace_if(stamp, is_digit, '0');
    if (stamp != form) return std::nullopt;
    return name.substr(prefix.size() + form.size());
}

// A site may have called its own directory "pgcm-fast". A drill names its places after the tablespaces.
bool is_own_place(const std::string& path) {
    const auto name = base_name(path);
    return after_stamp(name, own_prefix) || name.starts_with(fmt::format("{}tablespace-", own_prefix));
}

std::string copy_path(const std::string& data_dir, std::string_view name) {
    if (is_mount_point(data_dir)) return fmt::format("{}/{}{}", data_dir, inner_copy_prefix, name);
    return fmt::format("{}.pgcm-{}", data_dir, name);
}

std::string ready_path(const ServerFiles& place) {
    return copy_path(real_place(place.data_dir), "ready");
}

std::string keep_old_marker(const ServerFiles& place) {
    return place.state_dir + "/keep-old";
}

std::string unused_path(const std::string& wanted) {
    auto path = wanted;
    for (int i = 2; exists(path).value_or(false); ++i) path = fmt::format("{}-{}", wanted, i);
    return path;
}

std::string unused_old_path(const std::string& data_dir, const std::string& stamp) {
    return unused_path(copy_path(data_dir, "old-" + stamp));
}

// Oldest first: the stamp sorts.
Result<std::vector<std::string>> old_directories(const std::string& data_dir) {
    const auto unstamped = copy_path(data_dir, "old-");
    const auto folder = parent_of(unstamped), prefix = base_name(unstamped);
    // The server of a container lies where only its own programs see it.
    if (const auto there = exists(folder); there && !*there) return {};
    const auto names = names_in(folder);
    if (!names) return fail(names.error());
    std::vector<std::string> found;
    for (const auto& name : *names) {
        const auto stamp = name.starts_with(prefix) ? name.substr(prefix.size()) : "";
        if (!stamp.empty() && stamp.find_first_not_of("0123456789TZ-") == std::string::npos)
            found.push_back(fmt::format("{}/{}", folder, name));
    }
    return found;
}

// Where a link of the data directory leads to; empty: it is none, or leads to nothing.
std::string outside(const std::string& path) {
    return is_link(path) && exists(path).value_or(false) ? real_place(path) : "";
}

// What lies outside and belongs to this copy alone. Another server of this machine may share a tablespace's place that
// a person chose, as a standby that replayed CREATE TABLESPACE does: there nothing is removed.
Result<void> remove_outside(const ServerFiles& server, const std::string& directory, Paths in_use) {
    // An interrupted removal has deleted PG_VERSION. Without any version, the files of all versions are kept.
    const int major = major_version(directory).value_or(major_version(server.data_dir).value_or(0));
    for (const auto& link : tablespace_links(directory)) {
        const auto place = outside(link);
        if (!is_own_place(place)) continue;
        // Until `pgcm upgrade --finish`, the other version's copy has its files there too.
        std::ranges::copy(foreign_data_in(place, major), std::back_inserter(in_use));
        if (const auto kept = remove_unused(place, in_use); !kept) return fail(kept.error());
    }

    const auto wal = outside(directory + "/pg_wal");
    if (wal.empty() || !exists(wal).value_or(true)) return {};
    std::ranges::copy(foreign_entries_in_wal(wal), std::back_inserter(in_use));
    const auto kept = is_own_place(wal) ? remove_unused(wal, in_use) : empty_directory(wal, in_use);
    return kept.transform([](const Paths&) {});
}

Result<void> remove_copy(const ServerFiles& place, const std::string& directory) {
    if (!exists(directory).value_or(true)) return {};
    const auto in_use = places_in_use(place);
    if (auto removed = remove_outside(place, directory, in_use); !removed) return removed;

    const auto kept = remove_unused(directory, in_use);
    if (!kept) return fail(kept.error());
    if (kept->empty()) return {};
    return fail(ErrorCode::refused,
                fmt::format("cannot remove {}: {} is in use, or a mount point", directory, kept->front()),
                "move it out of that directory");
}

}  // namespace

std::string own_place(const std::string& chosen, const std::string& stamp) {
    const auto place = without_trailing_slash(chosen);
    return fmt::format("{}/{}{}", is_own_place(place) ? parent_of(place) : place, own_prefix, stamp);
}

std::string place_for_clone(const ServerFiles& place, const std::string& chosen, const std::string& stamp) {
    const auto data_dir = resolved_path(place.data_dir), resolved = resolved_path(chosen);
    if (!is_within(resolved, data_dir)) return own_place(chosen, stamp);
    return own_place(data_dir + ".linked" + resolved.substr(data_dir.size()), stamp);
}

std::string wal_place_for_clone(const ServerFiles& place, const std::string& wal, const std::string& stamp,
                                bool in_place) {
    // pg_basebackup needs an empty directory.
    const bool is_reusable = in_place && foreign_entries_in_wal(wal).empty() &&
                             !is_within(resolved_path(wal), resolved_path(place.data_dir));
    return is_reusable ? wal : place_for_clone(place, wal, stamp);
}

Result<void> move_wal(const std::string& directory, const std::string& to) {
    const auto wal = directory + "/pg_wal";
    if (is_link(wal)) return {};
    if (auto made = make_directories(to); !made) return made;
    if (auto copied = copy_durably(wal, to); !copied) return copied;
    (void)set_mode(to, 0700);  // an existing directory may belong to another user
    return remove_tree(wal).and_then([&] { return make_symlink(to, wal); });
}

std::string clone_path(const ServerFiles& place) {
    return copy_path(real_place(place.data_dir), "new");
}

std::string clone_obstacle(const ServerFiles& place) {
    const auto data_dir = real_place(place.data_dir);
    if (const auto inside = mount_point_inside(place); !inside.empty())
        return inside + " is a mount point inside the data directory, and a clone beside would not keep it";
    if (is_mount_point(data_dir)) {
        if (auto obstacle = mounted_swap_obstacle(data_dir); !obstacle.empty()) return obstacle;
    } else if (refusal(parent_of(data_dir), to_write | to_run)) {
        return fmt::format("{} is not writable by the server's user", parent_of(data_dir));
    }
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
    if (auto removed = remove_copy(place, clone_path(place)); !removed) return removed;
    const auto data_dir = real_place(place.data_dir);
    const auto standing = exists(is_mount_point(data_dir) ? data_dir + "/PG_VERSION" : data_dir);
    if (!standing) return fail(standing.error());
    // Without a data directory a complete clone is all there is: finish_swap() puts it in place.
    return *standing ? remove_copy(place, ready_path(place)) : Result<void>{};
}

Result<void> accept_clone(const ServerFiles& place) {
    if (auto removed = remove_copy(place, ready_path(place)); !removed) return removed;
    return rename_durably(clone_path(place), ready_path(place));
}

Result<void> swap_in(const ServerFiles& place, const std::string& stamp, bool keeps_old) {
    const auto data_dir = real_place(place.data_dir);
    const auto ready = exists(ready_path(place));
    if (!ready) return fail(ready.error());
    if (!*ready) return fail("there is no complete clone at " + ready_path(place));
    if (auto idle = refuse_if_running(place); !idle) return idle;
    if (auto safe = refuse_if_shared(place); !safe) return safe;
    const auto standing = exists(data_dir);
    if (!standing) return fail(standing.error());
    if (*standing) {
        if (auto adopted = adopt_own_files(place, ready_path(place)); !adopted) return adopted;
        if (keeps_old)
            if (auto noted = write_file(keep_old_marker(place), ""); !noted) return noted;
        const auto old_path = unused_old_path(data_dir, stamp);
        if (is_mount_point(data_dir)) return swap_mounted(data_dir, old_path);
        if (auto moved = rename_durably(data_dir, old_path); !moved) return moved;
    }
    return rename_durably(ready_path(place), data_dir);
}

Result<bool> finish_swap(const ServerFiles& place) {
    const auto data_dir = real_place(place.data_dir);
    if (is_mounted_swap_unfinished(data_dir))
        return swap_mounted(data_dir, unused_old_path(data_dir, file_stamp(SystemClock{}.wall()))).transform([] {
            return true;
        });

    const auto standing = exists(data_dir);
    const auto ready = exists(ready_path(place));
    if (!standing || !ready) return fail(standing ? ready.error() : standing.error());
    if (*standing || !*ready) return false;
    if (auto moved = rename_durably(ready_path(place), data_dir); !moved) return fail(moved.error());
    return true;
}

Result<int> discard_old(const ServerFiles& place, bool keep_first) {
    if (exists(keep_old_marker(place)).value_or(true))
        if (const auto kept = keep_old(place); !kept) return fail(kept.error());

    const auto data_dir = real_place(place.data_dir);
    auto found = old_directories(data_dir);
    if (!found) return fail(found.error());
    if (keep_first && !found->empty()) found->erase(found->begin());
    for (const auto& path : *found)
        if (auto removed = remove_copy(place, path); !removed) return fail(removed.error());
    return static_cast<int>(found->size());
}

Result<void> keep_old(const ServerFiles& place) {
    const auto found = old_directories(real_place(place.data_dir));
    if (!found) return fail(found.error());
    auto done = found->empty() ? Result<void>{}
                               : rename_durably(found->front(), unused_path(side_copy_path(place, suspect_copy)));
    return done.and_then([&] { return remove_file(keep_old_marker(place)); });
}

std::string side_copy_path(const ServerFiles& place, const std::string& name) {
    return copy_path(real_place(place.data_dir), name);
}

Result<std::vector<std::string>> side_copy_names(const ServerFiles& place, const std::string& prefix) {
    const auto pattern = side_copy_path(place, prefix);
    return names_in(parent_of(pattern)).transform([&](const std::vector<std::string>& entries) {
        std::vector<std::string> names;
        for (const auto& entry : entries)
            if (entry.starts_with(base_name(pattern)))
                names.push_back(prefix + entry.substr(base_name(pattern).size()));
        return names;
    });
}

Result<std::vector<std::string>> kept_copy_names(const ServerFiles& place) {
    return side_copy_names(place, std::string{kept_copy_prefix}).transform([](std::vector<std::string> names) {
        std::erase_if(names, [](const std::string& name) {
            const auto suffix = after_stamp(name, kept_copy_prefix);
            return suffix != "" && suffix != abandoned_suffix;
        });
        return names;
    });
}

Result<void> remove_side_copy(const ServerFiles& place, const std::string& name) {
    return remove_copy(place, side_copy_path(place, name));
}

Result<void> swap_side_copies(const ServerFiles& place, const std::string& incoming, const std::string& outgoing) {
    const auto data_dir = real_place(place.data_dir);
    const auto from = side_copy_path(place, incoming), to = side_copy_path(place, outgoing);
    const auto is_waiting = exists(from), has_left = exists(to);
    if (!is_waiting || !has_left) return fail(is_waiting ? has_left.error() : is_waiting.error());
    const bool is_inside = is_mount_point(data_dir);
    const bool is_complete = !*is_waiting && *has_left && !(is_inside && is_mounted_swap_unfinished(data_dir));
    // An earlier call may have been killed between its last rename and the sync.
    if (is_complete) return sync_directory(parent_of(to));
    if (!*is_waiting && !is_inside) return fail("there is no copy at " + from);

    auto done = refuse_if_running(place);
    if (done && *is_waiting && !*has_left) done = refuse_if_shared(place);
    if (!is_inside) {
        if (done && !*has_left) done = rename_durably(data_dir, to);
        return done.and_then([&] { return rename_durably(from, data_dir); });
    }

    if (done && *is_waiting) done = remove_copy(place, ready_path(place));
    if (done && *is_waiting) done = rename_durably(from, ready_path(place));
    return done.and_then([&] { return swap_mounted(data_dir, to); });
}

Result<void> empty_in_place(const ServerFiles& place) {
    const auto data_dir = real_place(place.data_dir);
    if (auto idle = refuse_if_running(place); !idle) return idle;
    if (auto made = make_directory(data_dir); !made) return made;
    if (auto safe = refuse_if_shared(place); !safe) return safe;
    if (const auto kept = kept_copies_inside(data_dir); !kept.empty())
        return fail(ErrorCode::refused, fmt::format("cannot empty {}: it holds the copy {}", data_dir, kept.front()));

    if (auto saved = set_own_files_aside(place); !saved) return saved;

    auto in_use = places_of_other_servers(data_dir);
    in_use.insert(in_use.end(), {data_dir + "/lost+found", place.state_dir});
    if (auto removed = remove_outside(place, data_dir, in_use); !removed) return removed;
    return empty_directory(data_dir, in_use).transform([](const Paths&) {});
}

}  // namespace pgcm::server
