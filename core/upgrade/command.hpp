#pragma once
// `pgcm upgrade`: checks the nodes, hands the operation to the primary's agent, and reports its progress.
#include "operation/command.hpp"
#include "output/table.hpp"
#include "upgrade/node_check.hpp"

namespace pgcm::upgrade {

struct UpgradeCheck {
    int old_version = 0, new_version = 0;
    NodeName primary;
    std::vector<NodeCheck> nodes;                         // the primary first
    milliseconds without_writes{0}, without_failover{0};  // expected
    std::string durability;
    NodeName keeper{};  // see Target

    std::optional<Error> first_problem() const;
};

std::string check_text(const UpgradeCheck& check, const output::Style& style);
std::string check_json(const UpgradeCheck& check);

struct CommandOptions : operation::CommandOptions {
    bool may_link = true;
};

// Changes nothing. Error: the nodes could not be checked.
Result<UpgradeCheck> check_upgrade(const config::Config& config, const Target& target, const CommandOptions& options);

Result<PlannedOperation> run_upgrade(const config::Config& config, const Target& target, const CommandOptions& options);
// The plan says which writes are lost. During an upgrade it works on the coordinator's host only.
Result<PlannedOperation> roll_back(const config::Config& config, const CommandOptions& options);
Result<PlannedOperation> finish_upgrade(const config::Config& config, const CommandOptions& options);
// Ends this host's part in an upgrade whose coordinator is lost.
Result<OperationReport> abandon_upgrade(const config::Config& config, bool to_old_version,
                                        const CommandOptions& options);

}  // namespace pgcm::upgrade
