#pragma once
// The audit trail as JSON and in the timeline.
#include "model/change_record.hpp"
#include "output/timeline.hpp"

namespace pgcm::output {

// pgcm.change/1, as one line of ASCII, and its inverse.
std::string write_change(const ChangeRecord& change);
std::optional<ChangeRecord> read_change(std::string_view line);

// Adds the field `changes` to a JSON object.
std::string with_changes(std::string_view document, const ChangeRecords& changes);
std::vector<TimelineEvent> timeline_of(const ChangeRecords& changes);

}  // namespace pgcm::output
