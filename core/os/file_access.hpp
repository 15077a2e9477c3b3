#pragma once
// Who may use an existing file or directory. Blocks.
#include "os/files.hpp"

namespace pgcm {

// Gives it that mode, whatever the umask, and that group if this user is a member. The owner stays, and so does a file
// of another user. Not being there is fine. A change is synced. Does nothing on Windows.
Result<void> set_access(const std::string& path, const Ownership& wanted);
// For many files, which the caller syncs together. Returns whether the file differed.
Result<bool> set_access_unsynced(const std::string& path, const Ownership& wanted);

}  // namespace pgcm
