#pragma once
// `pgcm status --wait`: waits until the next node may be taken down.
#include "commands/commands.hpp"

namespace pgcm::commands {

struct HealthWait {
    View view;  // the last one
    Policy policy;
    std::string obstacle;  // empty: the cluster is healthy, all votes count, the poolers follow, and no operation runs
};

HealthWait wait_for_health(config::Config config, milliseconds timeout, bool with_inventory, const Progress& progress);

}  // namespace pgcm::commands
