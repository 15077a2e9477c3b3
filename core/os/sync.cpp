#include "os/sync.hpp"

#include "os/file_transfer.hpp"
#include "os/files.hpp"
#include "os/removal.hpp"
#include "os/tree.hpp"

namespace pgcm {

Result<void> sync_entry(const std::string& path) {
    return sync_file(path).and_then([&] { return sync_file(real_place(parent_of(path))); });
}

Result<void> sync_path(const std::string& path) {
    for (auto place = resolved_path(path);; place = parent_of(place)) {
        if (auto synced = sync_file(place); !synced) return synced;
        const auto parent = parent_of(place);
        if (parent == place || file_system_of(parent) != file_system_of(place)) return {};
    }
}

Result<void> sync_tree(const std::string& path) {
    const auto place = resolved_path(path);
    const auto begin = [](const TreeEntry& entry) -> Result<void> {
        if (entry.facts.kind == FileKind::regular) begin_writeback(entry.path);
        return {};
    };
    const auto sync = [](const TreeEntry& entry) { return sync_file(entry.path); };
    if (auto begun = walk_tree(place, {.visit = begin}); !begun) return begun;
    if (auto synced = walk_tree(place, {.visit = sync}); !synced) return synced;
    return sync_path(place);
}

}  // namespace pgcm
