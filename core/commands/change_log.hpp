#pragma once
// The audit trail. A command adds its record to a file of its host, and copies the last records of that file to the
// table pgcm.changes, which replicates. So the next command makes up for a time without a primary, or for a restore.
#include "config/config.hpp"
#include "model/change_record.hpp"

namespace pgcm::operation {
class BlockingCluster;
}

namespace pgcm::commands {

// Set for a pgcm that another command runs as one of its steps. It records nothing.
inline constexpr const char* nested_command_variable = "PGCM_NESTED";

// `words`: the arguments of the command. Masks what may be a secret in them, in the values and in the error.
ChangeRecord with_masked_command(ChangeRecord change, const std::vector<std::string>& words);

// Does nothing on a host without a state directory.
Result<void> store_change(const config::Config& config, const ChangeRecord& change);
// Does nothing in a cluster that `pgcm init` has not set up.
Result<void> publish_changes(const config::Config& config, const ChangeRecord& last);

// These return each command once, the oldest first.
ChangeRecords local_changes(const std::string& state_dir, std::optional<WallTime> since = {});
// With those of all servers of the last probe.
ChangeRecords with_published_changes(ChangeRecords known, operation::BlockingCluster& cluster,
                                     std::optional<WallTime> since);

}  // namespace pgcm::commands
