#pragma once
// For a host or a user without a node, which only monitors the cluster.
#include "config/config.hpp"
#include "model/view.hpp"

namespace pgcm::commands {

// A configuration file that needs no other file, because it has the passwords. Error: no node has admitted this host.
Result<std::string> monitoring_configuration(const config::Config& config);
// The text of such a file with the nodes and witnesses of `config`, and with their passwords.
std::string with_current_members(std::string_view text, const config::Config& config);

// The entry of pg_hba.conf that admits pgcm's role from that address or network, and the host's own role if it has one.
// Error: usage.
Result<std::string> monitoring_hba_entry(const config::Config& config, const std::string& address,
                                         const std::string& host_role = {});

struct CurrentCluster {
    config::Config config;
    View view;
};
// Probes once. A host that stores no membership uses the cluster's, so its file stays valid when nodes come and go.
CurrentCluster probe_current_cluster(config::Config config, const Clock& clock, bool with_inventory);

}  // namespace pgcm::commands
