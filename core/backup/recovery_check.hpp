#pragma once
// Compares a recovered server with its plan. PostgreSQL takes most failures of restore_command for the end of the
// archive, so its promotion proves nothing. Blocks.
#include "backup/plan.hpp"

namespace pgcm::backup {

// Returns the position and the last commit's time, in words. Error: the result is partial, and the target does not
// accept that.
Result<std::string> check_recovery(Repository& repository, const RestorePlan& plan, const node::HostServer& server);

// Whether a segment has, from that offset to its end, only a part of one record.
bool has_only_unfinished_record(std::string_view segment, std::size_t offset);

}  // namespace pgcm::backup
