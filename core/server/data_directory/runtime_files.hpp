#pragma once
// What a reboot or a power loss leaves behind, or takes away, so that PostgreSQL does not start. Blocks.
#include "server/data_directory/data_directory.hpp"

namespace pgcm::server {

// Creates the missing socket directories and stats_temp_directory, where the server's user may. Removes postmaster.pid
// and socket lock files that are empty, or whose pid is now a zombie or another program. Removes nothing while a
// process of the server exists.
Result<void> prepare_runtime_files(const ServerFiles& place);

}  // namespace pgcm::server
