#pragma once
// `pgcm backup` and `pgcm restore`, on any node's host. Each blocks until it is done.
#include "backup/plan.hpp"
#include "bootstrap/set_up.hpp"
#include "commands/commands.hpp"
#include "operation/command.hpp"

namespace pgcm::backup {

using operation::CommandOptions;

// A repository as the command line gives it.
struct RepositoryRequest {
    Settings settings;
    std::vector<std::string> notes{};  // on the site's file, for the plan
    bool takes_over = false;           // even if another cluster seems to use it
};

// Settings that are off end archiving. `replaces`: also a site's own archive_command.
Result<OperationReport> set_up_backups(const config::Config& config, const RepositoryRequest& request, bool replaces,
                                       const CommandOptions& options);
Result<OperationReport> back_up_now(const config::Config& config, bool is_full, const CommandOptions& options);

struct Drill {
    WallTime at;
    std::string target;
    milliseconds restore{0}, recovery{0}, check{0};
};
// `check` restores, runs amcheck and removes the copy. `keep` restores, and leaves the copy running until `remove`.
enum class DrillKind { check, keep, remove };
// Beside the local server.
Result<OperationReport> run_drill(const config::Config& config, DrillKind kind, const Target& target,
                                  const CommandOptions& options);
// On any host, below that directory. Root becomes the user postgres.
Result<OperationReport> run_drill_in(const std::string& directory, const Settings& settings, DrillKind kind,
                                     const Target& target, const CommandOptions& options);
// The last one that succeeded on this host.
std::optional<Drill> last_drill(const std::string& state_dir);

// Its check writes one commit and completes a WAL segment, also in a dry run.
Result<operation::PlannedOperation> restore_cluster(const config::Config& config, const Target& target,
                                                    const CommandOptions& options);
// Returns to the oldest kept copy.
Result<operation::PlannedOperation> undo_restore(const config::Config& config, const CommandOptions& options);
Result<OperationReport> finish_restore(const config::Config& config, const CommandOptions& options);
// Ends this host's part in a restore that cannot go on.
Result<OperationReport> abandon_restore(const config::Config& config, const CommandOptions& options);

// `pgcm init` with the data of a backup. `announce` gets what will become of the repository.
Result<bootstrap::SetUp> init_from_backup(const std::string& cluster, bootstrap::SetUpRequest request,
                                          const RepositoryRequest& repository, const Target& target,
                                          const commands::Agree& announce);

}  // namespace pgcm::backup
