#pragma once
// Finds in the archived WAL where a recovery has to stop. Blocks.
#include "backup/plan.hpp"
#include "backup/wal_reader.hpp"

namespace pgcm::backup {

// By the names of the segments alone. Error: refused, if WAL is missing and the target does not accept that.
Result<void> check_has_wal(const RestorePlan& plan, const WalRange& range);

// Also by their contents. Sets how far the recovery must come, and may move the target to an LSN with the same commits.
Result<void> resolve_target(RestorePlan& plan, const WalRange& range, WalReader& reader);

// Replaying CREATE TABLESPACE would make the restored server write into the directory of a running one. For a resolved
// target. Error: refused.
Result<void> check_creates_no_tablespace(const RestorePlan& plan, const WalRange& range, WalReader& reader);

}  // namespace pgcm::backup
