#pragma once
// Text -> Config. What comes back is complete and free of contradictions; only the first error is told.

#include "config/lookup.hpp"
#include "config/members.hpp"

namespace pgcm::config {

// Reads and parses the file, and the list of members that this host keeps unless one is told; blocks on both. Error:
// usage, "path:line:column: section.key: what" and a hint.
Result<Config> load(const std::string& path, const HostIdentity& around = host_identity(),
                    const std::optional<Membership>& told = {});

// The same for a text; reads only the password files that `members` would use. `path` is for messages and Config.path.
// With `others_may_read` a text that holds a secret is refused. `members`: in the place of those that the text names.
Result<Config> parse(std::string_view toml, std::string_view path, const HostIdentity& around = {},
                     bool others_may_read = false, const std::optional<Membership>& members = {});

// Only the keys of the file, and not validated: whatever is wrong there may be right with the membership.
Config as_written(std::string_view toml, std::string_view path);

}  // namespace pgcm::config
