#pragma once
// The part of init and join that concerns etcd. Each call blocks, and reads files as the server's owner, like the
// agent.
#include "bootstrap/host_server.hpp"
#include "config/config.hpp"

namespace pgcm::bootstrap {

// The text of a configuration file with these keys of [lease].
std::string with_etcd(std::string toml, const config::Etcd& etcd);

// These change nothing, and do nothing for a cluster without etcd.
// Error: an endpoint is unusable, or a cluster with another system identifier has this name there.
Result<void> check_etcd_for_init(const config::Config& config, const HostServer& server, const std::string& system);
// A client URL of each member of etcd that lease.etcd lacks, and that passes the same check.
Result<std::vector<std::string>> usable_unlisted_members(const config::Config& config, const HostServer& server);
// Error: this host can use no endpoint.
Result<void> check_etcd_for_join(const config::Config& config, const HostServer& server);

Result<void> claim_name_in_etcd(const config::Config& config, const HostServer& server, const std::string& system);

}  // namespace pgcm::bootstrap
