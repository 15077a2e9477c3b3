#pragma once
// Fills the cache of a switchover's target while the primary still serves. Replay touches only the pages that change.
#include "server/server_connection.hpp"

namespace pgcm::server {

// Makes the target read the tables and indexes that the primary uses most, up to the target's effective_cache_size and
// for about `duration` at most. Nothing is written. Returns a note for the report; empty if there was nothing to read.
asio::awaitable<std::string> prewarm(postgres::Conninfo primary, ServerConnection& target, postgres::Resolver& resolver,
                                     milliseconds duration);

}  // namespace pgcm::server
