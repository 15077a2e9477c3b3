#include "monitor/status_query.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <nlohmann/json.hpp>
#include <set>

#include "monitor/answer_row.hpp"
#include "postgres/conninfo.hpp"
#include "postgres/foreign_text.hpp"
#include "postgres/role_settings.hpp"
#include "postgres/session_setup.hpp"

namespace pgcm::monitor {
namespace {

using nlohmann::json;

constexpr int least_status_capacity = 512;

// Read privileges are asked for first: a setting that may not be read would fail the whole statement.
constexpr std::string_view node_settings = R"(,
  current_setting('default_transaction_read_only')::bool AS read_only,
  current_setting('synchronous_standby_names') AS synchronous_standby_names,
  CASE WHEN pg_has_role('pg_read_all_settings', 'USAGE') THEN current_setting('primary_conninfo') END
    AS primary_conninfo,
  current_setting('primary_slot_name') AS primary_slot_name,
  current_setting('wal_retrieve_retry_interval') AS wal_retrieve_retry_interval,
  (extract(epoch FROM current_setting('recovery_min_apply_delay')::interval) * 1000)::int8 AS replay_delay_ms,
  CASE WHEN current_setting('wal_level') = 'logical' OR current_setting('server_version_num')::int >= 190000
    THEN current_setting('sync_replication_slots', true)::bool AND current_setting('hot_standby_feedback')::bool END
    AS syncs_slots,
  current_setting('synchronized_standby_slots', true) AS synchronized_standby_slots,
  json_build_object('max_connections', current_setting('max_connections')::int,
    'max_worker_processes', current_setting('max_worker_processes')::int,
    'max_wal_senders', current_setting('max_wal_senders')::int,
    'max_prepared_transactions', current_setting('max_prepared_transactions')::int,
    'max_locks_per_transaction', current_setting('max_locks_per_transaction')::int) AS replay_settings,
  current_setting('max_replication_slots')::int AS max_replication_slots,
  (extract(epoch FROM current_setting('idle_replication_slot_timeout', true)::interval) * 1000)::int8
    AS idle_slot_timeout_ms,
  EXISTS (SELECT FROM settings WHERE pending_restart) AS restart_pending,
  current_setting('restore_command') <> '' AS restores,
  (SELECT max(greatest(age(datfrozenxid), mxid_age(datminmxid))) > 1e9 FROM pg_database) AS nears_wraparound,
  pg_has_role('pg_read_all_stats', 'USAGE') AS reads_stats,
  has_function_privilege('pg_hba_file_rules()', 'EXECUTE') AS reads_hba,
  current_setting('track_activities')::bool AS tracks_activities,
  pg_size_bytes(regexp_replace(current_setting('track_activity_query_size'), '(?<=[0-9])B', '')) AS status_capacity,
  current_setting('max_connections')::int8 - current_setting('superuser_reserved_connections')::int8
    - coalesce(current_setting('reserved_connections', true)::int8, 0) AS connections)";

// What our own role or database overrides says nothing about applications.
constexpr std::string_view durability_settings = R"(,
  (SELECT json_agg(json_build_array(name, value, scope)) FROM (SELECT * FROM (
      SELECT name, setting AS value, '' AS scope FROM settings
       WHERE name IN ('synchronous_commit', 'fsync') AND source NOT IN ('user', 'database user', 'session', 'client')
      UNION ALL
      SELECT 'synchronous_commit', lower(substr(entry, 20)), concat_ws(' in ', 'role ' || {}, 'database ' || {})
        FROM pg_db_role_setting LEFT JOIN pg_roles r ON r.oid = setrole LEFT JOIN pg_database d ON d.oid = setdatabase,
             unnest(setconfig) entry
       WHERE starts_with(entry, 'synchronous_commit=') AND rolname IS DISTINCT FROM current_user) all_values
    WHERE value NOT IN ('on', 'true', 'yes', '1', 'remote_apply') ORDER BY scope COLLATE "C", name LIMIT 8) weak)
    AS weak_durability,
  CASE WHEN has_function_privilege('pg_ls_archive_statusdir()', 'EXECUTE') THEN current_setting('archive_mode') END
    AS archive_mode,
  has_function_privilege('pg_stat_file(text, boolean)', 'EXECUTE')
    AND has_function_privilege('pg_read_binary_file(text, bigint, bigint, boolean)', 'EXECUTE') AS reads_files)";

// To read pg_stat_activity costs a server more than all the rest: it is read once, by the function below the view, and
// what belongs together is put together here. The rows are [pid, role, application_name, client_addr, remark], and of
// who holds one of our locks also [..., silent_ms, name of the role]. Of an agent whose host was cut off, the server
// may still have an older session: the last one tells.
// Only the queries of our own role are read: anybody may take our application_name, and write in another encoding.
constexpr std::string_view sessions = R"(json_agg(json_build_array(pid, usesysid, application_name, client_addr,
    CASE WHEN usesysid = r.oid AND starts_with(application_name, 'pgcm-agent/') AND starts_with(query, '/* ')
      THEN left(query, strpos(query, ' */')) END{}) ORDER BY query_start NULLS FIRST))";
constexpr std::string_view of_holders = R"(,
    CASE WHEN pid = ANY (l.pids) THEN (extract(epoch FROM clock_timestamp() - state_change) * 1000)::int8 END,
    CASE WHEN pid = ANY (l.pids) THEN {} END)";

constexpr std::string_view server_figures = R"(,
      max(wait_event) FILTER (WHERE backend_type = 'startup') AS startup_waits,
      (extract(epoch FROM clock_timestamp() - min(coalesce(state_change, backend_start))
        FILTER (WHERE wait_event = 'SyncRep')) * 1000)::int8 AS commit_wait_ms,
      count(*) FILTER (WHERE backend_type = 'client backend') AS clients)";
constexpr std::string_view walsenders = R"((SELECT array_agg(pid) AS pids,
      json_agg(json_build_array(pid, state, sync_state, sent_lsn, flush_lsn, replay_lsn)) AS replicas
    FROM pg_stat_get_wal_senders()) w,
  )";

// What the walreceiver and the startup process do is read before the positions: these are then no older.
// A new walreceiver has no message age until its first message, for a second at most (FACTS.md 48).
constexpr std::string_view status_columns = R"(
  a.*, w.replicas,
  (SELECT row_to_json(r) FROM (SELECT status, sender_host, sender_port, slot_name, received_tli,
    last_msg_send_time <> last_msg_receipt_time AS has_message,
    CASE WHEN last_msg_send_time <> last_msg_receipt_time OR last_msg_receipt_time < clock_timestamp() - interval '1s'
    THEN (extract(epoch FROM clock_timestamp() - last_msg_receipt_time) * 1000)::int8 END AS message_age_ms
    FROM pg_stat_get_wal_receiver() WHERE pid IS NOT NULL) r) AS wal_receiver,
  CASE WHEN pg_is_in_recovery() THEN pg_last_wal_receive_lsn() END AS received,
  CASE WHEN pg_is_in_recovery() THEN pg_last_wal_replay_lsn() END AS replayed,
  CASE WHEN pg_is_in_recovery() THEN pg_is_wal_replay_paused() END AS replay_paused,
  CASE WHEN pg_is_in_recovery() THEN
    (extract(epoch FROM clock_timestamp() - pg_last_xact_replay_timestamp()) * 1000)::int8 END AS replay_age_ms,
  (SELECT json_agg(json_build_array(slot_name, (to_jsonb(s) ->> 'synced')::bool,
      NOT s.temporary AND to_jsonb(s) ->> 'invalidation_reason' IS NULL)) FROM pg_get_replication_slots() s
    WHERE slot_type = 'logical' AND (to_jsonb(s) ->> 'failover')::bool) AS failover_slots,
  (SELECT json_agg(json_build_array(slot_name, slot_type = 'physical', active_pid = ANY (w.pids), restart_lsn,
      to_jsonb(s) ->> 'wal_status', s.temporary, s.xmin IS NOT NULL)) FROM pg_get_replication_slots() s) AS slots,
  CASE WHEN NOT pg_is_in_recovery() THEN pg_walfile_name(pg_current_wal_lsn()) END AS wal_file,
  CASE WHEN NOT pg_is_in_recovery() THEN pg_current_wal_lsn() END AS written,
  (SELECT setconfig FROM pg_db_role_setting WHERE setdatabase = 0 AND setrole = quote_ident(current_user)::regrole)
    AS role_settings)";

std::optional<Lsn> get_lsn(const json& row, const char* key) {
    const auto text = get<std::string>(row, key);
    return text ? parse_lsn(*text) : std::nullopt;
}

std::optional<milliseconds> get_ms(const json& row, const char* key) {
    const auto value = get<std::int64_t>(row, key);
    return value ? std::optional(milliseconds{*value}) : std::nullopt;
}

WalReceiver to_wal_receiver(const json& row) {
    WalReceiver receiver;
    receiver.status = get<std::string>(row, "status").value_or("");
    receiver.sender_host = get<std::string>(row, "sender_host");
    receiver.sender_port = get<std::uint16_t>(row, "sender_port");
    receiver.slot = get<std::string>(row, "slot_name");
    if (const auto timeline = get<std::uint32_t>(row, "received_tli")) receiver.timeline = Timeline{*timeline};
    receiver.message_age = get_ms(row, "message_age_ms");
    return receiver;
}

// Until the first message, the received timeline and position are those of the request (FACTS.md 2). The standby may
// never get WAL of that timeline, as after a partial record beyond the fork, or with the history file of a failed
// promotion. To show it there would hide that it has diverged, rank it too high, or void its promise.
bool shows_only_request(const json& row, const json& receiver) {
    constexpr std::uint64_t smallest_segment_bytes = 1ULL << 20U;
    const auto received = get_lsn(row, "received");
    return get<bool>(receiver, "has_message") == false && received && received->value % smallest_segment_bytes == 0;
}

Replica to_replica(const json& sender, const json& session) {
    Replica replica;
    replica.application_name = cell<std::string>(session, 2).value_or("");
    replica.client_addr = cell<std::string>(session, 3);
    replica.state = cell<std::string>(sender, 1);
    replica.sync_state = cell<std::string>(sender, 2);
    const auto lsn = [&](std::size_t index) { return parse_lsn(cell<std::string>(sender, index).value_or("")); };
    replica.sent = lsn(3);
    replica.flushed = lsn(4);
    replica.replayed = lsn(5);
    return replica;
}

Slot to_slot(const json& row) {
    Slot slot;
    slot.name = get<std::string>(row, "slot_name").value_or("");
    slot.physical = get<bool>(row, "physical").value_or(true);
    slot.active = get<bool>(row, "active").value_or(false);
    slot.restart_lsn = get_lsn(row, "restart_lsn");
    if (const auto bytes = get<std::int64_t>(row, "retained_bytes"))
        slot.retained_bytes = static_cast<std::uint64_t>(std::max<std::int64_t>(*bytes, 0));
    slot.wal_status = get<std::string>(row, "wal_status");
    return slot;
}

void read_primary_conninfo(const std::string& text, Observation& node) {
    node.primary_conninfo = postgres::mask_passwords(text);
    const auto parsed = postgres::Conninfo::parse(text);
    if (parsed && !parsed->pairs().empty()) node.upstream = parsed->addresses().front();
}

std::optional<WallTime> get_time(const json& row, const char* key) {
    const auto seconds = get<double>(row, key);
    if (!seconds) return std::nullopt;
    return WallTime{std::chrono::microseconds{std::llround(*seconds * 1e6)}};
}

void read_clock(const json& row, WallTime wall, Observation& node) {
    const auto now = get_time(row, "now");
    if (!now) return;
    node.server_time = now;
    node.clock_skew = std::chrono::duration_cast<milliseconds>(*node.server_time - wall);
}

void read_replication(const json& row, const ServerSettings& settings, Observation& node) {
    const auto receiver = row.find("wal_receiver");
    if (receiver != row.end() && receiver->is_object()) {
        node.wal_receiver = to_wal_receiver(*receiver);
        if (shows_only_request(row, *receiver)) node.wal_receiver->timeline.reset();
        if (!settings.reads_stats) node.missing.push_back({"wal_receiver", "pg_monitor"});
    }
    node.replicas.emplace();
    for (const auto& sender : rows(row, "replicas"))
        if (const auto* session = find_session(row, sender.at(0)))
            node.replicas->push_back(to_replica(sender, *session));
    if (!settings.reads_stats && !node.replicas->empty()) node.missing.push_back({"replicas", "pg_monitor"});
}

void read_slots(const json& row, const ServerSettings& settings, Observation& node) {
    node.max_replication_slots = settings.seen.max_replication_slots;
    node.idle_slot_timeout = settings.seen.idle_slot_timeout;
    node.slots.clear();
    node.idle_slots.clear();
    for (const auto& cells : rows(row, "slots")) {
        auto& slot = node.slots.emplace_back();
        slot.name = cells.at(0).get<std::string>();
        slot.physical = cells.at(1).get<bool>();
        slot.active = cell<bool>(cells, 2).value_or(false);
        slot.restart_lsn = parse_lsn(cell<std::string>(cells, 3).value_or(""));
        slot.wal_status = cell<std::string>(cells, 4);
        slot.temporary = cells.at(5).get<bool>();
        slot.holds_xmin = cells.at(6).get<bool>();
        if (node.role == Role::standby && slot.physical && !slot.active) node.idle_slots.push_back(slot.name);
    }
}

// After a start the startup process replays all WAL of its own disk before it asks for more; only then it has a
// received position, or waits for WAL (xlogrecovery.c, WaitForWALToBecomeAvailable). server/detach empties
// primary_conninfo only once no walreceiver is left, also none that still connects.
void read_startup(const std::string& waits, Observation& node) {
    // The last one is PostgreSQL 12's.
    const bool for_more =
        waits == "RecoveryRetrieveRetryInterval" || waits == "RecoveryWalStream" || waits == "RecoveryWalAll";
    node.waits_for_wal = for_more;
    node.replays_own_wal = !node.received && !for_more;
    const bool receives = node.wal_receiver && node.wal_receiver->status != "waiting";
    node.detached = !receives && node.primary_conninfo && node.primary_conninfo->empty();
}

// A setting of our role; empty where it is not set.
std::string kept(const json& row, std::string_view setting) {
    const auto settings = row.find("role_settings");
    if (settings == row.end() || !settings->is_array()) return {};
    const auto prefix = std::string(setting) + "=";
    for (const auto& entry : *settings)
        if (const auto text = entry.get<std::string>(); text.starts_with(prefix)) return text.substr(prefix.size());
    return {};
}

// What is asked of the cluster, as settings of our role, and what its sessions are there for.
void read_kept(const json& row, const ServerSettings& settings, Observation& node) {
    node.mark = postgres::parse_mark(kept(row, postgres::mark_setting));
    const auto members = kept(row, postgres::members_setting);
    node.members = parse_edition(members.substr(0, members.find(' '))).value_or(Edition{});
    node.pause = postgres::parse_pause(kept(row, postgres::pause_setting));
    node.switchover = postgres::parse_switchover(kept(row, postgres::switchover_setting));
    node.rebuild = postgres::parse_rebuild(kept(row, postgres::rebuild_setting));
    node.planned = postgres::parse_planned(kept(row, postgres::operation_setting));
    std::set<std::string> names;
    node.rules.clear();
    for (const auto& session : rows(row, "sessions")) {
        const auto name = cell<std::string>(session, 2).value_or("");
        if (cell<std::string>(session, 1) != settings.role || !name.starts_with("pgcm-")) continue;
        names.insert(name);
        // "/* " and a space around it. Empty: longer than track_activity_query_size.
        if (const auto remark = cell<std::string>(session, 4).value_or(""); remark.size() > 4)
            node.rules[name] = remark.substr(3, remark.size() - 4);
    }
    node.sessions.emplace(names.begin(), names.end());
}

// What nodes and witnesses alike are asked.
void read_common(const json& row, const ServerSettings& settings, WallTime wall, Observation& node,
                 const std::optional<LeaseLock>& lock) {
    node.role = row.at("in_recovery").get<bool>() ? Role::standby : Role::primary;
    node.system_identifier = settings.seen.system_identifier;
    node.missing = settings.seen.missing;
    read_clock(row, wall, node);
    if (lock) node.vote = read_vote(row, settings, *lock);
}

// From half of all IDs on, unless the site lets autovacuum wait longer. Autovacuum itself holds nothing back.
std::string wraparound_column() {
    return fmt::format(R"((SELECT json_build_array(counter, {}, used, (SELECT holder FROM (
      SELECT 'the prepared transaction ' || {}, age(transaction) FROM pg_prepared_xacts
      UNION ALL SELECT 'the slot ' || slot_name, greatest(age(xmin), age(catalog_xmin)) FROM pg_replication_slots
      UNION ALL SELECT 'the session with pid ' || pid, greatest(age(backend_xid), age(backend_xmin))
        FROM pg_stat_get_activity(NULL) WHERE backend_type <> 'autovacuum worker') h(holder, held)
      WHERE held > 1e7 ORDER BY held DESC LIMIT 1))
    FROM pg_database, LATERAL (VALUES ('transaction', age(datfrozenxid), 'autovacuum_freeze_max_age'),
      ('multixact', mxid_age(datminmxid), 'autovacuum_multixact_freeze_max_age')) c(counter, used, setting)
    WHERE datconnlimit <> -2 AND used > greatest(1e9, current_setting(setting)::int8 + 5e7)
    ORDER BY used DESC LIMIT 1) AS wraparound)",
                       postgres::as_ascii_sql("datname"), postgres::as_ascii_sql("gid"));
}

// The execution time is the last column, so that it includes the others.
constexpr std::string_view status_head = R"(SELECT pg_conf_load_time()::text, row_to_json(v),
  (extract(epoch FROM clock_timestamp() - statement_timestamp()) * 1000)::int8
FROM (SELECT pg_is_in_recovery() AS in_recovery, extract(epoch FROM clock_timestamp())::float8 AS now)";

// `sessions` are those of agents and of walsenders and of who holds a lock.
std::string statement(std::string_view columns, std::string_view figures, std::string_view sources,
                      std::string_view wanted, const std::optional<LeaseLock>& lock) {
    const auto holders = fmt::format(fmt::runtime(of_holders), postgres::as_ascii_sql("pg_get_userbyid(usesysid)"));
    std::string from{sources}, which{wanted};
    if (lock) {
        const auto& keys = lock->keys;
        from += fmt::format(
            R"((SELECT json_agg(json_build_array(pid, database, classid::int8, objid::int8)) AS locks,
      array_agg(pid) AS pids FROM pg_lock_status()
    WHERE locktype = 'advisory' AND objsubid = 2 AND granted AND classid IN ('{}', '{}', '{}')) l,
  )",
            lock_oid(keys.lease_class), lock_oid(keys.term_class), lock_oid(keys.told_class));
        which += which.empty() ? "pid = ANY (l.pids)" : " OR pid = ANY (l.pids)";
    }
    return fmt::format(
        R"({},{}{}
  FROM (SELECT quote_ident(current_user)::regrole::oid AS oid OFFSET 0) r,
  {}LATERAL (SELECT {} FILTER (WHERE {}) AS sessions{}
    FROM pg_stat_get_activity(NULL)) a) v)",
        status_head, lock ? " l.locks," : "", columns, from, fmt::format(fmt::runtime(sessions), lock ? holders : ""),
        which, figures);
}

}  // namespace

std::string settings_sql(bool witness) {
    const auto of_node =
        std::string{node_settings} + fmt::format(fmt::runtime(durability_settings), postgres::as_ascii_sql("rolname"),
                                                 postgres::as_ascii_sql("datname"));
    // Each scan of pg_settings takes as long as a whole probe, and every standby reloads during a failover.
    return fmt::format(R"(WITH settings AS (SELECT name, setting, source, pending_restart FROM pg_settings)
SELECT row_to_json(v) FROM (SELECT pg_conf_load_time()::text AS loaded,
  (SELECT system_identifier::text FROM pg_control_system()) AS system_identifier,
  extract(epoch FROM pg_postmaster_start_time())::float8 AS started,
  quote_ident(current_user)::regrole::oid AS role,
  (SELECT oid FROM pg_database WHERE datname = current_database()) AS database{}) v)",
                       witness ? "" : of_node);
}

std::string status_sql(const std::optional<LeaseLock>& lock, milliseconds agent_expiry) {
    const auto wanted = fmt::format(
        R"(pid = ANY (w.pids) OR usesysid = r.oid AND starts_with(application_name, 'pgcm-')
    AND (starts_with(application_name, 'pgcm-agent/') AND state_change < now() - interval '{} ms') IS NOT TRUE)",
        agent_expiry.count());
    return statement(status_columns, server_figures, walsenders, wanted, lock);
}

std::string witness_sql(const std::optional<LeaseLock>& lock) {
    if (lock) return statement(" a.sessions", "", "", "", lock);
    return fmt::format("{}) v", status_head);
}

bool replication_takes_status(int server_version) {
    return postgres::replication_accepts_batches(server_version);
}

std::string inventory_sql(int server_version, DatabaseSize size) {
    constexpr std::string_view sum_of_sizes = R"(CASE WHEN pg_has_role('pg_read_all_stats', 'USAGE') THEN
    (SELECT sum(pg_database_size(oid))::int8 FROM pg_database) END)";
    const std::string_view wal_status = server_version >= 130000 ? "wal_status" : "NULL::text AS wal_status";
    return fmt::format(R"(SELECT row_to_json(v) FROM (SELECT
  {} AS database_bytes,
  CASE WHEN has_function_privilege('pg_ls_waldir()', 'EXECUTE') THEN
    (SELECT json_build_object('bytes', coalesce(sum(size), 0)::int8, 'files', count(*)) FROM pg_ls_waldir()
      WHERE name ~ '^[0-9A-F]{{24}}$') END AS wal,
  (SELECT coalesce(json_agg(s), '[]') FROM (SELECT slot_name, slot_type = 'physical' AS physical, active,
    restart_lsn::text, pg_wal_lsn_diff(CASE WHEN pg_is_in_recovery() THEN pg_last_wal_replay_lsn()
      ELSE pg_current_wal_lsn() END, restart_lsn)::int8 AS retained_bytes, {}
    FROM pg_replication_slots) s) AS slots, {}) v)",
                       size == DatabaseSize::measured ? sum_of_sizes : "NULL", wal_status, wraparound_column());
}

Result<ServerSettings> read_settings(std::string_view text) try {
    const auto row = parse_answer(text);
    ServerSettings settings;
    auto& seen = settings.seen;
    settings.loaded = row.at("loaded");
    settings.role = row.at("role");
    settings.database = row.at("database");
    if (const auto identifier = get<std::string>(row, "system_identifier")) {
        seen.system_identifier = std::stoull(*identifier);
        settings.server = *identifier + "/" + row.at("started").dump();
    }
    settings.connections = get<std::int64_t>(row, "connections");
    settings.reads_stats = get<bool>(row, "reads_stats").value_or(false);
    settings.nears_wraparound = get<bool>(row, "nears_wraparound").value_or(false);
    settings.reads_hba = get<bool>(row, "reads_hba").value_or(false);
    settings.reads_files = get<bool>(row, "reads_files").value_or(false);
    settings.archive_mode = get<std::string>(row, "archive_mode").value_or("off");
    seen.status_capacity = get<int>(row, "status_capacity").value_or(default_status_capacity);
    seen.hides_agent_status =
        !get<bool>(row, "tracks_activities").value_or(true) || seen.status_capacity < least_status_capacity;
    for (const auto& cells : rows(row, "weak_durability"))
        seen.weak_durability.push_back({cells.at(0), cells.at(1), cells.at(2)});
    seen.read_only = get<bool>(row, "read_only");
    seen.synchronous_standby_names = get<std::string>(row, "synchronous_standby_names");
    seen.primary_slot_name = get<std::string>(row, "primary_slot_name");
    seen.wal_retrieve_retry_interval = get<std::string>(row, "wal_retrieve_retry_interval");
    seen.replay_delay = get_ms(row, "replay_delay_ms");
    seen.syncs_slots = get<bool>(row, "syncs_slots");
    seen.synchronized_standby_slots = get<std::string>(row, "synchronized_standby_slots");
    seen.max_replication_slots = get<int>(row, "max_replication_slots").value_or(0);
    seen.idle_slot_timeout = get_ms(row, "idle_slot_timeout_ms").value_or(0ms);
    seen.started_at = get_time(row, "started");
    seen.restart_pending = get<bool>(row, "restart_pending").value_or(false);
    seen.restores = get<bool>(row, "restores").value_or(false);
    seen.replay_settings =
        get<std::map<std::string, int>>(row, "replay_settings").value_or(std::map<std::string, int>{});
    if (const auto conninfo = get<std::string>(row, "primary_conninfo"))
        read_primary_conninfo(*conninfo, seen);
    else if (row.contains("primary_conninfo"))
        seen.missing.push_back({"primary_conninfo", "pg_monitor"});
    return settings;
} catch (const std::exception& error) {
    return fail(std::string("could not parse the server's settings: ") + error.what());
}

Result<void> read_status(std::string_view text, const ServerSettings& settings, WallTime wall, Observation& node,
                         const std::optional<LeaseLock>& lock) try {
    const auto row = parse_answer(text);
    read_common(row, settings, wall, node, lock);
    node.timeline = timeline_of_wal_file(get<std::string>(row, "wal_file").value_or(""));
    node.written = get_lsn(row, "written");
    node.received = get_lsn(row, "received");
    node.replayed = get_lsn(row, "replayed");
    node.replay_paused = get<bool>(row, "replay_paused");
    node.replay_age = get_ms(row, "replay_age_ms");
    node.commit_wait = get_ms(row, "commit_wait_ms");
    node.read_only = settings.seen.read_only;
    node.synchronous_standby_names = settings.seen.synchronous_standby_names;
    node.primary_conninfo = settings.seen.primary_conninfo;
    node.upstream = settings.seen.upstream;
    node.primary_slot_name = settings.seen.primary_slot_name;
    node.wal_retrieve_retry_interval = settings.seen.wal_retrieve_retry_interval;
    node.replay_delay = settings.seen.replay_delay;
    node.syncs_slots = settings.seen.syncs_slots;
    node.synchronized_standby_slots = settings.seen.synchronized_standby_slots;
    node.failover_slots.clear();
    for (const auto& slot : rows(row, "failover_slots"))
        node.failover_slots.push_back(
            {slot.at(0).get<std::string>(), cell<bool>(slot, 1).value_or(false), cell<bool>(slot, 2).value_or(false)});
    read_slots(row, settings, node);
    node.hides_agent_status = settings.seen.hides_agent_status;
    node.status_capacity = settings.seen.status_capacity;
    node.weak_durability = settings.seen.weak_durability;
    node.replay_settings = settings.seen.replay_settings;
    node.started_at = settings.seen.started_at;
    node.restart_pending = settings.seen.restart_pending;
    node.restores = settings.seen.restores;
    // What a new client would be told; our own role may have connections in reserve.
    const auto clients = get<std::int64_t>(row, "clients");
    if (clients && settings.connections && *clients >= *settings.connections) {
        node.sqlstate = "53300";
        node.message = "all connections that ordinary roles can have are taken";
    }
    read_kept(row, settings, node);
    read_replication(row, settings, node);
    if (node.role == Role::standby) read_startup(get<std::string>(row, "startup_waits").value_or(""), node);
    return {};
} catch (const std::exception& error) {
    return fail(std::string("could not parse the result of the status query: ") + error.what());
}

Result<void> read_witness(std::string_view text, const ServerSettings& settings, WallTime wall, Observation& witness,
                          const std::optional<LeaseLock>& lock) try {
    read_common(parse_answer(text), settings, wall, witness, lock);
    return {};
} catch (const std::exception& error) {
    return fail(std::string("could not parse the status of the witness: ") + error.what());
}

Result<Inventory> read_inventory(std::string_view text, BootTime now) try {
    const auto row = parse_answer(text);
    Inventory inventory;
    inventory.taken_at = now;
    inventory.database_bytes = get<std::uint64_t>(row, "database_bytes");
    if (const auto wal = row.find("wal"); wal != row.end() && wal->is_object()) {
        inventory.wal_bytes = get<std::uint64_t>(*wal, "bytes");
        inventory.wal_files = get<std::uint64_t>(*wal, "files");
    }
    if (const auto slots = row.find("slots"); slots != row.end() && slots->is_array()) {
        inventory.slots.emplace();
        for (const auto& slot : *slots) inventory.slots->push_back(to_slot(slot));
    }
    if (const auto& cells = rows(row, "wraparound"); !cells.empty())
        inventory.wraparound =
            Wraparound{cells.at(0), cells.at(1), cells.at(2), cell<std::string>(cells, 3).value_or("")};
    return inventory;
} catch (const std::exception& error) {
    return fail(std::string("could not parse the result of the inventory query: ") + error.what());
}

bool shows_news(const Observation& before, const Observation& after) {
    const auto status = [](const Observation& o) { return o.wal_receiver ? o.wal_receiver->status : std::string{}; };
    const auto streams = [](const Observation& o) {
        std::vector<std::string> names;
        for (const auto& replica : o.replicas.value_or(std::vector<Replica>{}))
            names.push_back(replica.application_name + replica.state.value_or(""));
        std::sort(names.begin(), names.end());
        return names;
    };
    const auto votes = [](const Observation& o) {
        auto vote = o.vote;
        if (vote) vote->silent.reset();
        return vote;
    };
    return before.reach != after.reach || before.role != after.role || before.timeline != after.timeline ||
           before.sqlstate != after.sqlstate || before.system_identifier != after.system_identifier ||
           before.synchronous_standby_names != after.synchronous_standby_names ||
           before.primary_conninfo != after.primary_conninfo || before.replay_paused != after.replay_paused ||
           status(before) != status(after) || streams(before) != streams(after) || votes(before) != votes(after) ||
           before.mark != after.mark || before.pause != after.pause || before.switchover != after.switchover ||
           before.rebuild != after.rebuild || before.failover_slots != after.failover_slots ||
           before.sessions != after.sessions || before.planned != after.planned;
}

}  // namespace pgcm::monitor
