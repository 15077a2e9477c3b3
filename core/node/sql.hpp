#pragma once
// A server of this host, and SQL as its superuser. Each call blocks, and has a session of its own.
#include "os/files.hpp"
#include "postgres/session.hpp"
#include "server/data_directory/data_directory.hpp"

namespace pgcm::node {

inline constexpr std::string_view cannot_connect_now = "57P03";

using postgres::Conninfo;
using postgres::Table;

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

// Updates `runs`, and the port and socket directory of a running server.
// Returns the pid of its postmaster, or 0.
int read_postmaster_pid(HostServer& server);

// A server::ScratchServer, which has its socket in `work_dir`.
HostServer scratch_login(const server::ServerFiles& files, int version, const std::string& work_dir,
                         const std::string& superuser);
// After find_superuser(). Error: it does not run, or rejects the superuser.
Result<HostServer> running_server(const std::string& data_dir, const std::string& bin_dir);

extern const std::string_view roles_sql;   // examples/least-privilege.sql, for psql
extern const std::string_view schema_sql;  // schema.sql

inline std::string literal(std::string_view text) {
    return postgres::Session::quote_literal(text);
}

// Removes PostgreSQL's variables from the environment: the agent's service does not have them, so nothing may depend on
// them. An ordinary user keeps PGPASSFILE. Returns what PGUSER and PGPASSWORD were.
Conninfo clear_postgres_environment();

// Connects as the system user that owns `local`, like the agent. Returns the result of the last statement. With an
// empty `sql` it only logs in.
postgres::Answer<Table> query(const HostServer& local, Conninfo conninfo, const std::string& sql);

// Tries the role named like the server's owner, and then `fallback`. The two functions below need it.
Result<void> find_superuser(HostServer& server, const Conninfo& fallback);
// Neither the server log nor pg_stat_statements records these statements.
Result<Table> query_as_superuser(const HostServer& server, const std::string& sql,
                                 const std::string& database = "postgres");
Result<void> run_psql_script(const HostServer& server, const std::string& script);

// Of those that accept connections.
Result<std::vector<std::string>> database_names(const HostServer& server);

}  // namespace pgcm::node
