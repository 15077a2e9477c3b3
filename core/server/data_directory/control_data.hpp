#pragma once
// What stands on the disk of a stopped server: pg_control, as pg_controldata shows it, and the end of its WAL.
#include <map>
#include <vector>

#include "model/error.hpp"
#include "model/lsn.hpp"

namespace pgcm::server {

struct ControlData {
    std::optional<std::uint64_t> system_identifier;
    std::optional<std::uint32_t> catalog_version;
    std::optional<std::string> cluster_state;   // "in production", "shut down", "in archive recovery", ...
    std::optional<Timeline> timeline;           // of the latest checkpoint; stays old after a promotion (FACTS.md 25)
    std::optional<Lsn> checkpoint;              // where the latest checkpoint is
    std::optional<Lsn> redo;                    // where crash recovery would begin
    std::optional<Timeline> recovery_timeline;  // of the minimum recovery ending location, on a standby
    std::optional<Lsn> consistent_at;           // that location: data pages may have changes up to there
    std::optional<Lsn> copied_from;             // a copy that was not replayed to its end yet: where that begins
    std::optional<std::uint64_t> wal_segment_bytes, wal_block_bytes;
    std::map<std::string, int> needed;  // settings of which a standby must not have less: what the primary had
    bool full_page_writes = false;
    bool wal_log_hints = false;
    bool checksums = false;

    bool shut_down() const;  // cleanly: no recovery is needed before the next start
};

// From its output in the C locale. Lines that are not known, or not there, are left out.
ControlData parse_control_data(std::string_view output);

// pg_controldata prints values for any bytes, and only warns. It also warns of a file of another major version, or one
// that the server is just writing; their system identifier is right, and must still protect that directory.
bool is_destroyed(const ControlData& data, std::string_view messages);

// Runs bin_dir/pg_controldata and waits for it; for the child that looks after the data directory.
Result<ControlData> read_control_data(const std::string& bin_dir, const std::string& data_dir);

// The end of its WAL: the shutdown checkpoint, and the page at least that comes before. Commits and promotions in there
// are dated to the microsecond, the checkpoint names its second and the next transaction: another server that has the
// same bytes in the same place has the same history up to there, whatever the numbers of timelines say (FACTS.md 1).
struct WalTail {
    Timeline timeline;
    Lsn begin, end;
    std::string bytes;  // as they stand in pg_wal from `begin` to `end`, page headers included
};

// Empty: it was not shut down cleanly as a primary, or its end cannot be read. Source: access/xlogrecord.h,
// access/xlog_internal.h; the same in 12 to 18.
std::optional<WalTail> wal_tail(const std::string& data_dir, const ControlData& control);

// What stands in the segments of the data directory from that position on; those of the first of these timelines that
// has them: a promotion copies the last segment, and may rename the old one. Empty unless all of it is there.
std::optional<std::string> wal_in(const std::string& data_dir, const std::vector<Timeline>& timelines,
                                  std::uint64_t segment_bytes, Lsn from, std::uint64_t bytes);

// Major version from PG_VERSION, e.g. 15. Error: the directory holds no server's data.
Result<int> major_version(const std::string& data_dir);

// A program of PostgreSQL: bin_dir/name, or the name alone (PATH) where bin_dir is empty.
std::string tool(const std::string& bin_dir, std::string_view name);

}  // namespace pgcm::server
