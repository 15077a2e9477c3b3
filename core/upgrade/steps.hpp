#pragma once
// The steps of an upgrade, a rollback and their end, in the order in which the coordinator runs them.
#include "upgrade/record.hpp"

namespace pgcm::upgrade {

using PlannedSteps = std::vector<operation::PlannedStep>;

PlannedSteps upgrade_steps(const NodeName& primary, int old_version, int new_version);
PlannedSteps rollback_steps(const NodeName& primary, int old_version, int new_version);
// The primary comes last.
PlannedSteps finish_steps(const config::Config& config, const NodeName& primary);

// What replaces the remaining steps after a failure. `has_stopped`: the primary was stopped.
PlannedSteps return_steps(const NodeName& primary, int old_version, bool has_stopped);

}  // namespace pgcm::upgrade
