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

}  // namespace pgcm::postgres
