#pragma once
// A cheap and frequent check of the local node, which also tells when the full one should be repeated.
#include "config/config.hpp"
#include "postgres/session.hpp"
#include "server/data_directory/data_directory_child.hpp"

namespace pgcm::agent {

struct QuickCheck {
    std::string problem;         // why the agent could not promote or repoint the server; empty: none
    std::string fingerprint;     // changes with the configuration files, and with the roles and grants that pgcm uses
    std::string relation_stamp;  // changes when a file of a database comes or goes; empty: they are out of sight
    bool is_checkpointer_suspended = false;  // only it can release the commits that wait for a lost standby
};

// The local server accepts connections. The references outlive the call.
boost::asio::awaitable<QuickCheck> run_quick_check(const config::Config& config, postgres::Resolver& resolver,
                                                   server::DataDirectory& data, Role role);

}  // namespace pgcm::agent
