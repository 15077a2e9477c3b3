#pragma once
// Where the local server listens, kept outside its data directory. If that is lost with its configuration files, a
// clone has only those of its source.
#include "model/error.hpp"
#include "server/data_directory/auto_conf.hpp"

namespace pgcm::server {

// `state_dir` is that of ServerFiles.
Result<void> remember_own_address(const std::string& state_dir, const Parameters& settings);
// Does nothing if none is known.
Result<void> restore_own_address(const std::string& state_dir, const std::string& clone);

}  // namespace pgcm::server
