#pragma once
// The commands and units in hints, for a host with several clusters.
#include <string>

namespace pgcm {

// Without this they would act on the host's default cluster.
std::string hint_for_instance(const std::string& hint, const std::string& instance);

}  // namespace pgcm
