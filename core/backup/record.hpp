#pragma once
// What one host knows of a restore in progress (PROTOCOL.md, "Restores").
#include "backup/plan.hpp"
#include "operation/host.hpp"

namespace pgcm::backup {

// How far a participant has come. Each is stored when it is reached, except `swapping`, which is stored before.
enum class Phase { restoring, failed, restored, swapping, following };

// Its term is that of the new timeline, as after a recovery.
struct RestoreRecord : operation::HostRecord {
    std::vector<NodeName> participants;  // without the coordinator
    std::optional<RestorePlan> plan;     // empty: an undo
    std::string incoming, outgoing;  // the side copy that becomes the data directory, and the name that this one gets

    // Of a participant.
    Phase phase = Phase::restoring;
    std::optional<Error> error;  // why it has failed
    std::string members;         // the new membership, as the catalog has it

    // Of the coordinator.
    Timeline left;                    // by the clients
    std::optional<WallTime> left_at;  // the last commit there is later
    Timeline timeline;                // the new one

    // Of a participant: its restored copy may have acknowledged commits.
    bool has_begun_swap() const { return phase == Phase::swapping || phase == Phase::following; }
};

Result<std::optional<RestoreRecord>> load_restore_record(const std::string& state_dir);
Result<void> store_restore_record(const std::string& state_dir, const RestoreRecord& record);
bool has_restore_record(const std::string& state_dir);

// For the file, and for the order that begins a restore.
void to_json(nlohmann::json& json, const RestoreRecord& record);
void from_json(const nlohmann::json& json, RestoreRecord& record);

}  // namespace pgcm::backup
