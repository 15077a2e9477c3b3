#pragma once
// The one [serve] section by which `pgcm serve` publishes all clusters of a directory.
#include "config/directory.hpp"

namespace pgcm::config {

// From `http_config` if it is given, which must have TLS and a token where any cluster has them. Otherwise the
// certificates and the token that all clusters agree on, and no address: theirs belong to their agents. Error: usage.
Result<Serve> shared_serve(const std::vector<DirectoryEntry>& entries, const std::optional<std::string>& http_config);

}  // namespace pgcm::config
