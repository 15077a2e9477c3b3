#pragma once
// What speaks against a command, and alerts, as the lower half of a story. Stable: no addresses, no wall clock.
#include <string>

#include "failover/outlook.hpp"
#include "model/alert.hpp"
#include "model/decision.hpp"
#include "model/view.hpp"

namespace pgcm::stories {

// As the endings of output/story_decision: each begins in the middle of a line and ends with a newline.
// Whether a person may do it.
std::string tell(const Reasons& against);
std::string tell(const failover::LossOutlook& outlook);
std::string tell(const Alerts& alerts, const View& view);

}  // namespace pgcm::stories
