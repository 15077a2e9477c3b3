#pragma once
// `pgcm recover`: makes the reachable nodes the cluster after the majority was lost for good.
#include "commands/commands.hpp"
#include "failover/membership/recovery.hpp"
#include "failover/site_lag.hpp"

namespace pgcm::commands {

// What the operator agrees to.
struct RecoverySummary {
    NodeName primary;
    failover::RecoveryPlan plan;
    std::vector<NodeName> witnesses;  // which leave the membership
    Timeline timeline;
    Lsn lsn;                                     // the end of the WAL that is kept
    std::optional<WallTime> last_commit;         // that the new primary has replayed
    std::optional<std::uint64_t> missing_bytes;  // WAL beyond `lsn` that its agent saw on the last primary
    std::vector<std::string> changes;            // of the configuration
    std::vector<NodeName> passive{};             // after a takeover
    std::optional<failover::LastContact> last_contact{};
};

inline constexpr std::string_view recovery_guarantee =
    "every host that is not a survivor is powered off, or cut off from all clients and the WAL archive, and stays so "
    "until its agent can reach a survivor. Otherwise there can be two primaries.";

std::string recovery_text(const RecoverySummary& summary);

struct RecoverRequest {
    bool dry_run = false;
    Progress progress{};  // may be empty
    Agree agree{};
};

struct Recovery {
    std::optional<RecoverySummary> summary;  // empty: an earlier run has stored the new membership
    OperationReport report;
};

// On the survivor with the best WAL. Can be repeated after an interruption. Error: refused, and nothing was changed;
// busy; what a step reports.
Result<Recovery> recover(const config::Config& config, const RecoverRequest& request);

}  // namespace pgcm::commands
