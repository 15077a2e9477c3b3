#pragma once
// The backups and the WAL of one system, as a repository had them at one moment. Blocks.
#include "backup/branches.hpp"
#include "backup/repository.hpp"

namespace pgcm::backup {

class Archive {
  public:
    // The one to which that system archives now. Error: refused, if it has no backup.
    static Result<Archive> of(Repository& repository, std::uint64_t system_identifier);
    static Result<Archive> of(Repository& repository, const Backup& backup);
    // Each major upgrade and each rollback begins another archive. This is the one of the last backup before that time,
    // or else of the oldest.
    static Result<Archive> at(Repository& repository, WallTime time);

    const Backups& backups() const { return backups_; }
    const ArchiveListing& listing() const { return listing_; }
    Timeline newest_timeline() const;

    Result<Lineage> lineage(Timeline timeline) const;
    // The one for the target is the last.
    Result<std::vector<Timeline>> timelines(Timeline current, const Target& target) const;
    // Error: refused, if another timeline than the target's may be the one that the operator means.
    Result<void> check_is_unambiguous(const Target& target, std::uint64_t segment_bytes) const;

  private:
    Archive(Repository& repository, Backups backups, ArchiveListing listing)
        : repository_(repository), backups_(std::move(backups)), listing_(std::move(listing)) {}
    static Result<Archive> with(Repository& repository, const Backups& backups);
    Result<std::string> history(Timeline timeline) const;

    Repository& repository_;
    Backups backups_;
    ArchiveListing listing_;
};

}  // namespace pgcm::backup
