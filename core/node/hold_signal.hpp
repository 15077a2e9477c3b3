#pragma once
// The files by which another process of this host holds the agent. The agent answers by releasing watch.lock, and acts
// again when the hold has ended and it has that lock back. These functions block on the disk.
#include <string>

namespace pgcm::node {

enum class HoldReason {
    // `recover` and `promote --force`. A lock, so the hold ends with the command. An agent under a lease complies only
    // while it sees no primary.
    promotion,
    // An upgrade or a restore. A file, so the hold outlasts the worker and a reboot.
    operation,
};

std::string hold_path(const std::string& state_dir, HoldReason reason);
bool is_held(const std::string& state_dir, HoldReason reason);

}  // namespace pgcm::node
