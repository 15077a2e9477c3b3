#pragma once
// Stops a server by signals: a fast shutdown, then an immediate one, then SIGKILL. Needs no disk and no child process.
#include "model/time.hpp"
#include "os/process.hpp"
#include "os/server_processes.hpp"

namespace pgcm::server {

class Shutdown {
  public:
    // Both outlive this object.
    Shutdown(const ServedDirectory& directory, const Clock& clock) : directory_(directory), clock_(clock) {}

    // Returns when no process of the server is left. Error: timeout, when one is left at `give_up_at`.
    asio::awaitable<Result<void>> bring_down(BootTime immediate_at, BootTime kill_at, BootTime give_up_at);
    // Sends no signal. True when no process is left within the timeout.
    asio::awaitable<bool> wait_gone(milliseconds timeout);
    // True only when it is certain that no process is left.
    bool gone() const;

  private:
    asio::awaitable<void> one_ends_before(BootTime limit);
    std::vector<int> processes() const { return server_processes(directory_); }
    void shut_down_fast(const std::vector<int>& running) const;

    const ServedDirectory& directory_;
    const Clock& clock_;
};

// Stops these servers because their host shuts down. Blocks for less than host_shutdown_timeout.
Result<void> stop_with_host(const std::vector<ServedDirectory>& servers, const Clock& clock);

}  // namespace pgcm::server
