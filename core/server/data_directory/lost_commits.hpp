#pragma once
// Whether a rejoin would discard a commit. Blocks.
#include "server/data_directory/data_directory.hpp"

namespace pgcm::server {

// False only if pg_wal shows that no transaction was committed or prepared after the fork.
Result<bool> may_have_commits_after(const ServerFiles& place, const TimelineSwitch& fork);

}  // namespace pgcm::server
