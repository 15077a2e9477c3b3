#pragma once
// How a timeline came to be.
#include <string>
#include <vector>

#include "model/lsn.hpp"

namespace pgcm::postgres {

// The lines of a timeline history file, as TIMELINE_HISTORY returns it; lines it cannot read are passed over.
// So are timelines that the recovery aimed at, but ended before (FACTS.md 64).
std::vector<TimelineSwitch> read_history(std::string_view content);

// The file with only those lines.
std::string without_unreached_timelines(std::string_view content);

// A restore appends this to the line of the timeline in which its target lies.
inline constexpr std::string_view departure_prefix = "; pgcm restore at ";
bool was_ended_by_restore(std::string_view content, const TimelineSwitch& fork);

}  // namespace pgcm::postgres
