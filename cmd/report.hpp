#pragma once
// `pgcm history --report`: what a bug report needs, from all nodes that answer.
#include "options.hpp"

namespace pgcm::cmd {

// pgcm.report/1.
Result<std::string> gather_report(std::optional<WallTime> since, const Options& options);

}  // namespace pgcm::cmd
