#include "os/file_transfer.hpp"

#include <fmt/format.h>

#include <filesystem>

#include "os/files.hpp"

namespace pgcm {

Result<void> transfer_file(const std::string& from, const std::string& to, FileTransfer method) {
    if (method == FileTransfer::clone) return clone_file(from, to);

    const bool links = method == FileTransfer::link;
    std::error_code error;
    if (links)
        std::filesystem::create_hard_link(from, to, error);
    else
        std::filesystem::copy_file(from, to, error);
    if (!error) return {};
    return fail(fmt::format("could not {} {} to {}: {}", links ? "link" : "copy", from, to, error.message()));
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
