#pragma once
// The WAL that a new primary received as a standby, and that its predecessor may not have archived. PostgreSQL marks
// such files as done (FACTS.md 62). They bypass the archiver, which a refused duplicate would stop. Blocks.
#include <nlohmann/json_fwd.hpp>

#include "server/data_directory/data_directory.hpp"

namespace pgcm::server {

// Tells the backup history file of a clone from that of a backup.
inline constexpr std::string_view clone_label = "pgcm clone";

struct BacklogRequest {
    Timeline timeline;  // of the primary
    Lsn from;
    // Without a restore_command, a failure of archive_command may mean that the archive has the file. That is believed
    // once the server's archiver has succeeded after such a failure.
    bool trusts_refusals = false;
};

struct BacklogResult {
    Lsn resolved;  // all WAL before it is archived, or `lost`
    Lsn visited;   // the next call continues here
    bool is_at_end = false;
    std::vector<std::string> archived, lost;
    std::vector<std::string> presumed;  // refused, and believed to be in the archive
    std::string error;                  // why the first unresolved file is so; empty: it may be a duplicate
};

// Handles as many files as it can begin within `budget`. Each command has `timeout`.
Result<BacklogResult> archive_backlog(const ServerFiles& place, const BacklogRequest& request, milliseconds budget,
                                      milliseconds timeout);
// By restore_command; false without one.
bool is_in_archive(const ServerFiles& place, const std::string& name, milliseconds timeout);
// Marks the file at which the archiver is stuck as done, if the archive has the same bytes: a crash came between the
// command and its record. Returns the name, or nothing.
Result<std::string> skip_archived_duplicate(const ServerFiles& place, milliseconds timeout);

void to_json(nlohmann::json& json, const BacklogResult& result);
void from_json(const nlohmann::json& json, BacklogResult& result);

}  // namespace pgcm::server
