#pragma once
// Keeps the local agent from acting, while a command or an upgrade runs the server.
#include <boost/asio/awaitable.hpp>
#include <optional>

#include "model/time.hpp"
#include "node/hold_signal.hpp"
#include "os/lock.hpp"

namespace pgcm::operation {

namespace asio = boost::asio;

class AgentHold {
  public:
    AgentHold(std::string state_dir, node::HoldReason reason) : state_dir_(std::move(state_dir)), reason_(reason) {}
    // Releases the agent, unless the hold is to outlast the process.
    ~AgentHold();
    AgentHold(const AgentHold&) = delete;
    AgentHold& operator=(const AgentHold&) = delete;

    // Returns when no agent acts; can be repeated. Others see `holder` as the owner of the locks. Error: busy.
    asio::awaitable<Result<void>> begin(std::string holder, milliseconds timeout);
    // Also ends a hold that an earlier process has begun.
    Result<void> release();

  private:
    std::string state_dir_;
    node::HoldReason reason_;
    std::optional<FileLock> signal_lock_;
    std::optional<FileLock> watch_lock_;
};

}  // namespace pgcm::operation
