#pragma once
// The files in pg_wal. Blocks.
#include <vector>

#include "model/error.hpp"
#include "model/lsn.hpp"

namespace pgcm::server {

inline constexpr std::size_t wal_name_length = 24;

// A segment, a .partial segment, a .history file or a .backup file.
struct WalFile {
    std::string name;
    Timeline timeline;
    Lsn end;  // of a segment, also a partial one; zero for the others

    bool is_segment() const { return name.size() == wal_name_length; }
    // Whether all of it belongs to the history that ends at `fork`.
    bool precedes(const TimelineSwitch& fork) const {
        return timeline < fork.timeline || (timeline == fork.timeline && end <= fork.end);
    }
};

// Sorted by name. Segments that were preallocated or recycled, and not written since, are left out.
Result<std::vector<WalFile>> wal_files(const std::string& data_dir);

// Where the last segment of that timeline ends.
Result<Lsn> end_of_last_segment(const std::string& data_dir, Timeline timeline);

Result<std::string> read_wal_file(const std::string& path);

// Replaces the segment that begins at `begin` by this WAL, padded with zeros to `segment_bytes`.
Result<void> write_segment(const std::string& data_dir, Timeline timeline, Lsn begin, std::uint64_t segment_bytes,
                           std::string wal);

}  // namespace pgcm::server
