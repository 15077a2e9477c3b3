#pragma once
// The children of another process, and how much I/O a process has done.
#include <cstdint>
#include <vector>

namespace pgcm {

std::vector<int> child_processes(int pid);

// Bytes read and written since the process started. 0 if it is gone or may not be inspected.
std::uint64_t io_bytes(int pid);

}  // namespace pgcm
