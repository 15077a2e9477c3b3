#pragma once
// A node's own files in its data directory: the logs, symbolic links, whatever is read-only, and the configuration
// files and certificates that the settings name or include. pg_rewind and a clone would remove them or bring the
// source's, and pg_rewind fails at a link or a file that it cannot write (FACTS.md 16). Blocks, as data_directory.hpp
// does.
#include "server/data_directory/data_directory.hpp"

namespace pgcm::server {

// Moves them out of the data directory, and makes the rest writable. Only while the rewinding mark stands: a set from
// an earlier attempt is then kept. Writable copies of the configuration stay, because pg_rewind runs `postgres -C`.
// On another file system, logs are kept as far as there is space, the last names first.
Result<void> set_own_files_aside(const ServerFiles& place);
// Puts the set back, in the place of what the source has under those names. The set stays, so this can be repeated.
Result<void> restore_own_files(const ServerFiles& place);
// Into a clone: from the data directory, or from the set while the rewinding mark stands.
Result<void> adopt_own_files(const ServerFiles& place, const std::string& directory);
Result<void> discard_own_files(const ServerFiles& place);

// Removes lost+found from the data directory, pg_wal and the tablespaces, if it is empty. Only root may read it, so
// pg_rewind and pg_basebackup fail at it, also on their source. fsck creates it again.
void remove_empty_lost_and_found(const std::string& data_dir);

}  // namespace pgcm::server
