#pragma once
// The doctor's run: all nodes, witnesses and this host looked at for `config check`, and what follows from it.
#include <boost/asio/awaitable.hpp>

#include "config/config.hpp"
#include "model/finding.hpp"
#include "model/server_audit.hpp"
#include "model/view.hpp"
#include "postgres/resolver.hpp"

namespace pgcm::preflight {

// Blocks until all have answered or run into probe_timeout. Changes nothing anywhere.
CheckResults check_up(const config::Config& config, const Clock& clock);

// The same checks for an agent: of its own node, and of its replication logins to the others. The checks of the host
// start programs, so they run only if `host` is empty; it keeps their results. May be cancelled.
boost::asio::awaitable<CheckResults> check_local_node(const config::Config& config, const Clock& clock,
                                                      postgres::Resolver& resolver, View view,
                                                      std::optional<HostAudit>& host);

}  // namespace pgcm::preflight
