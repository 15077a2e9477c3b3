#pragma once
// What the records in pg_wal say about a server that cannot be asked, as pg_waldump reads them. Blocks.
#include "server/data_directory/data_directory.hpp"

namespace pgcm::server {

// The position after a record of that length, which the headers of further pages interrupt.
Lsn record_end(Lsn begin, std::uint64_t bytes, std::uint64_t page_bytes, std::uint64_t segment_bytes);

// The newest timeline in pg_wal, and the end of its last whole record.
// Error: `parted`, when WAL that recovery needs is missing or damaged.
Result<TimelineSwitch> end_of_wal_on_disk(const ServerFiles& place);

// The same, as a limit of what the standby has acknowledged. Damage before that end may go unnoticed.
Result<StartingStandby> inspect_starting_standby(const ServerFiles& place);

// True only if it is proven that this is the server's newest timeline, and that recovery would end before `reached`,
// or that pg_resetwal has run since.
bool has_lost_wal_before(const ServerFiles& place, const TimelineSwitch& reached);

// The directory is that of a crashed primary, which as a standby would admit no login without more WAL (FACTS.md 68).
// False where that cannot be read.
bool crashed_without_snapshot(const ServerFiles& place);

}  // namespace pgcm::server
