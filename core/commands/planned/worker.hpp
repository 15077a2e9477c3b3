#pragma once
// The process that the primary's agent starts for a planned operation. It may be killed at any point.
#include "config/config.hpp"

namespace pgcm::commands {

// Returns when the operation has ended, is not due, or has another worker.
Result<void> work_on_operation(const std::string& config_file);

}  // namespace pgcm::commands
