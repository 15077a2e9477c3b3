#pragma once
// What one host knows of a major upgrade, from its beginning until `pgcm upgrade --finish` (PROTOCOL.md, "Major
// upgrades").
#include <nlohmann/json_fwd.hpp>

#include "config/upgraded_paths.hpp"
#include "operation/host.hpp"
#include "os/file_transfer.hpp"
#include "server/data_directory/auto_conf.hpp"

namespace pgcm::upgrade {

using operation::Detail;
using operation::LocalRequest;
using operation::OperationKind;
using operation::PlannedOperation;

// What the operator asks for.
struct Target {
    int version = 0;
    std::string bin_dir;  // empty: searched for on each host
    server::Parameters settings;
    // Chosen by the check. A node without an entry copies.
    std::map<std::string, FileTransfer> methods{};
    NodeName keeper{};  // if a node links: one whose old copy stays whole
};

// One version's data directory, programs and configuration.
struct Copy {
    int version = 0;
    config::ServerPaths paths;
    std::string wal_dir{};  // of a new copy whose pg_wal is a symbolic link
};

struct UpgradeRecord : operation::HostRecord {
    Copy old_copy, new_copy;
    server::Parameters settings;  // of the new copy
    NodeName upgraded_primary;    // whose old copy is that of a primary
    bool has_new_data = false;    // the new copy was started or cloned, and may have commits that the old one lacks
    std::optional<WallTime> stopped_at;  // when the old version took its last write

    // Of the operation in progress, or the last one.
    bool is_committed = false;  // all agents are held, so the coordinator's server is the only possible primary
    bool is_released = false;   // no longer
    bool goes_back = false;     // the upgrade has failed or was cancelled
    bool is_cloned = false;     // of a standby: its new copy is complete
    bool has_ended = false;

    // Of the coordinator of the upgrade.
    std::string bin_dir{};  // as the operator gave it
    std::vector<std::string> initdb_options{};
    std::string superuser{};

    // As in Target.
    std::map<std::string, FileTransfer> methods{};
    NodeName keeper{};
    // The old copy shares its files with a new one that may have changed them, so it must never start.
    bool is_old_copy_spent = false;
    // Of the upgraded primary's old copy after its last shutdown; known from the step pg_upgrade on.
    std::optional<bool> has_unarchived_wal{};

    FileTransfer method_of(const NodeName& node) const;
};

Result<std::optional<UpgradeRecord>> load_record(const std::string& state_dir);
Result<void> store_record(const std::string& state_dir, const UpgradeRecord& record);
// Where a rollback keeps a host's own files while it clones the data directory. Removed with the record.
std::string site_files_path(const std::string& state_dir);
Result<void> remove_record(const std::string& state_dir);

void to_json(nlohmann::json& json, const Target& target);
void from_json(const nlohmann::json& json, Target& target);

}  // namespace pgcm::upgrade
