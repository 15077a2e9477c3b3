#include "agent/admin/old_sessions.hpp"

#include <fmt/format.h>

#include "model/view.hpp"
#include "node/sql.hpp"

namespace pgcm::agent {

// Anybody can take an application_name. An agent's name vouches for an unknown address only if no known one has it,
// because a member behind NAT that the site's own pg_hba.conf admits would lose its votes.
std::string end_old_sessions_sql(const config::Config& config, const std::set<std::string>& addresses) {
    std::vector<std::string> known{"'127.0.0.1'", "'::1'"}, agents, standbys;
    for (const auto& address : addresses) known.push_back(node::literal(address.substr(0, address.find('%'))));
    for (const auto& member : config.nodes) {
        agents.push_back(node::literal(agent_session(member.name)));
        standbys.push_back(node::literal(application_name(member.name)));
    }

    return fmt::format(R"(WITH sessions AS (
    SELECT pid, usename, application_name AS name, coalesce(client_addr, '127.0.0.1') AS address FROM pg_stat_activity
     WHERE usename IN ('pgcm', 'replicator') AND backend_type IN ('client backend', 'walsender')
), known (address) AS (
    SELECT unnest(ARRAY[{0}]::inet[]) UNION SELECT address FROM pgcm.client_addresses
), members AS (
    TABLE known UNION SELECT address FROM sessions
     WHERE name IN ({1}) AND name NOT IN (SELECT name FROM sessions JOIN known USING (address))
)
SELECT count(pg_terminate_backend(pid)) FROM sessions WHERE address NOT IN (TABLE members)
    OR NOT (starts_with(name, 'pgcm') OR name IN ('pg_basebackup', 'pg_rewind', {2})))",
                       fmt::join(known, ", "), fmt::join(agents, ", "), fmt::join(standbys, ", "));
}

}  // namespace pgcm::agent
