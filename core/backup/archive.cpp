#include "backup/archive.hpp"

#include "output/units.hpp"
#include "postgres/timeline_history.hpp"

namespace pgcm::backup {
namespace {

// Of all systems and archives.
Result<Backups> online_backups(Repository& repository) {
    return repository.inventory().and_then([&](Inventory inventory) -> Result<Backups> {
        std::erase_if(inventory.backups, [](const Backup& backup) { return backup.timeline == Timeline{}; });
        // That call says why there is no stanza.
        return inventory.backups.empty() ? repository.backups() : inventory.backups;
    });
}

Backups in_archive_of(Backups backups, const Backup& one) {
    std::erase_if(backups, [&](const Backup& backup) { return backup.archive != one.archive; });
    return backups_of(std::move(backups), one.system_identifier);
}

}  // namespace

Result<Archive> Archive::with(Repository& repository, const Backups& backups) {
    if (backups.empty())
        return fail(ErrorCode::refused, "the repository has no backup of this cluster", "pgcm backup now");
    return repository.wal_files(backups.back()).transform([&](const ArchiveListing& listing) {
        return Archive{repository, backups, listing};
    });
}

Result<Archive> Archive::of(Repository& repository, std::uint64_t system_identifier) {
    return repository.backups().and_then(
        [&](const Backups& all) { return with(repository, backups_of(all, system_identifier)); });
}

Result<Archive> Archive::of(Repository& repository, const Backup& backup) {
    return online_backups(repository).and_then([&](const Backups& all) {
        return with(repository, in_archive_of(all, backup));
    });
}

Result<Archive> Archive::at(Repository& repository, WallTime time) {
    return online_backups(repository).and_then([&](const Backups& all) {
        if (all.empty()) return with(repository, all);
        const auto last = std::find_if(all.rbegin(), all.rend(), [&](const Backup& one) { return one.ended <= time; });
        return with(repository, in_archive_of(all, last == all.rend() ? all.front() : *last));
    });
}

Timeline Archive::newest_timeline() const {
    auto timelines = listing_.timelines();
    for (const auto& backup : backups_) timelines.insert(backup.timeline);
    return *timelines.rbegin();
}

// A file that has expired, or is older than the repository, describes only WAL from before that timeline's backups.
Result<std::string> Archive::history(Timeline timeline) const {
    if (timeline <= Timeline{1} || !listing_.names.contains(history_name(timeline))) return "";
    return repository_.history(backups_.back(), timeline).transform_error([&](const Error& error) {
        return Error{ErrorCode::refused,
                     "could not read " + history_name(timeline) + " from the archive: " + error.what,
                     "see `pgcm backup list` and `pgcm status`"};
    });
}

Result<Lineage> Archive::lineage(Timeline timeline) const {
    return history(timeline).transform([&](const std::string& text) {
        return Lineage{timeline, postgres::read_history(text)};
    });
}

Result<std::vector<Timeline>> Archive::timelines(Timeline current, const Target& target) const {
    if (target.timeline) return std::vector{*target.timeline};
    if (!target.time && target.point.empty()) return std::vector{current};
    return timelines_in_use(current, target.time, [this](Timeline timeline) { return history(timeline); });
}

Result<void> Archive::check_is_unambiguous(const Target& target, std::uint64_t segment_bytes) const {
    Histories histories;
    for (const auto timeline : listing_.timelines()) {
        const auto text = history(timeline);
        if (!text) return fail(text.error());
        histories[timeline] = *text;
    }

    auto branches = rival_timelines(listing_, histories, target, segment_bytes);
    if (branches.empty()) return {};
    branches.insert(*target.timeline);
    const auto describe_one = [&](Timeline timeline) { return describe_branch(listing_, histories, timeline); };
    return fail(ErrorCode::refused, "the archive has several branches: " + output::joined(branches, describe_one),
                "choose one with --timeline; `pgcm backup drill --keep` shows the data of each");
}

}  // namespace pgcm::backup
