#pragma once
// What the third voter of two data nodes stores about them (PROTOCOL.md, "Two nodes and a third vote").
#include <string>
#include <vector>

#include "model/lease.hpp"

namespace pgcm {

enum class SyncState {
    unverified,   // the third voter may have forgotten something, and promises nothing
    in_sync,      // both nodes have every acknowledged commit
    out_of_sync,  // `primary` may acknowledge commits alone
};

struct SyncRecord {
    std::uint32_t id = 0;      // random; a record that was lost is replaced by one with a new ID
    std::uint32_t serial = 0;  // counts the writes, so that no two have the same text
    SyncState state = SyncState::unverified;
    Term term = 0;
    NodeName primary;  // or the candidate that has been promised that term
    Lsn lsn{};         // out_of_sync: the standby must have reached it before commits wait for it again
    WallTime since{};  // out_of_sync: since when
    bool operator==(const SyncRecord&) const = default;

    // The same record, or a later version of it.
    bool continues(const SyncRecord& known) const { return id == known.id && serial >= known.serial; }
    bool excludes(const NodeName& node) const { return state == SyncState::out_of_sync && primary != node; }
};

// What the third voter's last answer showed, compared with the record that the agent trusts.
enum class RecordStatus {
    unknown,  // no answer
    lost,     // none, another one, or an older version
    current,
    written,  // current, and this agent's latest write
};

// One word of printable ASCII, for the third voter and the agent's status message.
std::string to_string(const SyncRecord& record);
// Nothing for any other text, and for a record of a node that is not among `nodes`.
std::optional<SyncRecord> parse_sync_record(std::string_view text, const std::vector<NodeName>& nodes);

}  // namespace pgcm
