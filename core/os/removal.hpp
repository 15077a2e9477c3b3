#pragma once
// The only recursive removal in pgcm; remove_tree() of files.hpp is its form for pgcm's own directories. Blocks.
#include <string>
#include <vector>

#include "model/error.hpp"

namespace pgcm {

using Paths = std::vector<std::string>;

// Removes `path` and what is below it, also if read-only, and follows no symbolic link. It keeps:
//   - every mount point with its contents, also a bind mount;
//   - what a path of `in_use` leads to, under any name, with its contents;
//   - the directories and symbolic links on the way there.
// Returns the mount points and used places that it kept. A missing `path` is no error. The removal is synced.
Result<Paths> remove_unused(const std::string& path, const Paths& in_use);
// The same for the contents of a directory, which may be a mount point.
Result<Paths> empty_directory(const std::string& directory, const Paths& in_use);

// With all symbolic links followed. The path need not exist.
std::string resolved_path(const std::string& path);
// Whether `path` is `directory` or below it. Compares only the names.
bool is_within(const std::string& path, const std::string& directory);
bool is_mount_point(const std::string& path);

// Of the PostgreSQL servers that run on this host, as far as this user can see their processes.
Paths running_data_directories();

}  // namespace pgcm
