#include <algorithm>

#include "os/invocation.hpp"
#include "output/units.hpp"
#include "preflight/findings.hpp"

namespace pgcm::preflight {
namespace {

using enum FindingCode;

constexpr std::string_view then_restart = "then restart the server: pgcm restart {node:s}";
constexpr std::string_view reload = "SELECT pg_reload_conf()";
constexpr std::string_view unarchived_wal = "unarchived WAL is never removed, and can fill the disk";
constexpr std::string_view status_channel =
    "agents exchange their status through pg_stat_activity.query; without it a failover can take longer";
constexpr std::string_view clone_needed = "if pg_rewind fails, the node cannot rejoin automatically";
constexpr std::string_view allow_candidate = "make another node promotable: pgcm alter NODE nofailover=false";
constexpr std::string_view correct_sync_names =
    "correct synchronous_standby_names, or let the agent manage it with a sync.mode other than \"off\"";

// Empty where config/check says it.
struct Message {
    FindingCode code;
    std::string_view what;  // a pattern of output::fill()
    std::string_view why;
    std::string_view remedy{};           // what SQL does not do, or what else would help
    std::string_view sql{}, then_sql{};  // as a superuser on that node
};

// In the order of the enum, which is checked below.
constexpr auto messages = std::to_array<Message>({
    {node_address, "", "each agent would mistake its local server for that node"},
    {not_a_node, "", "only an agent on a node's own host can promote, rejoin or fence its server"},
    {voters_few, "{voters|too few} voters cannot form a majority after one is lost",
     "without a lease, a network partition can result in two primaries (split brain)",
     "run `pgcm witness add NAME CONNINFO` for a database on a third host, or `pgcm config set lease.etcd=URL`; or add "
     "a third node: run `sudo pgcm init` "
     "on the primary, then the command that it prints on the new host"},
    {run_as, "", "a server that cannot be started as its owner stays down after a crash or a rejoin"},
    {programs, "", "pgcm needs the PostgreSQL binaries to start, rewind and clone the server"},
    {data_directory, "the local server's data_directory is {works_in|another directory}[, not {data_dir}]",
     "the agent inspects, starts and re-clones the directory in postgres.data_dir",
     "correct postgres.data_dir, or the conninfo of this node"},
    {file_unreadable, "", "the feature that needs this file will fail"},
    {watchdog, "", "the watchdog device resets the host of a primary that cannot be fenced otherwise"},
    {state_directory, "", "the agent must persist its state, so that an outdated node is not elected after a restart"},
    {file_overridden, "", "the membership and the keys stored in the cluster take precedence over pgcm.toml"},
    {sync_not_strict, "",
     "in strict mode a failover loses no acknowledged commit; commits block while too few standbys stream"},
    {unreachable, "does not accept connections[ ({reach})][: {message}][ (SQLSTATE {sqlstate})]",
     "this server cannot be promoted or vote, and its other checks were skipped",
     "check the server, its host and the network; on a node: journalctl -u pgcm-watch"},
    {etcd_endpoint, "{message|an endpoint of lease.etcd is unusable}",
     "without etcd there is no failover or switchover; endpoints of two etcd clusters can result in two primaries",
     "repair that member of etcd, or correct the list: pgcm config set lease.etcd=URL,URL"},
    {examination_failed, "could not run all checks[: {message}]", "there may be problems that are not reported",
     "fix the reported error, or allow more time: pgcm config check --timeout 30s"},
    {database_differs, "pgcm connects to database {database|of another name}[, but to {expected} on {there}]",
     "votes are advisory locks, which are local to one database",
     "use the same dbname in every conninfo, or omit it there and set cluster.dbname"},
    {system_differs, "belongs to another cluster[: its system identifier is {system_identifier}][, not {expected}]",
     "it can neither stream from this cluster's primary nor replace it",
     "correct its conninfo, or remove the node: pgcm remove {node:s}"},
    {version_differs, "runs PostgreSQL {version|of another version}[, but the cluster runs {expected}]",
     "physical replication requires the same major version on all servers",
     "install PostgreSQL {expected} on its host, or remove the node: pgcm remove {node:s}"},
    {version_unknown, "runs PostgreSQL {version|of a version}, which this pgcm does not know",
     "it was tested with versions 12 to 19, and a failover or a rejoin may fail with another",
     "upgrade pgcm, or test a switchover, a failover and a rejoin before you rely on them"},
    {clock_skew, "its clock differs from this host's[ by {skew_ms}]",
     "timestamps of different nodes cannot be compared, and certificates may appear expired",
     "check time synchronization on both hosts: timedatectl status"},
    {listens_locally, "listen_addresses is {value:q}[, but the other nodes connect to {address}]",
     "other agents cannot reach this server, and no standby could stream from it after a promotion", then_restart,
     "ALTER SYSTEM SET listen_addresses = '*'"},
    {replication_refused,
     "a replication connection from this host[ as {user}] is refused[: {message}][ (SQLSTATE {sqlstate})]",
     "the local server could not stream or be cloned from this node as the primary",
     "fix the reported error; postgres.replication_conninfo sets the role that standbys use"},
    {hba_refuses,
     "pg_hba.conf rejects user {user|of pgcm} from {from|another node}[ ({address})][ for database {database}]",
     "that node could not monitor this server, stream from it or use it as the source of pg_rewind",
     "add \"host {database} {user} {address}/{bits} scram-sha-256\" to its pg_hba.conf above any reject entry, "
     "then run SELECT pg_reload_conf()"},
    {hba_order, "pg_hba.conf rejects user {user|of pgcm} on the Unix socket, because an earlier entry matches",
     "the agent uses the Unix socket to reach its local server, even when the network is down",
     "make \"local {database} {user} scram-sha-256\" the first entry of its pg_hba.conf, "
     "then run SELECT pg_reload_conf()"},
    {hba_clients, "pg_hba.conf rejects {user} from {address} for {database}, but the primary {primary} allows it",
     "these clients could not connect after a failover",
     "copy the entry from pg_hba.conf of {primary}, then run SELECT pg_reload_conf()"},
    {hba_unseen, "pgcm's role has no permission to read pg_hba_file_rules and pg_file_settings",
     "pg_hba.conf entries and the contents of configuration files cannot be checked",
     "or run pgcm config check on every node", "GRANT SELECT ON pg_hba_file_rules, pg_file_settings TO {role:i}",
     "GRANT EXECUTE ON FUNCTION pg_hba_file_rules(), pg_show_all_file_settings() TO {role:i}"},
    {wal_level_low, "wal_level is {value:q}", "no standby can stream from this server", then_restart,
     "ALTER SYSTEM SET wal_level = 'replica'"},
    {hot_standby_off, "hot_standby is off",
     "as a standby this server accepts no connections, so it cannot be monitored, vote or be elected", then_restart,
     "ALTER SYSTEM SET hot_standby = 'on'"},
    {wal_senders_few, "max_wal_senders is {value|too low}[, {wanted} are needed]",
     "a primary needs one WAL sender for each standby, and two for pg_basebackup", then_restart,
     "ALTER SYSTEM SET max_wal_senders = {ample:l}"},
    {standby_setting_low, "{setting|a setting} is {value|lower}, but {wanted|higher} on the primary",
     "a standby with a lower value than its primary pauses recovery or fails to start", then_restart,
     "ALTER SYSTEM SET {setting} = {wanted:l}"},
    {retry_interval_long, "wal_retrieve_retry_interval is {value_ms|long}",
     "a promotion can be delayed by this interval; a running agent sets it to 100 ms on standbys", "",
     "ALTER SYSTEM SET wal_retrieve_retry_interval = '100ms'", reload},
    {slots_few, "max_replication_slots is {value|too low}[, {wanted} are needed]",
     "a primary needs a replication slot for each standby to retain its WAL", then_restart,
     "ALTER SYSTEM SET max_replication_slots = {ample:l}"},
    {slot_lost, "replication slot {slot|of a standby} is invalidated (wal_status is lost)",
     "its consumer cannot resume streaming from this slot",
     "or wait for the standby's agent, which re-creates the slot and re-clones the standby if WAL is missing",
     "SELECT pg_drop_replication_slot({slot:l})", "SELECT pg_create_physical_replication_slot({slot:l}, true)"},
    {slot_retains_wal, "replication slot {slot|of a standby} is inactive and retains {retained_bytes|a lot} of WAL",
     "retained WAL can fill the disk, which stops the server",
     "start its consumer, or drop the slot: SELECT pg_drop_replication_slot({slot:l})"},
    {slot_wal_unlimited, "max_slot_wal_keep_size is -1",
     "the slot of a lost standby retains WAL until the disk is full", "adjust the size to the free space for pg_wal",
     "ALTER SYSTEM SET max_slot_wal_keep_size = '16GB'", reload},
    {changes_untraced, "wal_log_hints and data checksums are both off",
     "pg_rewind requires one of them, so a former primary needs a full clone", then_restart,
     "ALTER SYSTEM SET wal_log_hints = 'on'"},
    {full_page_writes_off, "full_page_writes is off",
     "a crash can leave torn pages, and pg_rewind refuses this server as its source", "",
     "ALTER SYSTEM SET full_page_writes = 'on'", reload},
    {wal_not_kept, "{setting|wal_keep_size} is 0 and there is no restore_command",
     "pg_rewind needs WAL from the last common checkpoint on; if that is recycled, a full clone is needed", "",
     "ALTER SYSTEM SET wal_keep_size = '1GB'", reload},
    {archiver_idle, "archive_mode is {archive_mode|on}, but no archive_command is set", unarchived_wal,
     "set archive_command; or set archive_mode = off, then run pgcm restart {node:s}"},
    {archiver_fails, "the last attempt to archive WAL failed[: {segment}]", unarchived_wal,
     "see the server log for the error of archive_command, and SELECT * FROM pg_stat_archiver"},
    {program_version, "{program|a binary} is version {version|unknown}[, but the data directory is version {expected}]",
     "this binary cannot be used with the data directory",
     "set postgres.bin_dir to the binaries of PostgreSQL {expected}"},
    {clone_hindered, "cannot create a clone next to the data directory[: {message}]", clone_needed,
     "fix the reported error, or set rejoin.in_place = true"},
    {clone_no_room, "{free_bytes|too little space} is free, a clone needs {wanted_bytes|more}", clone_needed,
     "free disk space, or set rejoin.in_place = true to remove the old data before cloning"},
    {not_replication_role, "role {role|of pgcm} does not have the REPLICATION attribute",
     "it is needed to manage slots, to read a standby's timeline and to reach a server that is out of connections", "",
     "ALTER ROLE {role:i} REPLICATION"},
    {grant_missing, "role {role|of pgcm} lacks {grant|a privilege}[, needed for {purpose}]",
     "the operation would fail with \"permission denied\"", "", "GRANT {grant} TO {role:i}"},
    {superuser_needed, "role {role|of pgcm} is not a superuser",
     "before PostgreSQL 15 only superusers may run ALTER SYSTEM and CHECKPOINT, so pgcm cannot change settings such as "
     "synchronous_standby_names",
     "", "ALTER ROLE {role:i} SUPERUSER"},
    {alter_system_off, "allow_alter_system is off", "pgcm cannot change primary_conninfo or synchronous_standby_names",
     "set allow_alter_system = on in postgresql.conf, then run SELECT pg_reload_conf()"},
    {connect_public, "PUBLIC has the CONNECT privilege on database {database|of pgcm}",
     "any role that can connect can take the advisory locks that pgcm uses as votes", "",
     "GRANT CONNECT ON DATABASE {database:i} TO {role:i}", "REVOKE CONNECT ON DATABASE {database:i} FROM PUBLIC"},
    {fsync_off, "fsync is off", "a host crash can lose acknowledged commits and corrupt the database", "",
     "ALTER SYSTEM SET fsync = 'on'", reload},
    {synchronous_commit_low, "synchronous_commit is {value:q}",
     "commits do not wait for synchronous standbys, so a failover can lose them", "",
     "ALTER SYSTEM SET synchronous_commit = 'on'", reload},
    {sync_name_unknown, "synchronous_standby_names has a name that is not a standby of the cluster[: {names}]",
     "a commit may be confirmed only by a server that cannot be promoted, and then be lost in a failover",
     correct_sync_names},
    {sync_count_high,
     "synchronous_standby_names requires {count|more} standbys, but only {standbys|fewer} can match[: {names}]",
     "all commits block", correct_sync_names},
    {sync_strict_short, "sync.strict requires {wanted|all} of {standbys|the} standbys",
     "all commits block while one standby is down or rejoining",
     "add a standby, lower sync.count, or run: pgcm config set cluster.durability=relaxed"},
    {sync_count_low,
     "with sync.strict and a sync.count of {count|1}, a failover needs {needed|all} of {nodes|the} nodes",
     "the cluster tolerates fewer simultaneous node failures than its size allows",
     "pgcm config set sync.mode=quorum sync.count={wanted}"},
    {sync_star_stranger, "synchronous_standby_names = '*' also matches {name|a client}, which is not a node",
     "commits confirmed only by pg_receivewal or a backup tool are lost in a failover",
     "list the nodes by name: pgcm config set sync.mode=quorum"},
    {standby_misnamed, "its application_name in pg_stat_replication is not {application_name:q}",
     "synchronous_standby_names does not match this standby, so under sync.strict commits can block",
     "start its agent, which sets the name; or add application_name={application_name} to its primary_conninfo"},
    {apply_delayed,
     "recovery_min_apply_delay is {delay_ms|set}, and synchronous_commit of the primary is \"remote_apply\"",
     "while this is the synchronous standby, every commit waits for the delay",
     "set synchronous_commit = on on the primary, or recovery_min_apply_delay = 0 on this standby"},
    {no_candidate, "every node has nofailover = true", "no standby can be promoted", allow_candidate},
    {one_candidate, "all other nodes have nofailover = true", "no standby can be promoted if this node is lost",
     allow_candidate},
    {settings_broken, "its configuration files have errors[ ({errors})][: {error}]",
     "changed settings may not take effect, and the server may fail to start",
     "correct the files (SELECT * FROM pg_file_settings WHERE error IS NOT NULL), then run SELECT pg_reload_conf()"},
    {restart_pending, "changed settings are pending a restart[: {settings}]",
     "they could take effect unexpectedly, during a failover or a rejoin",
     "revert the change, or apply it in a maintenance window: pgcm restart {node:s}"},
    {logical_slots_missing, "its logical slots are not synchronized to {standbys|the standbys}[: {slots}]",
     "subscribers stop after a failover or switchover, and the old slots retain WAL on the former primary",
     "on PostgreSQL 17 or later, use subscriptions with failover = true; otherwise re-create the slots on each new "
     "primary and drop the old ones"},
    {recovery_target_set, "{setting} is {value:q}[ in {file}]",
     "a standby that reaches a recovery target pauses, shuts down or promotes itself", "",
     "ALTER SYSTEM RESET {setting}"},
    {promote_trigger_set, "promote_trigger_file is {value:q}",
     "creating that file promotes the standby without an election, which can result in two primaries", "",
     "ALTER SYSTEM SET promote_trigger_file = ''", reload},
    {receiver_status_off, "wal_receiver_status_interval is 0",
     "as a standby this server does not report its WAL position, which stalls synchronous commits", "",
     "ALTER SYSTEM SET wal_receiver_status_interval = '10s'", reload},
    {slot_timeout_set, "idle_replication_slot_timeout is {value_ms}",
     "the slot of a standby that is down for longer is invalidated, and the standby may need a full clone", "",
     "ALTER SYSTEM SET idle_replication_slot_timeout = 0", reload},
    {track_activities_off, "track_activities is off for role {role} on this server or one of its standbys",
     status_channel, "then make each agent reconnect: sudo systemctl reload pgcm-watch",
     "ALTER ROLE {role:i} IN DATABASE {database:i} SET track_activities = on"},
    {query_size_low, "track_activity_query_size is only {value} bytes", status_channel, then_restart,
     "ALTER SYSTEM SET track_activity_query_size = '1kB'"},
    {wait_events_off, "track_activities is off[ in {file}]",
     "before PostgreSQL 14 this hides the wait event of the startup process, so a restarted standby never follows the "
     "primary",
     "", "ALTER SYSTEM SET track_activities = on", reload},
    {start_would_fail, "a test start with its present configuration fails[: {message}]",
     "the server stays down after a crash, a restart or a switchover",
     "correct its configuration files, or run: pgcm settings --reset SETTING"},
    {certificate_expires, "the certificate {file|of this host}[ expires in {left_ms}][ expired {ago_ms} ago]",
     "whoever verifies an expired certificate refuses the connection",
     "replace it, then run SELECT pg_reload_conf(), and: sudo systemctl reload pgcm-watch"},
    {server_unit_enabled, "the systemd unit {unit|of the server} is enabled beside the agent",
     "at boot it starts a former primary before the agent has checked the other nodes",
     "run: sudo systemctl disable {unit:s}"},
    {not_routed, "a route of the clients does not lead to this node[: {message}]",
     "their writes fail while it is the primary", "correct that route, or give the node nofailover=true"},
});

template <std::size_t n>
constexpr bool tells_all(const std::array<Message, n>& all) {
    return std::equal(all.begin(), all.end(), enum_names<FindingCode>.begin(), enum_names<FindingCode>.end(),
                      [](const Message& message, const auto& name) { return message.code == name.first; });
}
static_assert(tells_all(messages));

const Message& message_of(FindingCode code) {
    return messages.at(static_cast<std::size_t>(code));
}

std::string text_of(const Facts& facts, std::string_view key) {
    const auto fact = std::ranges::find(facts, key, &Fact::key);
    if (fact == facts.end()) return "";
    const auto* text = std::get_if<std::string>(&fact->value);
    return text != nullptr ? *text : std::to_string(std::get<std::int64_t>(fact->value));
}

// Without the facts that only the remedy needs.
Facts told_in(std::string_view pattern, Facts facts) {
    std::erase_if(facts, [&](const Fact& fact) { return !pattern.contains("{" + fact.key); });
    return facts;
}

// ALTER SYSTEM RESET changes only postgresql.auto.conf, and a standby keeps its target until it is restarted.
Message recovery_target_message(const Facts& facts) {
    auto message = message_of(recovery_target_set);
    const bool restart = std::ranges::contains(facts, Fact{"restart", true});
    const auto file = text_of(facts, "file");
    if (file.empty() || file.ends_with("postgresql.auto.conf")) {
        if (restart) message.remedy = then_restart;
        return message;
    }

    message.sql = "";
    message.remedy =
        restart ? "remove {setting} from {file}, then run pgcm restart {node:s}" : "remove {setting} from {file}";
    return message;
}

// The message, but for the findings whose facts decide what helps.
Message remedied(const CheckResult& result) {
    if (result.code == recovery_target_set) return recovery_target_message(result.facts);

    auto message = message_of(result.code);
    const auto sqlstate = text_of(result.facts, "sqlstate");
    if (result.code == unreachable && sqlstate.starts_with("28")) {  // it is alive, but we may not log in
        message.remedy =
            "put the entries for pgcm's role first in its pg_hba.conf, and the password in this user's passfile";
    } else if (result.code == replication_refused && sqlstate == "28000") {
        message.remedy =
            "add \"host replication {user} ADDRESS/32 scram-sha-256\" with this host's address to its pg_hba.conf, "
            "then run SELECT pg_reload_conf()";
    } else if (result.code == replication_refused && sqlstate == "28P01") {
        message.remedy = "correct the password of that role, or the passfile that postgres.replication_conninfo names";
    } else if (result.code == wal_not_kept && text_of(result.facts, "setting") == "wal_keep_segments") {
        message.sql = "ALTER SYSTEM SET wal_keep_segments = '64'";  // of 16 MiB: a GiB
    } else if (result.code == slot_lost && !std::ranges::contains(result.facts, Fact{"ours", true})) {
        message.remedy = "pgcm does not manage this slot: its consumer must be initialized again";
        message.then_sql = "";
    } else if (result.code == connect_public && text_of(result.facts, "database") != "pgcm") {
        // Others live in any other database, and would be locked out.
        message.remedy =
            "run examples/least-privilege.sql there, which creates the dedicated database pgcm, then set "
            "cluster.dbname = \"pgcm\" on one host at a time";
        message.sql = message.then_sql = "";
    }
    return message;
}

std::string in_quotes(const std::string& text, char quote) {
    std::string out{quote};
    for (const char c : text) out += std::string(c == quote ? 2 : 1, c);
    return out + quote;
}

// {key} is that fact, {key:i} the same as an identifier of SQL, {key:l} as a literal, {key:s} as a shell word.
// Names of slots and values of settings hold neither backslashes nor control characters.
std::string with_facts(std::string_view pattern, const Facts& facts) {
    std::string out;
    for (auto open = pattern.find('{'); open != std::string_view::npos; open = pattern.find('{')) {
        const auto close = pattern.find('}');
        const auto gap = pattern.substr(open + 1, close - open - 1);
        const auto text = text_of(facts, gap.substr(0, gap.find(':')));
        out += pattern.substr(0, open);
        if (gap.ends_with(":i"))
            out += in_quotes(text, '"');
        else if (gap.ends_with(":l"))
            out += in_quotes(text, '\'');
        else
            out += gap.ends_with(":s") ? shell_quoted(text) : text;
        pattern.remove_prefix(close + 1);
    }
    return out + std::string{pattern};
}

}  // namespace

std::string_view why(FindingCode code) {
    return message_of(code).why;
}

Finding told(const CheckResult& result) {
    const auto message = remedied(result);
    auto facts = result.facts;
    facts.push_back({"node", result.node ? result.node->str() : ""});
    facts.push_back({"bits", text_of(facts, "address").find(':') == std::string::npos ? "32" : "128"});
    facts.push_back({"ample", std::int64_t{std::stol("0" + text_of(facts, "wanted")) + 4}});
    Finding finding{result.severity, result.code, result.node, "", "", with_facts(message.remedy, facts), {}};
    finding.what = output::fill(message.what, {}, told_in(message.what, result.facts));
    for (const auto statement : {message.sql, message.then_sql})
        if (!statement.empty()) finding.sql.push_back(with_facts(statement, facts));
    return finding;
}

}  // namespace pgcm::preflight
