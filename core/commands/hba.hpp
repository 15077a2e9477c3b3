#pragma once
// `pgcm hba`: lists and changes the entries of pg_hba.conf on all nodes.
#include "commands/commands.hpp"
#include "commands/hba_entries.hpp"

namespace pgcm::commands {

struct HbaFile {
    NodeName node;
    Result<std::vector<HbaLine>> lines;
};
// Error: no node's file could be read.
Result<std::vector<HbaFile>> list_hba(const config::Config& config);

struct HbaRequest {
    HbaEdit edit;
    bool dry_run = false;
    Progress progress{};       // may be empty
    Agree agree{};             // may be empty
    NoteValues note_values{};  // may be empty
};
// Changes all available nodes or none; the others follow when they return. If the process ends before the change is
// stored, the agents roll it back.
Result<OperationReport> change_hba(const config::Config& config, const HbaRequest& request);

}  // namespace pgcm::commands
