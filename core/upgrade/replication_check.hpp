#pragma once
// Whether the slots and subscriptions of the running server would survive pg_upgrade. Blocks.
#include "upgrade/node_check.hpp"

namespace pgcm::upgrade {

// Adds the slots that are not a node's to `check`, and on the primary the problems.
Result<void> check_replication(const config::Config& config, const bootstrap::HostServer& server, int old_version,
                               NodeCheck& check);

}  // namespace pgcm::upgrade
