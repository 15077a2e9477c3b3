#pragma once
// What one host knows of a restore in progress (PROTOCOL.md, "Restores"). It is a file of the state directory, because
// the servers are down for part of that time.
#include "backup/plan.hpp"
#include "model/lease.hpp"
#include "operation/record.hpp"

namespace pgcm::backup {

// How far a participant has come. Each is stored when it is reached, except `swapping`, which is stored before.
enum class Phase { restoring, failed, restored, swapping, following };

struct RestoreRecord {
    operation::PlannedOperation operation;  // only the coordinator has the steps
    NodeName coordinator;
    std::vector<NodeName> participants;  // without the coordinator
    Term term = 0;                       // of the new timeline, as after a recovery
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
    std::optional<WallTime> outage_began;
};

Result<std::optional<RestoreRecord>> load_restore_record(const std::string& state_dir);
Result<void> store_restore_record(const std::string& state_dir, const RestoreRecord& record);
Result<void> remove_restore_record(const std::string& state_dir);
bool has_restore_record(const std::string& state_dir);

// For the file, and for the order that begins a restore.
void to_json(nlohmann::json& json, const RestoreRecord& record);
void from_json(const nlohmann::json& json, RestoreRecord& record);

}  // namespace pgcm::backup
