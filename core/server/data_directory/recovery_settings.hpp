#pragma once
// The settings that decide where a standby's recovery leads, and whether it ends. Blocks.
#include <array>

#include "server/data_directory/data_directory.hpp"

namespace pgcm::server {

// A standby that reaches one of these pauses, shuts down or promotes itself.
// Not inline: MinGW puts the copies of an array of pointers into different sections, and then fails to link.
[[maybe_unused]] constexpr std::array recovery_targets{"recovery_target", "recovery_target_lsn", "recovery_target_name",
                                                       "recovery_target_time", "recovery_target_xid"};

// Removes the recovery targets from postgresql.auto.conf, and overrides there those that other files set, as well as a
// promote_trigger_file that exists. The other targets are not overridden: that would defeat a later restore from a
// backup of this server.
Result<void> clear_recovery_targets(const ServerFiles& place);

// Runs before each start, and does nothing for a primary. Clears the recovery targets. Sets recovery_target_timeline to
// "latest", unless the archive has a timeline that is not known to be the cluster's, such as that of a test restore:
// then the standby is pinned to the newest known one. If restore_command is slow, or may have another history of the
// server's timeline or of the one that it is to reach, the server skips it until it is resumed, or until
// `skip_archive_until`. Where it cannot be skipped, each of up to four calls may take `command_timeout`. Error:
// refused, if one takes longer, or the server would not replay its own WAL.
Result<void> prepare_recovery(const ServerFiles& place, milliseconds command_timeout, WallTime skip_archive_until);

// Makes the primary's timeline known to prepare_recovery(). `history` is its history file; the first timeline has none.
Result<void> record_timeline(const ServerFiles& place, Timeline timeline, const std::string& history);

}  // namespace pgcm::server
