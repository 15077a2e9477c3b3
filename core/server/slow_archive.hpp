#pragma once
// Keeps a slow restore_command out of a failover. PostgreSQL calls it whenever a stream ends or changes its timeline,
// for every WAL segment even if that is in pg_wal, and several more times during a promotion.
//
// The command is wrapped in postgresql.auto.conf (restore_wrapper.hpp). The file is edited directly, because the
// privilege to ALTER SYSTEM this parameter would let pgcm's role run shell commands. Nothing is restricted before
// PostgreSQL 14, which needs a restart, or on Windows. Call resume_archive() afterwards in any case.
#include "server/operation_runner.hpp"

namespace pgcm::server {

enum class ArchiveOutcome {
    unused,      // there is no restore_command, or it cannot be restricted
    needed,      // the archive may have WAL that this server lacks; nothing was changed
    restricted,  // no later call holds the server up
    restarted,   // the same, and the server was restarted to end a call
};
std::string_view describe(ArchiveOutcome outcome);

// Killing a running call would stop the server. So both functions wait for it about as long as a restart would take,
// and then restart a managed server.

// For a standby that is to stream WAL which its upstream has: all calls fail at once.
asio::awaitable<Result<ArchiveOutcome>> skip_archive(Site& site, ServerConnection& local);

// For a standby that is about to be promoted, unless site.primary_reached lies in a segment after its WAL, or is
// unknown. An archive that answers in time is still used, so the new timeline gets a number that is free there.
enum class Restart { allowed, forbidden };
asio::awaitable<Result<ArchiveOutcome>> limit_archive(Site& site, ServerConnection& local, Restart restart);

// For a promotion that may need the archive. Returns at once unless restore_command is running. Leaves it suspended
// only if it is slow and has failed to deliver the first segment that the standby lacks. Error: timeout, if a call
// hangs.
Detail bypass_slow_archive(Site& site, ServerConnection& local);

// Suspends restore_command if a call is running, and returns whether it did. That call is not interrupted.
asio::awaitable<Result<bool>> suspend_running_restore(Site& site, ServerConnection& local);

// Suspends it, or renews the suspension.
asio::awaitable<Result<void>> suspend_restore(Site& site, ServerConnection& local);

// Restores the original setting, if it is restricted, and returns whether it was.
asio::awaitable<Result<bool>> resume_archive(Site& site, ServerConnection& local);

}  // namespace pgcm::server
