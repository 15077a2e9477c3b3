#pragma once
// Keeps the local agent from fencing a server that a command promotes, until the promotion marker is written.
#include "commands/shared.hpp"
#include "os/lock.hpp"

namespace pgcm::commands {

// The agent resumes when this is destroyed, or when the process dies.
class AgentSuspension {
  public:
    explicit AgentSuspension(std::string state_dir) : state_dir_(std::move(state_dir)) {}
    ~AgentSuspension();
    AgentSuspension(const AgentSuspension&) = delete;
    AgentSuspension& operator=(const AgentSuspension&) = delete;

    // Returns when no agent acts. Error: busy. An agent under a lease complies only while it sees no primary.
    asio::awaitable<Result<void>> begin(std::string command, milliseconds timeout);

  private:
    std::string state_dir_;
    std::vector<FileLock> locks_;
};

}  // namespace pgcm::commands
