#pragma once
// The first statements of every SQL session that pgcm opens. They override each setting of the server, the database or
// the role that could make a statement of pgcm fail or change its result.
#include <string_view>

namespace pgcm::postgres {

// SET is used instead of startup options because it leaves the site's value visible in pg_settings.reset_val. The last
// statement returns the backend's pid.
inline constexpr std::string_view session_setup =
    // Deadlines are enforced by the client (FACTS.md 9).
    "SET statement_timeout = 0; SET lock_timeout = 0; SET idle_in_transaction_session_timeout = 0;"
    // A hot standby rejects serializable transactions. The second SET is for the transaction that has already begun.
    "SET default_transaction_isolation = 'read committed'; SET transaction_isolation = 'read committed';"
    // Otherwise any role that may create objects in schema public could add a function or operator that matches one of
    // our calls better than the built-in one, and it would run with our privileges (CVE-2018-1058).
    "SET search_path = '';"
    // Agents recognize each other's sessions by the login role. Some errors are expected and handled.
    "SET role = none; SET exit_on_error = off;"
    // A probe must not wait for the JIT compiler, a parallel worker or a temporary file.
    "SET jit = off; SET max_parallel_workers_per_gather = 0; SET work_mem = '32MB';"
    // pgcm ignores notices. With debug messages, backends of PostgreSQL 12.3 crashed as they exited.
    "SET client_min_messages = warning;"
    // Syntax and output formats.
    "SET standard_conforming_strings = on; SET array_nulls = on; SET transform_null_equals = off;"
    "SET quote_all_identifiers = off; SET bytea_output = hex; SET extra_float_digits = 1;"
    "SET DateStyle = 'ISO, MDY'; SET IntervalStyle = postgres; SET TimeZone = 'GMT';"
    // A SQL_ASCII database converts nothing, but would fail a statement that returns a name in another encoding.
    "SELECT pg_catalog.set_config('client_encoding', 'SQL_ASCII', false)"
    " WHERE pg_catalog.current_setting('server_encoding') = 'SQL_ASCII';"
    // The server ends the sessions of a dead host and releases their locks (FACTS.md 12).
    "SET tcp_keepalives_idle = 10; SET tcp_keepalives_interval = 5;"
    "SELECT pg_catalog.pg_backend_pid()";

// Replication sessions of early minor releases accept only one statement at a time (FACTS.md 10).
constexpr bool replication_accepts_batches(int version) {
    return version >= 140002 || (version >= 130006 && version < 140000) || (version >= 120010 && version < 130000);
}

}  // namespace pgcm::postgres
