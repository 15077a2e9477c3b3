#pragma once
// `pgcm config pgbouncer --output`: which entries of a site's pgbouncer.ini follow the primary.
#include "node/pooler/files.hpp"

namespace pgcm::commands {

// Reads pgbouncer.ini in `directory`, which is a copy of the pooler's layout.directory; empty if there is none. The
// entries that name a node follow, and those of layout.databases; those of `kept` never. Error: usage, also if none
// would follow, or if entries name different nodes.
Result<std::optional<node::SiteEntries>> read_site_entries(const config::Config& config, const std::string& directory,
                                                           const node::PoolerLayout& layout,
                                                           const std::vector<std::string>& kept);

}  // namespace pgcm::commands
