#pragma once
// Periodic checks of the local host for problems that no query shows.
#include "config/config.hpp"
#include "model/alert.hpp"
#include "model/observation.hpp"
#include "node/backup_status.hpp"
#include "node/disk_writer.hpp"

namespace pgcm::agent {

class HostChecks {
  public:
    // The configuration outlives this.
    HostChecks(boost::asio::io_context& io, const config::Config& config) : config_(config), poster_(io) {}

    // Begins the next check if one is due, and returns at once.
    void refresh(BootTime now);
    const Alerts& alerts() const { return alerts_; }
    // Why the configuration file is invalid; empty: it is valid.
    const std::string& configuration_error() const { return file_.error; }
    // The file of the membership in use is missing, damaged or older.
    bool has_lost_members() const { return has_lost_members_; }

    // Syncs the data directory in the background once fsync is on again. The server does not: its checkpoints have
    // passed over those files, and ALTER SYSTEM wrote the new value itself without fsync.
    void sync_after_fsync_off(const Observation& local, BootTime now);
    bool has_unsynced_files() const { return fsync_seen_off_at_.has_value(); }

    // Empty unless the backup worker has last run on a primary.
    std::optional<BackupWindow> backup_window() const { return backup_.status ? backup_.status->window : std::nullopt; }
    bool is_backup_worker_due(bool is_primary, WallTime now) const;

  private:
    struct CheckedFile {
        std::string text, error;
    };
    struct BackupFiles {
        bool are_read = false, has_request = false;
        std::optional<node::BackupStatus> status{};
    };
    static CheckedFile check_file(const std::string& path, const CheckedFile& before);

    const config::Config& config_;
    node::LoopPoster poster_;
    node::DiskWriter thread_;  // its own, so that a stalled data directory does not delay the state file
    BootTime due_;
    bool running_ = false, has_lost_members_ = false;
    std::optional<BootTime> fsync_seen_off_at_;  // empty: the data directory has been synced since
    BootTime sync_due_;
    Alerts alerts_;
    CheckedFile file_;
    BackupFiles backup_;
};

}  // namespace pgcm::agent
