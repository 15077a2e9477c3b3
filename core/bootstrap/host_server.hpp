#pragma once
// The PostgreSQL server of this host before pgcm manages it: how it is found and created. All of it blocks.
#include <set>

#include "os/files.hpp"
#include "postgres/conninfo.hpp"

namespace pgcm::bootstrap {

struct HostServer {
    std::string version;  // "15"
    std::string name;     // of Debian's cluster, "main"; empty: created by initdb
    std::string data_dir, bin_dir, owner = is_superuser() ? "postgres" : user_name();
    std::string port = "5432", socket_dir;
    std::string passfile;          // of an instance; empty: the owner's default one
    postgres::Conninfo superuser;  // its user and password, once find_superuser() has run
    bool exists = false, runs = false;

    bool is_debian_cluster() const { return !name.empty(); }
    std::string called() const { return name.empty() ? data_dir : version + "/" + name; }
    // The directory of postgresql.conf.
    std::string config_dir() const { return name.empty() ? data_dir : "/etc/postgresql/" + version + "/" + name; }
    // Of the owner; empty when pgcm does not run as root.
    std::optional<Account> account() const { return account_of(is_superuser() ? owner : "").value_or(std::nullopt); }
};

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
// Updates `runs`, and the port and socket directory of a running server.
void read_postmaster_pid(HostServer& server);

// It counts as unfinished until end_creation() of unfinished_server.hpp.
Result<void> create_server(const HostServer& server);
// A directory of the server's owner. An existing one is left as it is.
Result<void> create_directory_for(const HostServer& server, const std::string& path, std::uint32_t mode = 0700);

}  // namespace pgcm::bootstrap
