#include "node/hold_signal.hpp"

#include "os/files.hpp"
#include "os/lock.hpp"

namespace pgcm::node {

std::string hold_path(const std::string& state_dir, HoldReason reason) {
    return state_dir + (reason == HoldReason::operation ? "/upgrade.hold" : "/recover.lock");
}

bool is_held(const std::string& state_dir, HoldReason reason) {
    const auto path = hold_path(state_dir, reason);
    if (!exists(path).value_or(false)) return false;
    if (reason == HoldReason::operation) return true;

    const auto lock = FileLock::take(path, "watch");
    return !lock && lock.error().code == ErrorCode::busy;
}

}  // namespace pgcm::node
