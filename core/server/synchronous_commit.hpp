#pragma once
// Proofs that synchronous replication is in effect, which no setting or view gives (FACTS.md 61).
#include "server/operations.hpp"
#include "server/server_connection.hpp"

namespace pgcm::server {

// Whether a commit was seen to wait for a synchronous standby. It may go on waiting.
asio::awaitable<Result<bool>> does_commit_wait(ServerConnection& primary);

// Succeeds once the checkpointer has put empty names into effect. It could otherwise do so after verify_sync() has seen
// a commit wait by the names from before.
asio::awaitable<Result<void>> verify_commits_alone(Site& site);

// Succeeds if all later commits of the local primary wait by these names, and the standby has all earlier ones.
asio::awaitable<Result<void>> verify_sync(Site& site, NodeName standby, std::string names);

// After new names, waiting commits are released only by a standby's next reply, which may take 10 s while no WAL is
// written. This writes some if any commit waits. Best effort.
asio::awaitable<void> prompt_standbys(postgres::Session& primary);

}  // namespace pgcm::server
