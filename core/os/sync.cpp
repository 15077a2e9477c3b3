#include "os/sync.hpp"

#include "os/file_transfer.hpp"
#include "os/files.hpp"
#include "os/removal.hpp"

namespace pgcm {
namespace {

enum class SyncPass { writeback, sync };

Result<void> sync_recursively(const std::string& path, SyncPass pass) {
    const auto kind = facts_of(path, Links::themselves).value_or(FileFacts{}).kind;
    if (kind == FileKind::directory && refusal(path, to_read) != std::errc::permission_denied) {
        const auto names = names_in(path);
        if (!names) return fail(names.error());
        for (const auto& name : *names)
            if (auto synced = sync_recursively(path + "/" + name, pass); !synced) return synced;
    }

    if (pass == SyncPass::sync) return sync_file(path);
    if (kind == FileKind::regular) begin_writeback(path);
    return {};
}

}  // namespace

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
    for (const auto pass : {SyncPass::writeback, SyncPass::sync})
        if (auto synced = sync_recursively(place, pass); !synced) return synced;
    return sync_path(place);
}

}  // namespace pgcm
