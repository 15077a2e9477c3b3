#pragma once
// cluster.durability only gives the keys of [sync] their defaults, so a change must clear those that contradict it.
#include "config/config.hpp"

namespace pgcm::config {

using KeyValues = std::map<std::string, std::optional<std::string>>;  // for with_key(); no value: unset

// The cluster-wide keys with which that durability applies. `in_file` is the configuration without cluster-wide keys.
KeyValues keys_for_durability(Durability wanted, const Config& current, const Config& in_file);

}  // namespace pgcm::config
