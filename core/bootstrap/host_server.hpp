#pragma once
// The PostgreSQL server of this host before pgcm manages it: how it is found and created. All of it blocks.
#include <set>

#include "node/sql.hpp"

namespace pgcm::bootstrap {

using node::HostServer;
using node::literal;
using postgres::Conninfo;
using postgres::Table;

// On a host with several clusters.
struct ServerSearch {
    std::string instance;
    std::set<std::string> taken_directories;  // without symbolic links
    std::set<int> taken_ports;
};

// The server in that directory. Without one: the only server of the distribution's packages, or the one that they would
// create; for an instance, the one with its name. `bin_dir` is searched first for its programs. Error: usage, when
// there are several, or no PostgreSQL at all.
Result<HostServer> find_server(const std::string& data_dir, const std::string& bin_dir,
                               const ServerSearch& search = {});
// It counts as unfinished until end_creation() of unfinished_server.hpp.
Result<void> create_server(const HostServer& server);
// A directory of the server's owner. An existing one is left as it is.
Result<void> create_directory_for(const HostServer& server, const std::string& path, std::uint32_t mode = 0700);

}  // namespace pgcm::bootstrap
