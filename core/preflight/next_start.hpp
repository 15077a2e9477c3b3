#pragma once
// What only this host can find out about the next start of its server and its agent.
#include <boost/asio/awaitable.hpp>

#include "config/config.hpp"
#include "model/server_audit.hpp"

namespace pgcm::preflight {

// Fills start_error, certificates and enabled_server_unit. It works in a child process, as the server's user. What
// cannot be tested stays empty. `server` may be null.
boost::asio::awaitable<void> audit_next_start(const config::Config& config, const ServerAudit* server, HostAudit& host);

}  // namespace pgcm::preflight
