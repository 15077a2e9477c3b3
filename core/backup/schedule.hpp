#pragma once
// When the primary takes a backup, and what can be restored. No clock, socket or file.
#include "backup/catalog.hpp"
#include "backup/settings.hpp"

namespace pgcm::backup {

enum class BackupKind { incremental, full };

struct ScheduleFacts {
    Backups backups;  // of this system
    Lineage lineage;
    bool begins_with_restore = false;
    bool has_lasting_gap = false;     // no backup reaches the newest WAL
    bool has_new_tablespace = false;  // a restore cannot replay its creation beside the running server
    WallTime now;
    bool begins_with_takeover = false;  // the lost site may have written into the repository until its end
};

// Empty: none is due.
std::optional<BackupKind> due_backup(const Settings& settings, const ScheduleFacts& facts);
BackupKind next_kind(const Settings& settings, const ScheduleFacts& facts);

// The oldest of these backups from which the archive is whole up to its newest WAL. Empty: there is none.
std::optional<Backup> oldest_complete(const Backups& usable, const std::set<std::string>& archived,
                                      const Lineage& lineage, std::uint64_t segment_bytes,
                                      const std::string& last_archived = {});

}  // namespace pgcm::backup
