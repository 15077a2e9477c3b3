#pragma once
// The password file of the server's owner, read as libpq reads it: the first matching entry counts.
#include <map>
#include <set>

#include "bootstrap/host_server.hpp"

namespace pgcm::bootstrap {

using Passwords = std::map<std::string, std::string>;  // by role

struct PassfileEntry {
    std::string host, port, database, role, password;
    std::size_t offset = 0;  // of its line

    // `hosts`: the names and addresses of the cluster's servers.
    bool applies_to(const std::string& wanted_role, const std::set<std::string>& hosts) const;
    bool is_for_all_servers() const { return host == "*" && port == "*" && database == "*"; }
};

std::vector<PassfileEntry> parse_passfile(const std::string& text);
// With an entry for all servers for each role. It stands before the entries that would hide it on `hosts`, and
// otherwise last, so that the entries for other servers keep working.
std::string with_passwords(std::string text, const Passwords& passwords, const std::set<std::string>& hosts);

std::string passfile_of(const HostServer& server);
// All clusters have the same role names, so an instance has a password file of its own, beside the default one.
std::string instance_passfile(const HostServer& server, const std::string& instance);
// Empty when the file does not exist. Error: refused, when libpq would ignore it.
Result<std::string> read_passfile(const HostServer& server);
Result<void> store_passwords(const HostServer& server, const Passwords& passwords, const std::set<std::string>& hosts);

}  // namespace pgcm::bootstrap
