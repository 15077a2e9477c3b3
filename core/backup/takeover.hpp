#pragma once
// Whether another cluster with the same data still uses a repository. Two of them would mix their timelines there, and
// expire each other's backups. Each check blocks, and its error is a refusal.
#include "backup/node_settings.hpp"

namespace pgcm::backup {

Addresses addresses_of(const config::Config& config);
// Of the cluster that has taken the newest backup. Empty: not known.
Result<Addresses> last_writers(Repository& repository);
// Of the membership in a restored server's catalog. Empty: it has none.
Addresses former_addresses(const node::HostServer& restored);

// Error: a server answers. Returns whether all hosts have answered that none runs, which silence does not show.
Result<bool> check_servers_are_down(const Addresses& addresses);

// For a new cluster: none of these servers answers, and no WAL has arrived since `before`. Unless all of them are known
// to be down, this waits until the newest WAL is older than the default archive_timeout.
Result<void> check_is_abandoned(Repository& repository, const Backup& backup, const ArchiveListing& before,
                                const Addresses& addresses);

// For a running cluster that is about to use the repository: what was stored there last is its own.
Result<void> check_has_no_other_writer(Repository& repository, const config::Config& config,
                                       const node::HostServer& primary);

}  // namespace pgcm::backup
