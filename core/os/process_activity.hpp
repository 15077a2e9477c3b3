#pragma once
// Tells a process that works silently from one that hangs.
#include <cstdint>
#include <string>
#include <vector>

#include "model/time.hpp"

namespace pgcm {

// Counters since the start of a process. What the system hides counts as zero.
struct ProcessActivity {
    std::uint64_t bytes = 0;  // read and written
    milliseconds cpu{0};
};
ProcessActivity activity_of(int pid);

// The sum for a process and all its descendants.
ProcessActivity activity_of_tree(int pid);

// Whether more was done within `interval` than keepalives, polling and log lines explain.
bool shows_progress(const ProcessActivity& before, const ProcessActivity& after, milliseconds interval);

// Names for what a process is working on. One that makes progress yields new names; one that retries yields the same.
// On Linux they are its open files and the WAL segment in its title. On Windows there is a new one for every 16 MiB
// that it reads or writes. Unlike the other functions here, it can hang with that process.
std::vector<std::string> work_items_of(int pid);

// The possibly truncated name of its program, also where the path is hidden. Empty: unknown.
std::string process_name(int pid);
// No process has it, not even a hidden one.
bool is_unused_pid(int pid);

struct ProcessLink {
    int pid = 0, parent = 0;
};
std::vector<ProcessLink> all_processes();

}  // namespace pgcm
