#pragma once
// `pgcm rotate`: new passwords for pgcm and replicator, and a new admin key (PROTOCOL.md, "Rotation").
#include "commands/commands.hpp"

namespace pgcm::commands {

struct RotateRequest {
    bool dry_run = false;
    Progress progress{};  // may be empty
    Agree agree{};        // may be empty
};
// Continues a rotation that was interrupted before it changed the passwords; the agents complete any other. Error:
// refused, while somebody still has the secrets from before the last rotation.
Result<OperationReport> rotate_secrets(const config::Config& config, const RotateRequest& request);

}  // namespace pgcm::commands
