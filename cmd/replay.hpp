#pragma once
// Repeats a decision of a journal, which an earlier release may have written.
#include "output/document.hpp"

namespace pgcm::cmd {

// `line` is the text that `record` was read from. Fields that it lacks, and the wording of messages, make no
// difference.
output::Replayed replay_record(const output::JournalRecord& record, std::string_view line);

}  // namespace pgcm::cmd
