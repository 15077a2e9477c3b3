#pragma once
// The files and directories without which a server does not start. It may run without them for long.
#include "model/error.hpp"

namespace pgcm::server {

// The first one that is missing or closed to this user, in words; empty: none.
std::string structural_damage(const std::string& data_dir);
// The same for the newest files of pg_xact and pg_multixact, which a standby first reads at its promotion.
std::string transaction_status_damage(const std::string& data_dir);
// Those directories whose contents no start needs.
Result<void> recreate_scratch_directories(const std::string& data_dir);

}  // namespace pgcm::server
