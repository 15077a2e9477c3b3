#pragma once
// Proves that a relation of the primary's new copy is still what the old copy had at its shutdown checkpoint. Only
// then may a standby reuse its own files: pg_upgrade starts both versions, and no standby gets their WAL.
//
// The old files must have the sizes and modification times that they had before pg_upgrade. That also covers a hard
// link. A copy or reflink must be older than the new version's last start, and absent from all WAL written since the
// transfer. If that is not shown, it is compared byte by byte. Blocks.
#include <filesystem>
#include <set>

#include "os/removal.hpp"
#include "upgrade/record.hpp"

namespace pgcm::upgrade {

struct FileStamp {
    std::uint64_t size = 0;
    std::filesystem::file_time_type modified;

    bool operator==(const FileStamp&) const = default;
};
using RelationStamps = std::map<std::string, FileStamp>;   // by the names of its files
using CopyStamps = std::map<std::string, RelationStamps>;  // by the path of each relation's first file

// Of a copy that is shut down. Returns when any further write would change a stamp.
Result<CopyStamps> stamp_relations(const Copy& copy);

// Each as "database/number". No value: unknown.
using LoggedRelations = std::optional<std::set<std::string>>;
// Those that the new version has changed since pg_upgrade transferred the files.
LoggedRelations relations_logged_since_transfer(const Copy& new_copy);
// The same from the output of pg_waldump, which must reach from pg_resetwal's record to that checkpoint.
LoggedRelations relations_in_wal_dump(const std::string& dump, Lsn last_checkpoint);

class ReuseProof {
  public:
    // After pg_upgrade, and before the new copy starts.
    ReuseProof(CopyStamps at_shutdown, const Copy& new_copy, LoggedRelations logged);

    // The relations are paths of first files, and `new_files` the names of all forks and segments.
    bool is_unchanged(const std::string& old_relation, const std::string& new_relation, const Paths& new_files) const;

  private:
    CopyStamps at_shutdown_;
    std::optional<FileStamp> last_start_;
    LoggedRelations logged_;
};

}  // namespace pgcm::upgrade
