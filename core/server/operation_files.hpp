#pragma once
// The files of an upgrade or a restore in the state directory. Those that both use are named after the upgrade.
#include <string>

namespace pgcm::server {

// While this file exists, a worker has work left, also across a reboot.
inline std::string worker_marker_path(const std::string& state_dir) {
    return state_dir + "/upgrade.running";
}

// It stays until `pgcm upgrade --finish`.
inline std::string upgrade_record_path(const std::string& state_dir) {
    return state_dir + "/upgrade.json";
}

inline std::string restore_record_path(const std::string& state_dir) {
    return state_dir + "/restore.json";
}

}  // namespace pgcm::server
