#pragma once
// Registers `pgcm hba`.
#include "options.hpp"

namespace pgcm::cmd {

Command add_hba(CLI::App& app, Options& options);

}  // namespace pgcm::cmd
