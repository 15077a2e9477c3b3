#include "backup/schedule.hpp"

#include <algorithm>

namespace pgcm::backup {

static bool awaits_first_after_takeover(const ScheduleFacts& facts) {
    return facts.begins_with_takeover && std::ranges::none_of(facts.backups, [&](const Backup& backup) {
               return backup.timeline == facts.lineage.timeline && facts.lineage.contains(backup.timeline, backup.end);
           });
}

std::optional<BackupKind> due_backup(const Settings& settings, const ScheduleFacts& facts) {
    if (settings.every == 0ms) return std::nullopt;

    const auto usable = backups_on(facts.backups, facts.lineage);
    const bool is_needed_now = usable.empty() || facts.has_lasting_gap || facts.has_new_tablespace ||
                               awaits_first_after_takeover(facts) ||
                               (facts.begins_with_restore && usable.back().timeline != facts.lineage.timeline);
    if (!is_needed_now && facts.now < usable.back().ended + settings.every) return std::nullopt;
    return next_kind(settings, facts);
}

// An incremental backup builds on the newest one, which a restore may have left on another branch.
BackupKind next_kind(const Settings& settings, const ScheduleFacts& facts) {
    const auto full = std::find_if(facts.backups.rbegin(), facts.backups.rend(), std::mem_fn(&Backup::is_full));
    if (full == facts.backups.rend() || facts.now >= full->ended + settings.full_every) return BackupKind::full;
    if (awaits_first_after_takeover(facts)) return BackupKind::full;

    const auto& newest = facts.backups.back();
    return facts.lineage.contains(newest.timeline, newest.end) ? BackupKind::incremental : BackupKind::full;
}

std::optional<Backup> oldest_complete(const Backups& usable, const std::set<std::string>& archived,
                                      const Lineage& lineage, std::uint64_t segment_bytes,
                                      const std::string& last_archived) {
    for (const auto& backup : usable) {
        const auto range = contiguous_wal(archived, lineage, backup.start, segment_bytes, last_archived);
        if (range.missing.empty() && range.end >= backup.end) return backup;
    }
    return std::nullopt;
}

}  // namespace pgcm::backup
