#pragma once
// What backups need of a major upgrade, which gives the cluster a new system identifier. Blocks.
#include "backup/node_settings.hpp"
#include "os/removal.hpp"

namespace pgcm::backup {

// `present`, and the systems to which this node's upgrades and rollbacks link it.
Systems own_systems(const config::Config& config, std::uint64_t present);
// Replaces what is stored of these links.
Result<void> store_own_systems(const config::Config& config, const Systems& systems);

// Links the systems of an upgrade's two data directories, of which either may be missing.
Result<void> link_upgraded_systems(const config::Config& config, const Paths& data_directories);

// Returns a warning, or nothing. Error: refused, if pgBackRest cannot back up the version in `bin_dir`.
Result<std::string> check_backup_tool(const config::Config& config, const std::string& bin_dir);

}  // namespace pgcm::backup
