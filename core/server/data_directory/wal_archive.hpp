#pragma once
// The server's own archive_command and restore_command, run by pgcm as the server would run them. Blocks.
#include "server/data_directory/data_directory.hpp"

namespace pgcm::server {

// Runs either command for one file. `path` is relative to the data directory. A fetched file is not synced:
// to keep it, fetch it under a temporary name and use rename_durably().
Result<void> run_wal_command(const ServerFiles& place, const std::string& command, const std::string& name,
                             const std::string& path, milliseconds timeout);

// The contents of a file in the archive. Error: timeout, if restore_command hangs.
Result<std::string> read_from_archive(const ServerFiles& place, const std::string& restore_command,
                                      const std::string& name, milliseconds timeout);

// The files in pg_wal that wait for the archiver, unless the running standby archives them itself. With `fork`, only
// those that are wholly a part of the history up to there.
Result<std::vector<std::string>> unarchived_wal(const ServerFiles& place, const std::optional<TimelineSwitch>& fork);

// Archives one of them and marks it. Each of at most two commands has `timeout`.
Result<void> archive_wal_file(const ServerFiles& place, const std::string& name, milliseconds timeout);
Result<void> mark_archived(const ServerFiles& place, const std::vector<std::string>& names);
// Leaves it to the server's archiver.
Result<void> mark_ready(const ServerFiles& place, const std::string& name);

// pg_rewind copies the source's .ready files. The source archives that WAL itself.
Result<void> clear_copied_archive_status(const ServerFiles& place);

}  // namespace pgcm::server
