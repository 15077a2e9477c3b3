#pragma once
// A postmaster can sleep through the request for a walreceiver, until somebody connects (FACTS.md 69).
#include "model/time.hpp"
#include "server/operations.hpp"
#include "server/server_connection.hpp"

namespace pgcm::server {

// For a loop that waits for a new walreceiver of that standby.
class PostmasterWaker {
  public:
    PostmasterWaker(Site& site, ServerConnection& standby);

    // Connects now and then while no walreceiver runs. A failure is left to the loop's own queries.
    asio::awaitable<void> wake_if_due();

  private:
    Site& site_;
    ServerConnection& standby_;
    milliseconds interval_{100};
    BootTime due_at_;
};

}  // namespace pgcm::server
