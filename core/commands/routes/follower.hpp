#pragma once
// `pgcm serve --routes`: keeps the files of this host in line with the members and the password of the cluster. It has
// no part in a failover, and opens no port, because it runs as root.
#include "config/config.hpp"

namespace pgcm::commands {

struct RouteFiles {
    std::string haproxy = "/etc/haproxy/haproxy.cfg";
    std::string pgbouncer = "/etc/pgbouncer";  // a directory
};

// Runs until a signal ends the process.
[[noreturn]] void follow_routes(const config::Config& config, const RouteFiles& files, int verbosity);

}  // namespace pgcm::commands
