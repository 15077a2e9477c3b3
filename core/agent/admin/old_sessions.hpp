#pragma once
// A session outlives the password with which it was opened, so a rotation ends those of pgcm's roles.
#include <set>

#include "config/config.hpp"

namespace pgcm::agent {

// For a superuser on a node. Returns their number. It spares what the agents, commands and standbys of the members have
// opened, because the lease and each commit depend on that. `addresses`: the IP addresses of the members' hosts.
std::string end_old_sessions_sql(const config::Config& config, const std::set<std::string>& addresses);

// For pgcm's role on a witness, which does not know the members' addresses.
inline constexpr std::string_view end_old_witness_sessions_sql =
    "SELECT pg_terminate_backend(pid) FROM pg_stat_activity"
    " WHERE usename = current_user AND NOT starts_with(application_name, 'pgcm')";

}  // namespace pgcm::agent
