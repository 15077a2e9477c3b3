#pragma once
// What `pgcm promote --force` does so that one of two nodes commits without the other.
#include "config/config.hpp"
#include "server/operations.hpp"

namespace pgcm::commands {

// PROTOCOL.md, "Two nodes and a third vote", rule 8. The local server is the primary, and the caller holds
// operation.lock, so the agent cannot verify its standby meanwhile. Error: the third voter records nothing.
boost::asio::awaitable<Result<void>> let_commit_alone(const config::Config& config, server::Site& site);

}  // namespace pgcm::commands
