#pragma once
// One node's part of `pgcm history --report`.
#include <nlohmann/json_fwd.hpp>

#include "config/config.hpp"

namespace pgcm::node {

// Without the hooks, whose arguments may hold tokens of other services.
nlohmann::ordered_json configuration_for_strangers(const config::Config& config);

// As JSON: the release, the configuration, and the end of the history. Blocks, and fits through call_in_child().
std::string report_of_node(const config::Config& config, std::optional<WallTime> since);

}  // namespace pgcm::node
