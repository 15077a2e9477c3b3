#pragma once
// What `pgcm history` fetches from the agents of the other nodes. The cluster must have been probed.
#include "operation/blocking_cluster.hpp"
#include "output/timeline.hpp"

namespace pgcm::commands {

output::ClusterTimeline timeline_of_others(operation::BlockingCluster& cluster, std::optional<WallTime> since);

// Each is that of node::report_of_node().
std::map<NodeName, Result<std::string>> reports_of_others(operation::BlockingCluster& cluster,
                                                          std::optional<WallTime> since);

}  // namespace pgcm::commands
