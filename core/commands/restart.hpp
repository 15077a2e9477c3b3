#pragma once
// The checks around restart_server() in a rolling restart.
#include "commands/shared.hpp"

namespace pgcm::commands {

// The primary, which stores the request. Error: refused, if no agent would restart the node now.
Result<NodeName> primary_for_restart(const View& view, const NodeName& node);

// Waits until as many standbys stream as in `before`. Error: timeout.
asio::awaitable<Result<void>> wait_for_replication(const config::Config& config, const View& before);

}  // namespace pgcm::commands
