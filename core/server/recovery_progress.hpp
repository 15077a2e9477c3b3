#pragma once
// The progress of a server that accepts no connections yet, and so cannot be asked how far its recovery is.
#include <unordered_set>

#include "os/process.hpp"
#include "os/server_processes.hpp"

namespace pgcm::server {

class RecoveryProgress {
  public:
    RecoveryProgress(ServedDirectory directory, const Clock& clock) : directory_(std::move(directory)), clock_(clock) {}

    // True when the server works on a WAL segment or data file that no earlier call saw. I/O alone proves nothing: a
    // server that lacks WAL reads its last segment again and again.
    asio::awaitable<bool> advanced();

  private:
    ServedDirectory directory_;
    const Clock& clock_;
    BootTime next_sample_;
    std::unordered_set<std::size_t> seen_;
};

}  // namespace pgcm::server
