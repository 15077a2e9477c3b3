#pragma once
// Reads the JSON that pgBackRest prints. No clock, socket or file.
#include "backup/repository.hpp"

namespace pgcm::backup {

// `stanza` is an element of the answer of `info`, for one repository.
Result<Inventory> parse_inventory(const nlohmann::json& stanza);
Result<Backups> parse_restorable_backups(const nlohmann::json& stanza);
std::string stanza_status(const nlohmann::json& stanza);

// The answer of `repo-ls --recurse` for one system's archive.
Result<ArchiveListing> parse_archive_listing(const std::string& text);

}  // namespace pgcm::backup
