#pragma once
// The limits, such as max_connections, that must be as high as those of the primary whose WAL a server replays.
#include "server/data_directory/auto_conf.hpp"
#include "server/data_directory/data_directory.hpp"

namespace pgcm::server {

// Those of the needed_settings() that the configuration files set lower. Blocks.
Parameters limits_to_raise(const ServerFiles& files);

}  // namespace pgcm::server
