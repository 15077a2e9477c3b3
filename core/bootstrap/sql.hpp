#pragma once
// The SQL sessions of init and join. Each call blocks, and has a session of its own.
#include "bootstrap/host_server.hpp"
#include "postgres/session.hpp"

namespace pgcm::bootstrap {

inline constexpr std::string_view cannot_connect_now = "57P03";

using postgres::Conninfo;
using postgres::Table;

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

}  // namespace pgcm::bootstrap
