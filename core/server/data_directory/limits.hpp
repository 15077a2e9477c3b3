#pragma once
#include "server/data_directory/auto_conf.hpp"
#include "server/data_directory/data_directory.hpp"

namespace pgcm::server {

// Those of the needed_settings() that the configuration files set lower. Blocks.
Parameters limits_to_raise(const ServerFiles& files);

}  // namespace pgcm::server
