#pragma once
// A standby whose last WAL the primary has removed. Its WAL cannot be compared with the primary's, which following
// requires, until its restore_command has brought it to a segment that the primary still has.
#include "server/operations.hpp"
#include "server/server_connection.hpp"

namespace pgcm::server {

// Whether the upstream has the WAL segment that the standby needs next. False if that is unknown.
asio::awaitable<bool> has_next_segment(Site& site, ServerConnection& local, ServerConnection& upstream);
// Whether it lacks the segment with the standby's last WAL. False if that is unknown.
asio::awaitable<bool> lacks_last_segment(Site& site, ServerConnection& local, ServerConnection& upstream);

// Has the primary archive its current segment if that can help, and waits for the replay if it did or if commits wait.
// Returns whether the standby has caught up. Error: `parted`, if commits wait and the archive delivers nothing.
asio::awaitable<Result<bool>> catch_up_from_archive(Site& site, ServerConnection& local, ServerConnection& primary);

}  // namespace pgcm::server
