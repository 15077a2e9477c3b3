#pragma once
// status and serve with a directory of configurations.
#include "options.hpp"

namespace pgcm::cmd {

Result<int> show_directory(const std::string& directory, const Options& options);
Result<int> serve_directory(const std::string& directory, const std::vector<std::string>& listen,
                            const std::optional<std::string>& http_config, const Options& options);

}  // namespace pgcm::cmd
