#pragma once
// The files of an upgrade or a restore in the state directory. Those that both use are named after the upgrade.
#include "model/request.hpp"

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

struct RecordedOperation {
    std::optional<PlannedSummary> summary;  // empty: this host has no work left
    std::string document;                   // pgcm.planned_operation/1; empty if the record is damaged
};
// Blocks.
RecordedOperation read_recorded_operation(const std::string& state_dir);

}  // namespace pgcm::server
