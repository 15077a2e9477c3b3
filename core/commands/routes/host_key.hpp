#pragma once
// How a host without a node learns the next password of pgcm's role (PROTOCOL.md, "Routes"). The previous password must
// not be enough for that, and the admin key would make that host a superuser. So it has a key and a role of its own,
// which can read nothing but the password that `pgcm rotate` has encrypted with that key.
#include <set>

#include "operation/admin_client.hpp"
#include "operation/blocking_cluster.hpp"

namespace pgcm::commands {

struct HostKey {
    std::string role, secret;
};

std::string host_role_for(const std::string& address);

// The file beside the host's configuration.
std::string host_key_path(const std::string& config_file);
std::string host_key_text(const HostKey& key);
Result<HostKey> read_host_key(const std::string& config_file);

// On a node. Creates the role; one that `pgcm hba` still admits keeps its key.
Result<HostKey> register_host(const config::Config& config, const std::string& role);
// Of the hosts that `pgcm hba` admits. Removing its entry therefore locks a host out of the next rotation.
boost::asio::awaitable<Result<std::vector<HostKey>>> read_host_keys(operation::AdminClient& primary,
                                                                    std::string admin_key);
// For the transaction that changes the password.
std::string share_password_sql(const HostKey& host, const std::string& password, const std::string& next_admin_key);

// On the host. What each server has for it; a standby may be behind.
Result<std::set<std::string>> fetch_passwords(operation::BlockingCluster& cluster, const HostKey& key);

}  // namespace pgcm::commands
