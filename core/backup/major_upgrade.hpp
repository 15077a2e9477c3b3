#pragma once
// What backups need of a major upgrade, which gives the cluster a new system identifier. Blocks.
#include "backup/node_settings.hpp"

namespace pgcm::backup {

// `present`, and the systems to which this node's upgrades and rollbacks link it.
Systems own_systems(const config::Config& config, std::uint64_t present);
// Replaces what is stored of these links.
Result<void> store_own_systems(const config::Config& config, const Systems& systems);

// Executes an order of `pgcm upgrade`. Its check also fails if pgBackRest cannot back up the new version.
Result<std::string> execute_upgrade_order(const config::Config& config, const std::string& order);
// Runs the upgrade's worker, and then has the repository follow.
Result<void> work_on_upgrade(const config::Config& config);

}  // namespace pgcm::backup
