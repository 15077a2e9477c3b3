#pragma once
// Where the new version's files go, beside the old ones.
#include "upgrade/record.hpp"

namespace pgcm::upgrade {

// "/var/lib/postgresql/15/main" becomes "/var/lib/postgresql/17/main", and "/srv/data" "/srv/data-17".
std::string path_for_version(const std::string& path, int old_version, int new_version);

// Error: the data directory has no version, or the target's programs are missing.
Result<Copy> present_copy(const config::Config& config);
Result<Copy> new_copy_of(const Copy& old_copy, const Target& target);

// The directory of postgresql.conf.
std::string config_dir_of(const Copy& copy);
bool has_own_config_dir(const Copy& copy);
// "main" for Debian's cluster 15/main; empty for any other server.
std::string debian_name_of(const Copy& copy);

}  // namespace pgcm::upgrade
