#pragma once
// Puts on disk what another program, or a function named "unsynced", has written. Blocks.
// Like PostgreSQL's own sync, these skip what is missing and what this user may not read, such as lost+found.
#include <string>

#include "model/error.hpp"

namespace pgcm {

// The contents, owner and mode of a file or directory, but not its name. Skips symbolic links and special files.
Result<void> sync_file(const std::string& path);
// The same with its name, also that of a symbolic link.
Result<void> sync_entry(const std::string& path);
// What `path` leads to, and the directories above that on its file system, which may be new too.
Result<void> sync_path(const std::string& path);
// The same with everything below it, also on other file systems. Follows no symbolic link below `path`.
Result<void> sync_tree(const std::string& path);

// Asks the system to begin writing a regular file, so that a later sync has less to wait for.
void begin_writeback(const std::string& path);

}  // namespace pgcm
