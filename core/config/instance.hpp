#pragma once
// Instances: further clusters on one host, each with its own configuration file, state directory and systemd unit.
#include <set>

#include "config/lookup.hpp"

namespace pgcm::config {

// The name becomes part of file names and of a unit's name. Error: usage.
Result<void> check_instance_name(const std::string& instance);

// NAME.toml beside pgcm.toml: the user's own if it exists, else the system's. Error: usage, when neither exists.
Result<std::string> find_instance_file(const std::string& instance, const Environment& variables = environment,
                                       const std::string& system_folder = settings_folder());
// Where a new one belongs.
std::string instance_file_to_write(const std::string& instance, const Environment& variables = environment);

// StateDirectory of pgcm-watch@.service.
std::string instance_state_dir(const std::string& instance);
// The instance whose state directory this configuration uses; empty: none.
std::string instance_of(const Config& config);

}  // namespace pgcm::config
