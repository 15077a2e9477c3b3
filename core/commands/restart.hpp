#pragma once
// Restarts a server, and checks the result.
#include "commands/commands.hpp"
#include "server/alter_system.hpp"

namespace pgcm::commands {

// A cancelled operation completes its running step, but must not hold up the repair of a server that stays down.
class CancellationWatch {
  public:
    explicit CancellationWatch(NodeName awaited) : awaited_(std::move(awaited)) {}

    // Error: interrupted, if the wait for that server is to end.
    Result<void> check(const View& view);

  private:
    NodeName awaited_;
    std::optional<BootTime> down_since_;
};

// Asks the node's agent to restart the server, and waits until that accepts sessions again.
asio::awaitable<Result<void>> restart_server(const config::Config& config, postgres::Resolver& resolver, NodeName node,
                                             NodeName primary);

// The primary, which stores the request. Error: refused, if no agent would restart the node now.
Result<NodeName> primary_for_restart(const View& view, const NodeName& node);

// Whether the server is a primary, or a standby that streams from a running server or has no need to yet.
bool is_replicating(const Observation& server, const View& view, const Policy& policy);

// Waits until each server that replicated in `before` does so again. Error: timeout.
asio::awaitable<Result<void>> wait_for_replication(const config::Config& config, const View& before);

// Error: it did not start, so its agent has put back the values that were pending a restart `before`.
boost::asio::awaitable<Result<void>> verify_new_settings(server::ServerConnection& restarted,
                                                         server::Parameters before);

}  // namespace pgcm::commands
