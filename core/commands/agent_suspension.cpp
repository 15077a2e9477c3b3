#include "commands/agent_suspension.hpp"

#include "agent/recovery.hpp"
#include "os/files.hpp"

namespace pgcm::commands {

AgentSuspension::~AgentSuspension() {
    if (locks_.empty()) return;
    locks_.clear();
    (void)remove_file(agent::recovery_lock_path(state_dir_));
}

asio::awaitable<Result<void>> AgentSuspension::begin(std::string command, milliseconds timeout) {
    const SystemClock clock;
    const auto deadline = clock.now() + timeout;
    const std::vector paths{agent::recovery_lock_path(state_dir_), state_dir_ + "/watch.lock"};
    for (const auto& path : paths) {
        auto lock = FileLock::take(path, command);
        while (!lock && lock.error().code == ErrorCode::busy && clock.now() < deadline) {
            co_await server::pause_for(100ms);
            lock = FileLock::take(path, command);
        }
        if (!lock)
            co_return fail(lock.error().code, "could not suspend the local agent: " + lock.error().what,
                           "check `pgcm status`; if the agent is of an older release: systemctl restart pgcm-watch");
        locks_.push_back(std::move(*lock));
    }
    co_return Result<void>{};
}

}  // namespace pgcm::commands
