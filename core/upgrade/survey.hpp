#pragma once
// What the primary's data needs of the new version, and what a rollback would lose. Both ask the local server as its
// superuser.
#include <map>

#include "node/sql.hpp"
#include "upgrade/record.hpp"

namespace pgcm::upgrade {

struct Survey {
    std::vector<std::string> initdb_options;  // that pg_upgrade needs to match
    std::string superuser;                    // who ran initdb
    std::vector<std::string> extensions;
    std::map<std::string, std::uint64_t> bytes;  // by the location of a tablespace; "" is the data directory
    std::uint64_t catalog_bytes = 0;             // what even links and reflinks must create anew
};

void to_json(nlohmann::json& json, const Survey& survey);
void from_json(const nlohmann::json& json, Survey& survey);

// Error: it does not run, or rejects the superuser.
Result<node::HostServer> running_server(const Copy& copy);

// Error: pg_upgrade could not log in to the running server as the role that has run initdb.
Result<void> check_bootstrap_login(const node::HostServer& server, const std::string& superuser);

Result<Survey> survey_primary(const Copy& copy, int new_version);
// The rows that were changed according to the statistics, in words; empty if they show none.
Result<std::string> describe_writes(const Copy& copy);

}  // namespace pgcm::upgrade
