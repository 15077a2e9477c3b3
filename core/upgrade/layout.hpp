#pragma once
// Where the new version's files go, beside the old ones.
#include "os/removal.hpp"
#include "upgrade/record.hpp"

namespace pgcm::upgrade {

// In a data directory.
inline const std::string control_file = "global/pg_control";
inline std::string control_file_of(const Copy& copy) {
    return copy.paths.data_dir + "/" + control_file;
}

// "/var/lib/postgresql/15/main" becomes "/var/lib/postgresql/17/main", and "/srv/data" "/srv/data-17".
std::string path_for_version(const std::string& path, int old_version, int new_version);

// Error: the data directory has no version.
Result<Copy> present_copy(const config::Config& config);
// Its data and WAL stay on their file systems, unless the operator has prepared a place. Error: there is no place for
// them, or the target's programs are missing.
Result<Copy> new_copy_of(const Copy& old_copy, const Target& target);
// Error: a directory of the new copy has files, which a failed upgrade would remove.
Result<void> check_is_empty(const Copy& new_copy);
// Those of its data, its configuration and its WAL.
Paths directories_of(const Copy& copy);

// For the sockets and logs of pg_upgrade.
inline std::string work_dir_of(const config::Config& config) {
    return config.state_dir + "/pg_upgrade";
}

// The directory of postgresql.conf.
std::string config_dir_of(const Copy& copy);
bool has_own_config_dir(const Copy& copy);
// "main" for Debian's cluster 15/main; empty for any other server.
std::string debian_name_of(const Copy& copy);

}  // namespace pgcm::upgrade
