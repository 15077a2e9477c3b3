#pragma once
// What backups need of a major upgrade, which gives the cluster a new system identifier. Blocks.
#include "backup/node_settings.hpp"

namespace pgcm::backup {

// `present`, and the systems to which this node's upgrades and rollbacks link it.
Systems own_systems(const config::Config& config, std::uint64_t present);

// Executes an order of `pgcm upgrade`. Its check also fails if pgBackRest cannot back up the new version.
Result<std::string> execute_upgrade_order(const config::Config& config, const std::string& order);

}  // namespace pgcm::backup
