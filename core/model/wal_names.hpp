#pragma once
// The names of WAL segments and timeline history files.
#include <vector>

#include "model/lsn.hpp"

namespace pgcm {

std::string segment_name(Timeline timeline, Lsn position, std::uint64_t segment_bytes);
// Empty unless the name is that of a whole segment.
std::optional<Lsn> segment_begin(std::string_view name, std::uint64_t segment_bytes);
std::string history_name(Timeline timeline);

// A timeline with its ancestors.
struct Lineage {
    Timeline timeline;
    std::vector<TimelineSwitch> history;  // oldest first

    // Whether the WAL of that timeline up to `end` is a part of this one.
    bool contains(Timeline other, Lsn end) const;
    // The segment from which recovery reads that position. One in which a timeline begins has the new timeline's name.
    std::string segment_at(Lsn position, std::uint64_t segment_bytes) const;
    // Where the timeline itself begins; zero for the first.
    Lsn branch_point() const { return history.empty() ? Lsn{} : history.back().end; }
};

}  // namespace pgcm
