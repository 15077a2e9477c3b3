#pragma once
// Stores changes of `pgcm settings` in the table pgcm.deferred_settings, for nodes that are unavailable.
#include "commands/commands.hpp"
#include "commands/parameter.hpp"
#include "server/server_connection.hpp"

namespace pgcm::commands {

// Error: refused, for a parameter with which an untested value could keep a node from returning.
Result<void> check_deferrable(const std::vector<Parameter>& changes);

// Whether the table has one of these parameters. Its rows must then be updated: a standby that replays them late would
// otherwise replace the new value with an old one.
asio::awaitable<bool> were_deferred(server::ServerConnection& primary, const std::vector<Parameter>& changes);

// Adds rows for those nodes, and updates the existing rows of these parameters.
std::string defer_sql(const std::vector<NodeName>& nodes, const std::vector<Parameter>& changes);

}  // namespace pgcm::commands
