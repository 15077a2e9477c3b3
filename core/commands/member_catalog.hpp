#pragma once
// The statements of a membership change on the nodes.
#include "commands/commands.hpp"
#include "server/server_connection.hpp"

namespace pgcm::commands {

// Held until the session ends. Error: busy.
asio::awaitable<Result<void>> lock_membership(server::ServerConnection& primary, std::string cluster);
// Edition 0.0 if the node has none.
asio::awaitable<Result<config::Membership>> read_membership(server::ServerConnection& node);
// Error: busy, if the primary has a version newer than `known`.
asio::awaitable<Result<void>> replace_membership(server::ServerConnection& primary, std::string cluster, Edition known,
                                                 config::Membership members);
asio::awaitable<Result<void>> drop_member_slot(server::ServerConnection& primary, std::string slot);

}  // namespace pgcm::commands
