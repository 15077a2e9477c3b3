#pragma once
// What the primary's data needs of the new version, and what a rollback would lose. Both ask the local server as its
// superuser.
#include <map>

#include "bootstrap/host_server.hpp"
#include "upgrade/record.hpp"

namespace pgcm::upgrade {

struct Survey {
    std::vector<std::string> initdb_options;  // that pg_upgrade needs to match
    std::string superuser;                    // who ran initdb
    std::vector<std::string> extensions;
    std::map<std::string, std::uint64_t> bytes;  // by the location of a tablespace; "" is the data directory
};

void to_json(nlohmann::json& json, const Survey& survey);
void from_json(const nlohmann::json& json, Survey& survey);

// Error: it does not run, or rejects the superuser.
Result<bootstrap::HostServer> running_server(const Copy& copy);

Result<Survey> survey_primary(const Copy& copy, int new_version);
// The rows that were changed according to the statistics, in words; empty if they show none.
Result<std::string> describe_writes(const Copy& copy);

}  // namespace pgcm::upgrade
