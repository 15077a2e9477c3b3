#include <algorithm>

#include "os/files.hpp"
#include "server/data_directory/data_directory.hpp"
#include "server/data_directory/own_address.hpp"
#include "server/data_directory/own_files.hpp"
#include "server/data_directory/used_places.hpp"

namespace pgcm::server {
namespace {

std::string saved_set(const ServerFiles& place) {
    return place.state_dir + "/configuration";
}

struct Kept {
    std::string name;  // relative to the data directory
    std::string text;
    Ownership ownership;
};

// Only root can give a file to another user or group. PostgreSQL refuses a key of its own that others may read.
Ownership ownership_of_copy(const Ownership& original, const std::string& directory) {
    const auto folder = pgcm::facts_of(directory);
    if (!folder || is_superuser()) return original;
    const auto& owner = folder->ownership;
    if (original.user == owner.user && original.group == owner.group) return original;
    return {owner.user, owner.group, (original.mode & 0700U) | 0400U};
}

// Symbolic links are left out: what they point to lies elsewhere and is nobody's to replace.
Result<std::vector<Kept>> configuration_in(const std::string& directory) {
    std::vector<Kept> kept;
    for (const std::string prefix : {"", "conf.d/"}) {
        const auto folder = directory + "/" + prefix.substr(0, prefix.find('/'));
        const auto folder_facts = facts_of(folder, Links::themselves);
        if (!prefix.empty() && (!folder_facts || folder_facts->kind != FileKind::directory)) continue;
        const auto names = names_in(folder);
        if (!names) return fail(names.error());
        for (const auto& name : *names) {
            const auto path = folder + "/" + name;
            const auto facts = facts_of(path, Links::themselves);
            if (!is_configuration(name) || !facts || facts->kind != FileKind::regular) continue;
            const auto text = read_file(path);
            if (!text) return fail(text.error());
            if (*text) kept.push_back({prefix + name, **text, ownership_of_copy(facts->ownership, directory)});
        }
    }
    return kept;
}

Result<void> write_set(const std::vector<Kept>& kept, const std::string& directory) {
    for (const auto& file : kept) {
        const auto path = directory + "/" + file.name;
        if (file.name.contains('/'))
            if (auto made = make_directory(parent_of(path)); !made) return made;
        if (auto written = write_file(path, file.text, file.ownership); !written) return written;
    }
    return {};
}

Result<void> install_set(const std::vector<Kept>& kept, const ServerFiles& place, const std::string& directory) {
    const bool has_main_file = std::ranges::contains(kept, "postgresql.conf", &Kept::name);
    return write_set(kept, directory).and_then([&] {
        return has_main_file ? Result<void>{} : restore_own_address(place.state_dir, directory);
    });
}

}  // namespace

Result<void> save_configuration(const ServerFiles& place) {
    const auto marked = is_marked_rewinding(place);
    if (!marked) return fail(marked.error());
    const auto target = saved_set(place);
    const auto there = exists(target);
    if (!there) return fail(there.error());
    if (*marked && *there) return {};
    if (!*marked)
        if (auto discarded = discard_own_files(place); !discarded) return discarded;
    const auto kept = configuration_in(place.data_dir);
    if (!kept) return fail(kept.error());
    const auto temporary = target + ".tmp";
    if (auto removed = remove_tree(temporary); !removed) return removed;
    if (auto made = make_directory(temporary); !made) return made;
    if (auto written = write_set(*kept, temporary); !written) return written;
    if (auto removed = remove_tree(target); !removed) return removed;
    return rename_durably(temporary, target);
}

Result<void> restore_configuration(const ServerFiles& place, const std::string& directory) {
    const auto kept = configuration_in(saved_set(place));
    if (!kept) return fail(kept.error());
    return install_set(*kept, place, directory);
}

Result<void> discard_configuration(const ServerFiles& place) {
    if (auto removed = remove_tree(saved_set(place)); !removed) return removed;
    return discard_own_files(place).and_then([&] { return discard_wal(place); });
}

Result<void> adopt_configuration(const ServerFiles& place, const std::string& directory) {
    const auto marked = is_marked_rewinding(place);
    if (!marked) return fail(marked.error());
    const auto there = exists(saved_set(place));
    if (*marked && there && *there) return restore_configuration(place, directory);
    const auto present = exists(place.data_dir);  // perhaps with nothing but the configuration for a new server
    if (!present) return fail(present.error());
    if (!*present) return install_set({}, place, directory);
    const auto kept = configuration_in(place.data_dir);
    if (!kept) return fail(kept.error());
    return install_set(*kept, place, directory);
}

}  // namespace pgcm::server
