#pragma once
// The secret by which a command proves to the agents that it runs as the server's system user on one of the nodes.
// pgcm's role can read the data directory, and make a standby send any password of .pgpass, so the key is in neither.
#include <string>

#include "model/error.hpp"

namespace pgcm::node {

inline constexpr const char* admin_key_hint =
    "run `sudo pgcm init` on the primary, and the join command that it prints on each standby, which keeps its data";

// For which the row of the table pgcm.backup is encrypted with the key.
inline constexpr std::string_view backup_settings_purpose = "backup settings";

std::string admin_key_path(const std::string& state_dir);
Result<std::string> read_admin_key(const std::string& state_dir);
Result<std::string> read_or_create_admin_key(const std::string& state_dir);
// Ignores an empty key.
Result<void> store_admin_key(const std::string& state_dir, const std::string& key);

}  // namespace pgcm::node
