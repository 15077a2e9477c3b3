#pragma once
// Suspends a restore_command that is slow and delivers nothing. PostgreSQL calls it for every WAL segment, even one
// that is in pg_wal, and several more times during a promotion.
//
// The command is prefixed in postgresql.auto.conf with a shell test that fails until a certain time, so the suspension
// ends even if pgcm is killed. The file is edited directly, because the privilege to ALTER SYSTEM this parameter would
// let pgcm's role run shell commands. Nothing is suspended before PostgreSQL 14, which needs a restart, or on Windows.
#include "server/operation_runner.hpp"

namespace pgcm::server {

// Returns at once unless restore_command is running. Leaves it suspended only if it is slow and has failed to deliver
// the first segment that the standby lacks. Error: timeout, if a call hangs. Call resume_archive() afterwards in any
// case.
Detail bypass_slow_archive(Site& site, ServerConnection& local);

// Suspends restore_command if a call is running, and returns whether it did. That call is not interrupted.
asio::awaitable<Result<bool>> suspend_running_restore(Site& site, ServerConnection& local);

// Restores the original setting, if it is suspended.
Done resume_archive(Site& site, ServerConnection& local);

bool is_suspended_restore_command(std::string_view value);

}  // namespace pgcm::server
