#include "operation/agent_hold.hpp"

#include "os/clock.hpp"
#include "os/files.hpp"
#include "server/local_server.hpp"

namespace pgcm::operation {
namespace {

asio::awaitable<Result<FileLock>> wait_for_lock(std::string path, std::string holder, BootTime deadline) {
    auto lock = FileLock::take(path, holder);
    while (!lock && lock.error().code == ErrorCode::busy && SystemClock{}.now() < deadline) {
        co_await server::pause_for(10ms);
        lock = FileLock::take(path, holder);
    }
    if (lock) co_return lock;
    co_return fail(lock.error().code, "could not suspend the local agent: " + lock.error().what,
                   "check `pgcm status`; if the agent is of an older release: systemctl restart pgcm-watch");
}

}  // namespace

AgentHold::~AgentHold() {
    if (signal_lock_) (void)release();
}

asio::awaitable<Result<void>> AgentHold::begin(std::string holder, milliseconds timeout) {
    if (watch_lock_) co_return Result<void>{};

    const auto deadline = SystemClock{}.now() + timeout;
    const auto path = node::hold_path(state_dir_, reason_);
    if (reason_ == node::HoldReason::operation) {
        if (auto written = write_file(path, ""); !written) co_return written;
    } else if (!signal_lock_) {
        auto lock = co_await wait_for_lock(path, holder, deadline);
        if (!lock) co_return fail(lock.error());
        signal_lock_ = std::move(*lock);
    }

    const auto watch_path = state_dir_ + "/watch.lock";
    auto lock = co_await wait_for_lock(watch_path, holder, deadline);
    if (!lock) co_return fail(lock.error());
    watch_lock_ = std::move(*lock);
    co_return Result<void>{};
}

Result<void> AgentHold::release() {
    watch_lock_.reset();
    signal_lock_.reset();
    return remove_file(node::hold_path(state_dir_, reason_));
}

}  // namespace pgcm::operation
