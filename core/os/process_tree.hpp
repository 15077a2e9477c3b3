#pragma once
// Finds what another process runs, such as the restore_command of a startup process.
#include <vector>

namespace pgcm {

// The children of a single-threaded process. On Linux this is much cheaper than all_processes().
std::vector<int> child_processes(int pid);

}  // namespace pgcm
