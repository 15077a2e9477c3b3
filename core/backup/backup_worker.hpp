#pragma once
// What each agent runs about once a minute: applies the cluster's backup settings to its node, and on the primary takes
// the backup that is due and asks the repository what it can restore (PROTOCOL.md, "Backups").
#include "backup/schedule.hpp"
#include "config/config.hpp"

namespace pgcm::backup {

Result<void> work_on_backups(const config::Config& config);

// Makes the worker due. With an id it takes a backup, and then stores the id in its status.
Result<void> wake_backup_worker(const std::string& state_dir, const std::string& id = {}, bool is_full = false);

}  // namespace pgcm::backup
