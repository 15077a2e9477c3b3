#include "monitor/auditor.hpp"

#include <fmt/format.h>

#include <boost/asio/this_coro.hpp>
#include <nlohmann/json.hpp>

#include "monitor/answer_row.hpp"
#include "monitor/observer.hpp"
#include "server/server_connection.hpp"

namespace pgcm::monitor {
namespace {

using nlohmann::json;

constexpr std::string_view settings_of_all = "'track_activities'";

// All that preflight/diagnose has a word on. primary_conninfo is left out: it may hold a password.
constexpr std::string_view settings_of_nodes =
    "'wal_level', 'hot_standby', 'wal_log_hints', 'data_checksums', 'full_page_writes', 'fsync', 'max_wal_senders',"
    " 'max_replication_slots', 'max_slot_wal_keep_size', 'wal_keep_size', 'wal_keep_segments', 'archive_mode',"
    " 'archive_command', 'archive_library', 'allow_alter_system', 'recovery_min_apply_delay', 'restore_command', "
    "'listen_addresses', 'synchronous_standby_names', "
    "'synchronous_commit',"
    " 'track_activities', 'track_activity_query_size', 'wal_retrieve_retry_interval', 'max_connections',"
    " 'max_worker_processes', 'max_prepared_transactions', 'max_locks_per_transaction', 'data_directory',"
    " 'recovery_target', 'recovery_target_lsn', 'recovery_target_name', 'recovery_target_time', 'recovery_target_xid',"
    " 'recovery_target_action', 'promote_trigger_file', 'wal_receiver_status_interval',"
    " 'idle_replication_slot_timeout', 'ssl', 'ssl_cert_file'";

// pg_settings shows only the values of this session. Of several entries for a setting, the last one counts.
constexpr std::string_view file_entries_sql =
    "SELECT coalesce(json_agg(e), '[]') FROM (SELECT DISTINCT ON (1) lower(name COLLATE \"C\") AS name, setting,"
    " sourcefile FROM pg_file_settings WHERE name ~* '^(recovery_target|track_activities)' ORDER BY 1, seqno DESC) e";

constexpr std::string_view roles = "'pg_monitor', 'pg_checkpoint', 'pg_signal_backend', 'pg_use_reserved_connections'";

constexpr std::string_view functions =
    "'pg_promote(boolean, integer)', 'pg_reload_conf()', 'pg_wal_replay_resume()',"
    " 'pg_ls_dir(text, boolean, boolean)', 'pg_stat_file(text, boolean)', 'pg_read_binary_file(text)',"
    " 'pg_read_binary_file(text, bigint, bigint, boolean)'";

constexpr std::string_view parameters =
    "'synchronous_standby_names', 'primary_conninfo', 'primary_slot_name', 'wal_retrieve_retry_interval',"
    " 'recovery_min_apply_delay', 'max_connections', 'max_worker_processes', 'max_wal_senders',"
    " 'max_prepared_transactions', 'max_locks_per_transaction', 'sync_replication_slots', 'hot_standby_feedback',"
    " 'synchronized_standby_slots'";

constexpr int first_with_parameter_grants = 150000;

std::string grants_sql(int server_version) {
    const auto of_parameters =
        server_version < first_with_parameter_grants
            ? std::string{"NULL"}
            : fmt::format(
                  "(SELECT json_object_agg(p, has_parameter_privilege(p, 'ALTER SYSTEM')) FROM unnest(ARRAY[{}]) p)",
                  parameters);
    const std::string of_mark =
        server_version < first_with_parameter_grants
            ? "NULL"
            : "json_build_object('pgcm.promotion', has_parameter_privilege('pgcm.promotion', 'SET'), "
              "'pgcm.operation', has_parameter_privilege('pgcm.operation', 'SET'))";
    return fmt::format(R"(
  (SELECT json_build_object('superuser', rolsuper, 'replication', rolreplication,
      'roles', (SELECT json_object_agg(r.rolname, pg_has_role(r.oid, 'USAGE')) FROM pg_roles r WHERE r.rolname IN ({})),
      'functions', (SELECT json_object_agg(f, coalesce(has_function_privilege(to_regprocedure(f)::oid, 'EXECUTE'), true))
        FROM unnest(ARRAY[{}]) f),
      'parameters', {}, 'settable', {})
    FROM pg_roles WHERE rolname = current_user) AS grants,)",
                       roles, functions, of_parameters, of_mark);
}

std::vector<std::string> texts(const json& array) {
    return array.is_array() ? array.get<std::vector<std::string>>() : std::vector<std::string>{};
}

std::map<std::string, bool> answers(const json& object) {
    return object.is_object() ? object.get<std::map<std::string, bool>>() : std::map<std::string, bool>{};
}

// A database of a rule may be the bare word or the name in quotes: the view shows both alike.
HbaRule to_rule(const json& row) {
    const auto text = [&](const char* key) { return row.at(key).is_null() ? "" : row.at(key).get<std::string>(); };
    return {text("type"),    texts(row.at("database")), texts(row.at("user_name")), text("address"),
            text("netmask"), text("auth_method"),       texts(row.at("options"))};
}

Result<FileEntries> read_file_entries(std::string_view text) try {
    FileEntries entries;
    for (const auto& row : parse_answer(text))
        entries.emplace(row.at("name").get<std::string>(),
                        FileEntry{row.at("setting").get<std::string>(), row.at("sourcefile").get<std::string>()});
    return entries;
} catch (const std::exception& error) {
    return fail(std::string("could not parse the entries of pg_file_settings: ") + error.what());
}

using postgres::Conninfo;
using postgres::Session;

// What not every role may read: then it is empty, as where it fails.
asio::awaitable<std::optional<std::string>> ask_files(Session& session, std::string sql, milliseconds timeout,
                                                      ServerAudit& seen) {
    constexpr std::string_view insufficient_privilege = "42501";
    const auto answer = co_await session.query(std::move(sql), timeout);
    if (answer) co_return answer->empty() ? std::string{} : answer->back().single().value_or("");
    if (answer.error().sqlstate != insufficient_privilege) seen.trouble = answer.error().message;
    co_return std::nullopt;
}

// Agents repeat the audit, and each denied query would be an error in the server's log.
asio::awaitable<bool> may_read(Session& session, const char* view, milliseconds timeout) {
    auto sql = "SELECT pg_catalog.has_table_privilege('pg_catalog." + std::string{view} + "', 'SELECT')";
    const auto answer = co_await session.query(std::move(sql), timeout);
    co_return !answer || answer->back().single() != "f";
}

template <class T>
void keep(Result<T> read, std::optional<T>& found, std::string& trouble) {
    if (read)
        found = std::move(*read);
    else
        trouble = read.error().what;
}

asio::awaitable<void> ask(Session& session, ServerAudit& seen, milliseconds timeout) {
    const auto answer = co_await session.query(audit_sql(session.server_version(), seen.witness), timeout);
    if (!answer) {
        seen.trouble = answer.error().message;
        co_return;
    }
    const auto text = answer->empty() ? std::string{} : answer->back().single().value_or("");
    if (const auto read = read_audit(text, seen); !read) seen.trouble = read.error().what;
    if (seen.witness || !session.connected()) co_return;

    if (co_await may_read(session, "pg_hba_file_rules", timeout)) {
        const auto rules = co_await ask_files(session, hba_sql(), timeout, seen);
        if (rules) keep(read_hba(*rules), seen.hba, seen.trouble);
    }
    if (!co_await may_read(session, "pg_file_settings", timeout)) co_return;
    const auto errors = co_await ask_files(session, file_errors_sql(), timeout, seen);
    if (errors) keep(read_file_errors(*errors), seen.file_errors, seen.trouble);
    std::string entries_sql{file_entries_sql};
    const auto entries = co_await ask_files(session, std::move(entries_sql), timeout, seen);
    if (entries) keep(read_file_entries(*entries), seen.file_entries, seen.trouble);
}

}  // namespace

asio::awaitable<ReplicationTest> try_replication(Conninfo conninfo, postgres::Resolver& resolver,
                                                 milliseconds timeout) {
    ReplicationTest replication_test;
    replication_test.user = conninfo.get("user").value_or("");
    // A walreceiver looks up its password under that database.
    conninfo.set("replication", "true").set("dbname", "replication").set("application_name", "pgcm/check");
    Session session(co_await asio::this_coro::executor, resolver);
    const auto opened = co_await session.connect(std::move(conninfo), timeout);
    if (!opened) {
        replication_test.reach = opened.error().reach;
        replication_test.sqlstate = opened.error().sqlstate;
        replication_test.message = opened.error().message;
        co_return replication_test;
    }
    const auto identified = co_await session.query("IDENTIFY_SYSTEM", timeout);
    replication_test.reach = Reach::accepting;
    if (!identified) {
        replication_test.reach =
            identified.error().reach == Reach::accepting ? Reach::rejecting : identified.error().reach;
        replication_test.message = identified.error().message;
    }
    co_return replication_test;
}

asio::awaitable<void> audit_one(const AuditedServer& audited, postgres::Resolver& resolver, milliseconds timeout,
                                ServerAudit& seen) {
    seen.node = audited.node;
    seen.witness = audited.witness;
    Session session(co_await asio::this_coro::executor, resolver);
    postgres::Answer<void> opened;
    if (audited.witness)
        opened = co_await session.connect(audited.conninfo, timeout);
    else
        opened = co_await server::log_in(session, audited.conninfo, timeout);
    if (opened)
        co_await ask(session, seen, timeout);
    else
        seen.trouble = opened.error().message;
    session.close();
    if (audited.replication) seen.replication_test = co_await try_replication(*audited.replication, resolver, timeout);
}

asio::awaitable<std::vector<ServerAudit>> audit(std::vector<AuditedServer> audited, postgres::Resolver& resolver,
                                                milliseconds timeout) {
    std::vector<ServerAudit> seen(audited.size());
    std::vector<asio::awaitable<void>> audits;
    audits.reserve(audited.size());
    for (std::size_t i = 0; i < audited.size(); ++i)
        audits.push_back(audit_one(audited[i], resolver, timeout, seen[i]));
    co_await side_by_side(std::move(audits));
    co_return seen;
}

std::string audit_sql(int server_version, bool witness) {
    const auto of_nodes = witness ? std::string{} : grants_sql(server_version) + R"(
  (SELECT json_build_object('failing', last_failed_time > coalesce(last_archived_time, '-infinity'),
    'last_failed', last_failed_wal) FROM pg_stat_archiver) AS archiver,
  (SELECT coalesce(json_agg(name ORDER BY name), '[]') FROM pg_settings WHERE pending_restart) AS restart_pending,)";
    return fmt::format(R"(SELECT row_to_json(v) FROM (SELECT{}
  current_database() AS database, current_user AS role,
  has_database_privilege('public', current_database(), 'CONNECT') AS connect_public,
  (SELECT json_object_agg(name, setting) FROM pg_settings WHERE name IN ({})) AS settings) v)",
                       of_nodes, witness ? settings_of_all : settings_of_nodes);
}

Result<void> read_audit(std::string_view text, ServerAudit& audit) try {
    const auto row = parse_answer(text);
    audit.database = row.at("database").get<std::string>();
    audit.role = row.at("role").get<std::string>();
    audit.connect_public = row.at("connect_public").get<bool>();
    for (const auto& [name, setting] : row.at("settings").items())
        if (!setting.is_null()) audit.settings.emplace(name, setting.get<std::string>());
    if (audit.witness) return {};
    const auto& grants = row.at("grants");
    audit.grants = Grants{grants.at("superuser").get<bool>(), grants.at("replication").get<bool>(),
                          answers(grants.at("roles")),        answers(grants.at("functions")),
                          answers(grants.at("parameters")),   answers(grants.at("settable"))};
    audit.restart_pending = texts(row.at("restart_pending"));
    const auto& archiver = row.at("archiver");
    audit.archiver.emplace();
    audit.archiver->failing = archiver.at("failing").is_boolean() && archiver.at("failing").get<bool>();
    if (archiver.at("last_failed").is_string())
        audit.archiver->last_failed = archiver.at("last_failed").get<std::string>();
    return {};
} catch (const std::exception& error) {
    return fail(std::string("could not parse the server's settings and privileges: ") + error.what());
}

std::string hba_sql() {
    return "SELECT coalesce(json_agg(h), '[]') FROM (SELECT type, database, user_name, address, netmask, auth_method,"
           " (SELECT array_agg(o) FROM unnest(options) o WHERE starts_with(o, 'map=')) AS options"
           " FROM pg_hba_file_rules WHERE error IS NULL ORDER BY line_number) h";
}

std::string file_errors_sql() {
    // A change that waits for a restart is shown as an error, too. A setting that was removed has no name there.
    return "SELECT coalesce(json_agg(format('%s:%s: %s', sourcefile, sourceline, concat_ws(': ', name, error))), '[]')"
           " FROM pg_file_settings f WHERE error IS NOT NULL"
           " AND NOT EXISTS (SELECT FROM pg_settings s WHERE s.pending_restart"
           " AND coalesce(s.name = f.name, f.sourcefile IS NULL AND strpos(f.error, s.name) > 0))";
}

Result<std::vector<std::string>> read_file_errors(std::string_view text) try {
    return texts(parse_answer(text));
} catch (const std::exception& error) {
    return fail(std::string("could not parse pg_file_settings: ") + error.what());
}

Result<std::vector<HbaRule>> read_hba(std::string_view text) try {
    std::vector<HbaRule> rules;
    for (const auto& row : parse_answer(text)) rules.push_back(to_rule(row));
    return rules;
} catch (const std::exception& error) {
    return fail(std::string("could not parse pg_hba_file_rules: ") + error.what());
}

}  // namespace pgcm::monitor
