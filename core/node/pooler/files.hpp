#pragma once
// The configuration files through which pgcm routes a PgBouncer. Its console cannot change a database's host, but it
// can load another file, so there is one for each node, and no agent is needed on the pooler's host.
#include <map>
#include <string>

#include "config/config.hpp"
#include "node/pooler/site_entries.hpp"

namespace pgcm::node {

// Entries of [databases] that no client uses. The first shows where the pooler points, and is disabled while pgcm has
// paused the pooler. The others list the nodes that have a file.
inline constexpr std::string_view route_database = "pgcm_primary", node_database_prefix = "pgcm_node_";
// Their dbname lists the entries of pgbouncer.ini that follow the primary, and those that do not: ",app,*,". Files that
// were written without reading pgbouncer.ini have neither.
inline constexpr std::string_view following_database = "pgcm_following", staying_database = "pgcm_staying";

// pgcm-routes runs on the pooler's host, and will write the file of a new node.
inline constexpr std::string_view managed_database = "pgcm_managed";
bool is_own_pooler_entry(std::string_view name);

// The address at which clients and poolers reach the node.
Address client_address(const config::Node& node);
std::string route_file_name(const Address& address);
// The same without its extension.
std::string file_stem_of(const Address& address);

// PgBouncer 1.18 reads no quoted name in [databases] (FACTS.md 49).
bool is_pooler_database_name(std::string_view name);

struct SiteEntries {
    std::vector<DatabaseEntry> following, staying;
};

struct PoolerLayout {
    std::string directory = "/etc/pgbouncer";  // has pgbouncer.ini
    std::vector<std::string> databases{};      // empty: all
    std::optional<SiteEntries> site{};         // of pgbouncer.ini; the files of the nodes have these, not `databases`
};

// pgbouncer.ini. After a restart, the pooler points at `initial` until an agent repoints it.
std::string pooler_main_file(const config::Node& initial, const PoolerLayout& layout);
// By file name. Each includes pgbouncer.ini, and has no section [pgbouncer], which would reset the settings there.
std::map<std::string, std::string> pooler_route_files(const config::Config& config, const PoolerLayout& layout);

// For pgcm-routes. `present` has the files that the pooler has for the members, by name. Returns those of all
// promotable nodes, where a new node has the entries of `model`; or none, if that node has no file.
std::map<std::string, std::string> updated_route_files(const std::map<std::string, std::string>& present,
                                                       const config::Config& config, const Address& model);

}  // namespace pgcm::node
