#pragma once
// The doctor at the servers: all asked side by side, each under a deadline of its own. Nothing is ever written.

#include "model/server_audit.hpp"
#include "postgres/session.hpp"

namespace pgcm::monitor {

namespace asio = boost::asio;

struct AuditedServer {
    NodeName node;
    postgres::Conninfo conninfo;
    bool witness = false;
    // As a standby on this host would connect to it; empty: not tried.
    std::optional<postgres::Conninfo> replication;
};

// In the order of `audited`; each question has `timeout`, and never fails: what went wrong is in the answer.
asio::awaitable<std::vector<ServerAudit>> audit(std::vector<AuditedServer> audited, postgres::Resolver& resolver,
                                                milliseconds timeout);

// One of them; unlike audit(), it may be cancelled.
asio::awaitable<void> audit_one(const AuditedServer& audited, postgres::Resolver& resolver, milliseconds timeout,
                                ServerAudit& seen);
// Only the replication login.
asio::awaitable<ReplicationTest> try_replication(postgres::Conninfo conninfo, postgres::Resolver& resolver,
                                                 milliseconds timeout);

// --- what is asked, by the server's version, and how the answers become a ServerAudit

// One statement, one row, one JSON object; needs no grant. A witness is asked for its database and track_activities.
std::string audit_sql(int server_version, bool witness);
Result<void> read_audit(std::string_view json, ServerAudit& examination);

// What PostgreSQL finds wrong in its configuration files, as "file:line: what". Refused (42501) as below.
std::string file_errors_sql();
Result<std::vector<std::string>> read_file_errors(std::string_view json);

// pg_hba_file_rules as one JSON array, in the file's order. Refused (42501) where the role may not read it.
std::string hba_sql();
Result<std::vector<HbaRule>> read_hba(std::string_view json);

}  // namespace pgcm::monitor
