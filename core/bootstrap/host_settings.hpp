#pragma once
// The server settings that a failover, pg_rewind and further standbys need.
#include "bootstrap/host_server.hpp"

namespace pgcm::bootstrap {

struct Setting {
    std::string name, value;
    bool needs_restart = false;
};

// `address`: where the other nodes reach the server.
Result<std::vector<Setting>> missing_settings(const HostServer& server, const std::string& address);
// Retains the WAL that pg_rewind needs on a former primary. Empty if the server retains or can restore some already.
Result<std::vector<Setting>> missing_wal_retention(const HostServer& server);
// ALTER SYSTEM and a reload. Returns a text for the report.
Result<std::string> set_settings(const HostServer& server, const std::vector<Setting>& settings);
std::string words_of(const std::vector<Setting>& settings);  // "hot_standby = on, ..."
bool need_restart(const std::vector<Setting>& settings);

}  // namespace pgcm::bootstrap
