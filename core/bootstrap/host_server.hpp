#pragma once
// The PostgreSQL server of this host before pgcm looks after it: found, made, asked and restarted by the means of its
// system. All of it blocks.
#include "model/error.hpp"
#include "os/host.hpp"
#include "os/invocation.hpp"

namespace pgcm::bootstrap {

struct HostServer {
    std::string version;  // "15"
    std::string name;     // of Debian's cluster, "main"; empty: made by initdb
    std::string data_dir, bin_dir, owner = is_superuser() ? "postgres" : user_name();
    std::string port = "5432", socket_dir;
    bool exists = false, runs = false;

    std::string called() const { return name.empty() ? data_dir : version + "/" + name; }
    // "main.conf" beside postgresql.conf; empty: it is in the data directory.
    std::string config_dir() const { return name.empty() ? data_dir : "/etc/postgresql/" + version + "/" + name; }
};

// The one in that directory; where none is given, the one of pg_createcluster that this host has, or would get. Error:
// usage, when there are several, or no PostgreSQL at all.
Result<HostServer> find_server(const std::string& data_dir);

Result<void> create_server(const HostServer& server);
Result<void> start_server(const HostServer& server);
Result<void> stop_server(const HostServer& server);

// The only way to run psql: `sql` follows the set-up that all of pgcm's sessions share. A script that uses \connect
// must clear search_path again. `login` holds connection options. With an empty `bin_dir`, psql is searched in PATH.
Invocation psql_invocation(const std::string& bin_dir, const std::vector<std::string>& login, const std::string& sql);

// As its superuser, over its socket. What the statements print, one row a line, with a tab between the columns. The
// text goes over standard input, where no other user sees it.
Result<std::string> ask(const HostServer& server, const std::string& database, const std::string& sql);

// Runs a program to its end and returns its output. Error: what it said last.
Result<std::string> output_of(Invocation invocation);

}  // namespace pgcm::bootstrap
