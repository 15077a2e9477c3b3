#pragma once
// The keys that an import has not converted, and what takes their place.
#include "config/patroni/draft.hpp"
#include "config/patroni/inputs.hpp"

namespace pgcm::config::patroni {

// One warning for the keys of a file that share a reason. Prints no value.
void list_unconverted(const Inputs& inputs, Draft& draft);

}  // namespace pgcm::config::patroni
