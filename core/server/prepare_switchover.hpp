#pragma once
// The part of a switchover that is done while the primary still serves clients. What grows with the database is done
// before the request is written, which expires.
#include "model/needed_agents.hpp"
#include "server/server_connection.hpp"

namespace pgcm::server {

// Waits until the standby has nearly caught up in replay. If queries block that, its agent terminates them for as long
// as the connection stays open. Error: timeout, if the replay lag does not shrink for `timeout`.
asio::awaitable<Result<void>> wait_for_replay(ServerConnection& standby, milliseconds timeout);

// Writes a checkpoint and waits until the target has nearly caught up in replay. Returns a note that names lagging WAL
// consumers, if there are any. Error: timeout, if the replay lag does not shrink for `timeout`.
asio::awaitable<Result<std::string>> prepare_switchover(ServerConnection& primary, ServerConnection& target,
                                                        NodeName target_name, milliseconds timeout);

// Error: refused, if the standby has WAL to replay but stands still for `timeout`, for no reason that its promotion
// ends.
asio::awaitable<Result<void>> verify_replay_moves(ServerConnection& standby, milliseconds timeout);

// Wakes the agents, and waits until those have sent another statement. Error: refused, after `timeout`.
asio::awaitable<Result<void>> wait_for_agents(ServerConnection& primary, NeededAgents agents, milliseconds timeout);

// Waits until these standbys stream from the target, or for `timeout`: those that are late are repointed in the outage.
asio::awaitable<void> wait_for_cascade(ServerConnection& target, std::vector<NodeName> standbys, milliseconds timeout);

// Starts a new WAL segment if that shortens the outage, and returns whether it did. `has_cascade`: some standbys move
// to the target, and may have left the primary already.
asio::awaitable<bool> switch_segment(ServerConnection& primary, bool has_cascade);

// After a switch and a checkpoint: waits up to `timeout` until all standbys have created the new segment.
asio::awaitable<void> wait_for_new_segment(ServerConnection& primary, ServerConnection& target, milliseconds timeout);

// Whether the old primary is still shutting down, or the target still replays or restores WAL. Their agents end either
// when it stalls.
asio::awaitable<bool> switchover_in_progress(ServerConnection& old_primary, ServerConnection& target);

}  // namespace pgcm::server
