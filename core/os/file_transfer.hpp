#pragma once
// Gives a file a second name or a copy, as cheaply as its file system allows. Blocks.
#include <cstdint>
#include <string>

#include "model/error.hpp"

namespace pgcm {

// `clone` is a reflink: the two files share their blocks until one is written. After `link` they are one file.
enum class FileTransfer { clone, link, copy };

// `to` must not exist. It is on disk when the call returns.
Result<void> transfer_file(const std::string& from, const std::string& to, FileTransfer method);
// For many files, which the caller syncs together (sync.hpp).
Result<void> transfer_file_unsynced(const std::string& from, const std::string& to, FileTransfer method);
Result<void> clone_file_unsynced(const std::string& from, const std::string& to);
// Copies a file with its modification time, or the contents of a directory, and syncs the copy. Follows symbolic links.
Result<void> copy_durably(const std::string& from, const std::string& to);

// The path itself, or else the nearest directory above it that exists.
std::string existing_parent(std::string path);
// Equal for two paths on one file system. The path need not exist.
std::uint64_t file_system_of(const std::string& path);
std::uint64_t free_bytes_at(const std::string& path);

}  // namespace pgcm
