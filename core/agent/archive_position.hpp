#pragma once
// How far the cluster's WAL is known to be archived, as each agent remembers it in <state_dir>/archive.json
// (PROTOCOL.md, "The WAL archive"). No clock, socket or file.
#include "model/alert.hpp"
#include "model/view.hpp"

namespace pgcm::agent {

// Segments that a former primary did not archive, and that its successor did not have.
struct ArchiveGap {
    std::string first, last;
    WallTime since;  // when the WAL before it was last seen to be archived
    bool operator==(const ArchiveGap&) const = default;
};

struct ArchivePosition {
    std::uint64_t system_identifier = 0;
    std::optional<Lsn> next;  // the oldest WAL that may be unarchived; empty: unknown
    WallTime advanced_at{};
    std::optional<ArchiveGap> gap{};
    bool operator==(const ArchivePosition&) const = default;
};

std::string archive_position_document(const ArchivePosition& position);
// A damaged document gives an unknown position.
ArchivePosition parse_archive_position(const std::string& document);

// Null: the server has no such slot.
const Slot* find_archive_slot(const Observation& node);

// What a standby's agent learns from the primary, and the primary's agent once it has no backlog.
ArchivePosition position_after(ArchivePosition position, const Observation& primary, bool is_local, WallTime now);
// Where the backlog of the local primary begins. Empty: it has none, or nobody knows.
std::optional<Lsn> backlog_begin(const ArchivePosition& position, const Observation& primary);

// The statement that brings the primary's slot to `next`. Empty: there is nothing to do.
std::string archive_slot_sql(const Observation& primary, const std::optional<Lsn>& next, const Policy& policy);

std::string gap_message(const ArchiveGap& gap);

}  // namespace pgcm::agent
