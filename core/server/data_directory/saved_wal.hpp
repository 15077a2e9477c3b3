#pragma once
// Copies of WAL that would otherwise be lost when a server becomes a standby. They are no hard links, because pg_rewind
// and WAL recycling overwrite files in place. Blocks.
//   unarchived-STAMP   could not be archived; stays until the operator removes it
//   diverged-STAMP     discarded after a conflict of two primaries; likewise
//   discarded-STAMP    discarded by any other rewind or clone; only the latest stays
#include "server/data_directory/data_directory.hpp"

namespace pgcm::server {

// The directory for them: DATA_DIR.saved-wal, or one in the state directory where that cannot be created.
std::string saved_wal_root(const ServerFiles& place);

// Copies these files of pg_wal to the new directory `path`, completely or not at all.
Result<void> save_wal_files(const ServerFiles& place, const std::vector<std::string>& names, const std::string& path);

// The same for the WAL past `fork`, or all WAL where that is unknown. An existing `path` is from an earlier attempt,
// and stays as it is. False: there is no such WAL.
Result<bool> save_diverged_wal(const ServerFiles& place, const std::optional<TimelineSwitch>& fork,
                               const std::string& path);

// Lines "unarchived PATH" and "diverged PATH" of STATE_DIR/saved-wal. The agent alerts while such a path exists.
Result<void> register_saved_wal(const std::string& state_dir, const std::string& line);
Result<bool> is_saved_wal_registered(const std::string& state_dir, const std::string& line);

}  // namespace pgcm::server
