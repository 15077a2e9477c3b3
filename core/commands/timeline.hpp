#pragma once
// `pgcm history`: asks the agents of the other nodes for the main events of their journals.
#include "config/config.hpp"
#include "output/timeline.hpp"

namespace pgcm::commands {

output::ClusterTimeline timeline_of_others(const config::Config& config, std::optional<WallTime> since);

}  // namespace pgcm::commands
