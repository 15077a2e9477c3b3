// Whether pgcm's role may do what pgcm does. Roles replicate, so one node tells of all.
#include "preflight/preflight_context.hpp"

namespace pgcm::preflight {
namespace {

constexpr int with_parameter_grants = 150000;

void missing(PreflightContext& context, Severity severity, const std::string& grant, const std::string& purpose) {
    context.raise(grant_missing, severity, context.reference->node,
                  {{"grant", grant}, {"purpose", purpose}, {"role", context.reference->role}});
}

// Those of the wanted ones that are refused, as GRANT lists them.
std::string refused(const std::map<std::string, bool>& may, std::initializer_list<const char*> wanted) {
    std::string list;
    for (const std::string name : wanted)
        if (const auto at = may.find(name); at != may.end() && !at->second) list += (list.empty() ? "" : ", ") + name;
    return list;
}

void check_roles(PreflightContext& context, const Grants& grants) {
    const auto lacks = [&](const char* role) { return !refused(grants.roles, {role}).empty(); };
    if (lacks("pg_monitor"))
        missing(context, critical, "pg_monitor", "reading primary_conninfo and pg_stat_wal_receiver");
    if (lacks("pg_checkpoint"))
        missing(context, warning, "pg_checkpoint", "the CHECKPOINT after a promotion, which pg_rewind needs");
    if (lacks("pg_signal_backend"))
        missing(context, warning, "pg_signal_backend", "terminating queries that block a promotion");
    if (lacks("pg_use_reserved_connections"))
        missing(context, notice, "pg_use_reserved_connections", "connecting to a server that is out of connections");
}

void check_functions(PreflightContext& context, const Grants& grants) {
    const auto wanted = [&](std::initializer_list<const char*> functions, Severity severity, const char* purpose) {
        const auto list = refused(grants.functions, functions);
        if (!list.empty()) missing(context, severity, "EXECUTE ON FUNCTION " + list, purpose);
    };
    wanted({"pg_promote(boolean, integer)", "pg_wal_replay_resume()"}, warning, "a promotion");
    wanted({"pg_reload_conf()"}, critical, "reloading the configuration");
    if (context.rewinds())
        wanted({"pg_ls_dir(text, boolean, boolean)", "pg_stat_file(text, boolean)", "pg_read_binary_file(text)",
                "pg_read_binary_file(text, bigint, bigint, boolean)"},
               context.barred(RejoinMethod::rewind), "pg_rewind");
}

// Since PostgreSQL 17; it holds for superusers, too.
void check_alter_system(PreflightContext& context) {
    for (const auto& server : context.checkup.servers)
        if (is(server, "allow_alter_system", "off")) context.raise(alter_system_off, critical, server.node);
}

void check_parameters(PreflightContext& context, const Grants& grants) {
    const auto* node = context.view.find(context.reference->node);
    if (node != nullptr && node->server_version.value_or(0) < with_parameter_grants)
        return context.raise(superuser_needed, critical, context.reference->node, {{"role", context.reference->role}});
    const auto list = refused(grants.parameters, {"synchronous_standby_names", "primary_conninfo", "primary_slot_name",
                                                  "wal_retrieve_retry_interval"});
    if (!list.empty()) missing(context, critical, "ALTER SYSTEM ON PARAMETER " + list, "managing replication settings");
    auto convenient =
        refused(grants.parameters, {"recovery_min_apply_delay", "max_connections", "max_worker_processes",
                                    "max_wal_senders", "max_prepared_transactions", "max_locks_per_transaction"});
    if (!convenient.empty())
        missing(context, notice, "ALTER SYSTEM ON PARAMETER " + convenient, "pgcm settings and delayed standbys");
    constexpr int with_failover_slots = 170000;
    const auto logical =
        refused(grants.parameters, {"sync_replication_slots", "hot_standby_feedback", "synchronized_standby_slots"});
    if (!logical.empty() && node != nullptr && node->server_version >= with_failover_slots)
        missing(context, notice, "ALTER SYSTEM ON PARAMETER " + logical, "logical replication after a failover");
    if (!refused(grants.settable, {"pgcm.promotion"}).empty())
        missing(context, critical, "SET ON PARAMETER \"pgcm.promotion\"", "writing the promotion marker");
    if (!refused(grants.settable, {"pgcm.operation"}).empty())
        missing(context, notice, "SET ON PARAMETER \"pgcm.operation\"", "rolling restarts, maintenance and upgrades");
}

// Any role with CONNECT can take an advisory lock (FACTS.md 30).
void check_connect(PreflightContext& context) {
    if (context.policy.quorum != Quorum::majority) return;
    for (const auto& server : context.checkup.servers) {
        const bool tells = server.witness || &server == context.reference;
        if (tells && server.connect_public.value_or(false))
            context.raise(connect_public, notice, server.node, {{"database", server.database}, {"role", server.role}});
    }
}

}  // namespace

void check_role(PreflightContext& context) {
    check_connect(context);
    check_alter_system(context);
    if (context.reference == nullptr) return;
    const auto& grants = *context.reference->grants;
    if (grants.superuser) return;
    if (!grants.replication)
        context.raise(not_replication_role, critical, context.reference->node, {{"role", context.reference->role}});
    check_roles(context, grants);
    check_functions(context, grants);
    check_parameters(context, grants);
}

}  // namespace pgcm::preflight
