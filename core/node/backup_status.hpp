#pragma once
// What the backup worker leaves for the agent and for its own next run, in <state_dir>/backup-status.json.
#include "model/backup_window.hpp"
#include "model/error.hpp"

namespace pgcm::node {

struct BackupStatus {
    WallTime next_run{};
    bool was_primary = false;              // a change of the role makes the worker due
    std::optional<BackupWindow> window{};  // of a primary
    std::string error{};                   // of the settings or the repository
    std::string backup_error{};            // of the last backup
    WallTime retry_at{};                   // no backup is due before it
    std::string served_request{};          // the id of the last `pgcm backup now` that has ended
    std::string verified{};                // the backups, timeline and tablespaces for which `window->from` holds
    bool had_gap = false;                  // at the last run
    WallTime list_at{};                    // when the archive is listed again, even if `verified` holds
};

// These block. Empty: there is none, or it is damaged.
std::optional<BackupStatus> load_backup_status(const std::string& state_dir);
Result<void> store_backup_status(const std::string& state_dir, const BackupStatus& status);

// While this file exists, the worker is due. It has the id of a `pgcm backup now`, and its type.
inline std::string backup_request_path(const std::string& state_dir) {
    return state_dir + "/backup.request";
}
// Exists while the host keeps data from before a restore.
inline std::string restore_kept_marker(const std::string& state_dir) {
    return state_dir + "/restore.kept";
}

}  // namespace pgcm::node
