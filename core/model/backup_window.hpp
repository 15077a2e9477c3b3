#pragma once
// What the backup repository can restore. The primary's agent publishes it in its status message.
#include "model/view.hpp"

namespace pgcm {

struct BackupWindow {
    std::optional<WallTime> last_backup;  // when it ended
    // Empty: no backup has all WAL up to the newest in the archive.
    std::optional<WallTime> from, until;
    bool operator==(const BackupWindow&) const = default;
};

// In whole seconds, as "1766745600,1766140800,1766745660".
std::string to_string(const BackupWindow& window);
std::optional<BackupWindow> parse_backup_window(std::string_view text);

std::string with_backup_window(std::string status_message, const BackupWindow& window);
// Empty: the cluster has no `pgcm backup`, or no primary whose agent has asked the repository.
std::optional<BackupWindow> backup_window_of(const View& view);

}  // namespace pgcm
