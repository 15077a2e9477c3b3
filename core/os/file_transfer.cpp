#include "os/file_transfer.hpp"

#include <fmt/format.h>

#include <filesystem>

#include "os/files.hpp"
#include "os/sync.hpp"
#include "os/tree.hpp"

namespace pgcm {

Result<void> transfer_file(const std::string& from, const std::string& to, FileTransfer method) {
    return transfer_file_unsynced(from, to, method).and_then([&] { return sync_entry(to); });
}

Result<void> transfer_file_unsynced(const std::string& from, const std::string& to, FileTransfer method) {
    if (method == FileTransfer::clone) return clone_file_unsynced(from, to);

    const bool links = method == FileTransfer::link;
    std::error_code error;
    if (links)
        std::filesystem::create_hard_link(from, to, error);
    else
        std::filesystem::copy_file(from, to, error);
    if (!error) return {};
    return fail(fmt::format("could not {} {} to {}: {}", links ? "link" : "copy", from, to, error.message()));
}

Result<void> copy_durably(const std::string& from, const std::string& to) {
    const auto copy = [&](const TreeEntry& entry) -> Result<void> {
        const auto target = to + entry.below;
        auto error = refusal(entry.path, to_read);
        if (error) return fail(system_error("cannot copy", entry.path, error.value()));
        if (entry.facts.kind == FileKind::directory) return make_directory_unsynced(target, entry.facts.ownership.mode);
        return transfer_file_unsynced(entry.path, target, FileTransfer::copy).transform([&] {
            std::filesystem::last_write_time(target, std::filesystem::last_write_time(entry.path, error), error);
        });
    };
    if (const auto facts = facts_of(from); !facts)
        return fail(system_error("cannot copy", from, facts.error().value()));
    return walk_tree(from, {.follows = is_link, .visit = copy}).and_then([&] { return sync_tree(to); });
}

std::string existing_parent(std::string path) {
    while (!exists(path).value_or(true)) path = parent_of(path);
    return path;
}

std::uint64_t free_bytes_at(const std::string& path) {
    std::error_code error;
    const auto space = std::filesystem::space(existing_parent(path), error);
    return error ? 0 : space.available;
}

}  // namespace pgcm
