#pragma once
// Finds the backup and the timeline for a target, and proves by the archive that recovery reaches it. Changes nothing.
#include "backup/node_settings.hpp"
#include "server/data_directory/data_directory.hpp"

namespace pgcm::backup {

struct RestorePlan {
    Backup backup;
    Target target;  // has a timeline; a restore point also has its LSN
    Tablespaces tablespaces;
    Timeline newest;  // the timeline that the restore leaves
    // Where recovery stops, by the archive. Empty until that was read, and in a plan of 0.2.0.
    std::optional<Lsn> reach{};
    std::string shortfall{};  // why that is before what was asked for
};

// Beside a running server of the cluster. `last_archived`: as for contiguous_wal(). Error: refused, if the target
// cannot be reached.
Result<RestorePlan> plan_restore(const config::Config& config, Repository& repository, const Target& target,
                                 Timeline current, const std::string& last_archived = {});
// For the system of the target's time. It is a draft, because WAL can be fetched only for a data directory.
Result<RestorePlan> plan_without_server(Repository& repository, const Target& target);
// Completes that draft for the same target, once its backup is restored in `copy`. `is_shared_host`: other servers may
// have their tablespaces here.
Result<RestorePlan> complete_plan(Repository& repository, RestorePlan draft, const Target& target,
                                  const server::ServerFiles& copy, bool is_shared_host);

// On the primary: writes a commit, so that each earlier time lies before the end of the WAL, and waits until the
// archive has it.
Result<void> archive_until_now(const node::HostServer& primary, milliseconds timeout);

std::string describe(const RestorePlan& plan);
void to_json(nlohmann::json& json, const RestorePlan& plan);
void from_json(const nlohmann::json& json, RestorePlan& plan);

}  // namespace pgcm::backup
