#pragma once
// Finds the backup and the timeline for a target, and proves by the archive that recovery reaches it. Changes nothing.
#include "backup/node_settings.hpp"

namespace pgcm::backup {

struct RestorePlan {
    Backup backup;
    Target target;  // has a timeline; a restore point also has its LSN
    Tablespaces tablespaces;
    Timeline newest;  // the timeline that the restore leaves
};

// Beside a running server of the cluster. Error: refused, if the target cannot be reached.
Result<RestorePlan> plan_restore(const config::Config& config, Repository& repository, const Target& target,
                                 Timeline current);
// For the newest system of the repository. Without a server, only recovery shows where the archive ends.
Result<RestorePlan> plan_without_server(Repository& repository, const Target& target);

// On the primary: writes a commit, so that each earlier time lies before the end of the WAL, and waits until the
// archive has it.
Result<void> archive_until_now(const bootstrap::HostServer& primary, milliseconds timeout);

std::string describe(const RestorePlan& plan);
void to_json(nlohmann::json& json, const RestorePlan& plan);
void from_json(const nlohmann::json& json, RestorePlan& plan);

}  // namespace pgcm::backup
