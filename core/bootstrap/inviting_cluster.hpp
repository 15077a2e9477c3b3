#pragma once
// What a joining host learns from the cluster with the code of an invitation.
#include "bootstrap/host_server.hpp"
#include "bootstrap/invitation.hpp"
#include "config/members.hpp"
#include "node/hba_block.hpp"

namespace pgcm::bootstrap {

struct InvitingCluster {
    Invitation invitation;
    std::string toml;       // the current pgcm.toml of the inviting host, with the current membership
    config::Config config;  // what it means

    config::Node primary;
    postgres::Conninfo login;    // to the primary, as pgcm_join
    std::string client_address;  // of this host, as the primary sees it
    std::string port, listen_addresses;

    // The primary's current configuration files, by their paths relative to the directory of postgresql.conf.
    std::map<std::string, std::string> files;
    std::vector<std::string> external_files;  // absolute paths outside of that directory
    std::string hba_file;                     // one of either
    std::string auto_conf;                    // the text of postgresql.auto.conf
};

// `member` is "HOST[:PORT]". Changes nothing. Error: refused, for a wrong or expired code, or without a primary.
Result<InvitingCluster> contact_cluster(const std::string& member, const std::string& code);

// As the primary has it now; empty if it cannot be read. The invitation may have expired during a long clone.
std::optional<config::Membership> current_members(const InvitingCluster& cluster, const HostServer& local);

// Asks the agents to add this host to pg_hba.conf, and waits until the primary admits it. `config` is this host's.
// Returns the block for the local pg_hba.conf, with the primary's values for the file and TLS.
Result<node::HbaBlock> request_admission(const InvitingCluster& cluster, const HostServer& local,
                                         const config::Config& config);

}  // namespace pgcm::bootstrap
