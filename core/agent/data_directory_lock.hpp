#pragma once
// One agent for each data directory, whatever its configuration file and state directory are.
#include <string>
#include <vector>

#include "model/error.hpp"
#include "os/lock.hpp"

namespace pgcm::agent {

// Locks a file beside the directory, which stays in place while a clone replaces the directory, and the directory
// itself, which covers mount points and a parent that is not writable. Neither is possible for a directory that only a
// container sees; the result is then empty. Error: busy, if another agent has either lock. Blocks.
Result<std::vector<FileLock>> lock_data_directory(const std::string& data_dir);
std::string agent_lock_file(const std::string& data_dir);

}  // namespace pgcm::agent
