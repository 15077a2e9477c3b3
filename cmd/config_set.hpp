#pragma once
// config set and config unset: change a key for the whole cluster.
#include "options.hpp"

namespace pgcm::cmd {

Command add_config_set(CLI::App& parent, Options& options);
Command add_config_unset(CLI::App& parent, Options& options);

}  // namespace pgcm::cmd
