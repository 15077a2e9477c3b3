#include "backup/node_settings.hpp"

#include <fmt/format.h>

#include <nlohmann/json.hpp>
#include <set>

#include "model/json_reader.hpp"
#include "model/wal_names.hpp"
#include "node/admin/key.hpp"
#include "node/cipher.hpp"
#include "node/rotation.hpp"
#include "node/sql.hpp"
#include "os/files.hpp"
#include "os/removal.hpp"
#include "output/units.hpp"
#include "server/restore_wrapper.hpp"

namespace pgcm::backup {
namespace {

constexpr std::string_view server_state_sql = R"(SELECT NOT pg_is_in_recovery(),
  (SELECT system_identifier FROM pg_control_system()),
  pg_size_bytes(current_setting('wal_segment_size')),
  CASE WHEN pg_is_in_recovery() THEN (SELECT redo_wal_file FROM pg_control_checkpoint())
    ELSE pg_walfile_name(pg_current_wal_lsn()) END,
  (SELECT (extract(epoch FROM last_archived_time) * 1000000)::int8 FROM pg_stat_archiver),
  (SELECT coalesce(json_object_agg(oid, pg_tablespace_location(oid)), '{}') FROM pg_tablespace
    WHERE pg_tablespace_location(oid) LIKE '/%'),
  (extract(epoch FROM clock_timestamp()) * 1000000)::int8,
  (SELECT last_failed_time > coalesce(last_archived_time, '-infinity') FROM pg_stat_archiver),
  (SELECT last_archived_wal FROM pg_stat_archiver),
  CASE WHEN NOT pg_is_in_recovery() THEN pg_current_wal_lsn() END)";

std::string applied_path(const std::string& state_dir) {
    return state_dir + "/backup.json";
}

// During a rotation, the local server may be ahead of this host's key, or behind it.
std::optional<std::string> decrypt_settings(const std::string& state_dir, const std::string& sealed) {
    std::vector keys{node::read_admin_key(state_dir).value_or("")};
    if (const auto rotation = node::read_rotation(state_dir).value_or(std::nullopt))
        keys = {rotation->previous.admin_key, rotation->next.admin_key};
    for (const auto& key : keys)
        if (auto text = node::decrypt(node::backup_settings_purpose, key, sealed)) return text;
    return std::nullopt;
}

WallTime time_of_microseconds(const std::string& text) {
    return WallTime{std::chrono::microseconds{std::stoll(text)}};
}

// An archive_command or restore_command that pgcm has set. A clone has those of its source, whose state directory may
// differ, before it has applied any settings.
bool is_own_command(const std::string& command, const Settings& applied) {
    if (command.starts_with("pgbackrest ") && command.contains("/backup/pgbackrest.conf") &&
        command.find(R"( --pg1-path="$()") != std::string::npos)
        return true;
    if (applied.program.empty()) return false;

    const auto repository = site_repository(applied.program, "");
    return command == repository->archive_command() || command == repository->restore_command();
}

struct ServerArchiving {
    std::string archive_command;
    std::string restore_command;
    bool has_timeout = false;
};

Result<ServerArchiving> read_archiving(const node::HostServer& server) {
    // Until the restart that enables archive_mode, current_setting() says "(disabled)".
    return query_row(server,
                     "SELECT (SELECT reset_val FROM pg_settings WHERE name = 'archive_command'),"
                     " current_setting('restore_command'), current_setting('archive_timeout')")
        .transform([](const std::vector<std::string>& row) {
            return ServerArchiving{
                .archive_command = row.at(0), .restore_command = row.at(1), .has_timeout = row.at(2) != "0"};
        });
}

// The site may archive by its own command since, and every node that joins later applies these settings too.
std::vector<std::string> statements_to_stop_archiving(const ServerArchiving& present, const Settings& applied) {
    std::vector<std::string> statements;
    if (is_own_command(present.restore_command, applied)) statements.emplace_back("RESET restore_command");
    if (!is_own_command(present.archive_command, applied)) return statements;

    // archive_mode stays on until the next restart, and the server must not keep its WAL meanwhile.
    statements.emplace_back("SET archive_mode = off");
    statements.emplace_back("SET archive_command = 'true'");
    return statements;
}

bool is_work_file(const std::string& name) {
    const std::set<std::string> fixed{"pgbackrest.conf", history_name(Timeline{1}), "lock", "spool", "restore-spool"};
    const auto has_random_suffix = [&](std::string_view prefix) {
        constexpr std::size_t digits = 32;  // of node::random_secret()
        return name.starts_with(prefix) && name.size() == prefix.size() + digits &&
               node::from_hex(name.substr(prefix.size()));
    };
    return fixed.contains(name) || name.ends_with(".pgcm-tmp") || has_random_suffix("wal.") ||
           has_random_suffix("output.") || has_random_suffix("history.");
}

// A site may have put its repository, or files of its own, there too.
Result<void> remove_work_files(const std::string& work_dir) {
    Paths others;
    for (const auto& name : names_in(work_dir).value_or(Paths{}))
        if (!is_work_file(name)) others.push_back(fmt::format("{}/{}", work_dir, name));
    return remove_unused(work_dir, others).transform([](const Paths&) {});
}

Result<std::vector<std::string>> archiving_statements(const config::Config& config, const Settings& settings,
                                                      const ServerArchiving& present) {
    if (settings.is_off())
        return read_applied(config.state_dir).transform([&](const StoredSettings& applied) {
            return statements_to_stop_archiving(present, applied.settings);
        });

    return open_repository(settings, backup_dir_of(config))
        .transform([&](const std::unique_ptr<Repository>& repository) {
            std::vector<std::string> statements{"SET archive_command = " + node::literal(repository->archive_command()),
                                                "SET restore_command = " + node::literal(repository->restore_command()),
                                                "SET archive_mode = on"};
            if (!present.has_timeout) statements.emplace_back("SET archive_timeout = '1min'");
            return statements;
        });
}

}  // namespace

Result<node::HostServer> local_server(const config::Config& config) {
    if (is_superuser())
        return fail(ErrorCode::refused, "backups need an agent that runs as the server's user, not as root");
    return node::running_server(config.server.data_dir, config.server.bin_dir);
}

Result<std::vector<std::string>> query_row(const node::HostServer& server, const std::string& sql) {
    return node::query_as_superuser(server, sql, "pgcm").transform([](const postgres::Table& table) {
        std::vector<std::string> cells;
        if (!table.rows.empty())
            for (const auto& cell : table.rows.front()) cells.push_back(cell.value_or(""));
        return cells;
    });
}

Result<ServerState> read_server_state(const node::HostServer& server) try {
    return query_row(server, std::string{server_state_sql}).transform([](const std::vector<std::string>& row) {
        return ServerState{row.at(0) == "t",
                           std::stoull(row.at(1)),
                           std::stoull(row.at(2)),
                           timeline_of_wal_file(row.at(3)).value(),
                           row.at(4).empty() ? std::nullopt : std::optional{time_of_microseconds(row.at(4))},
                           read_json(row.at(5)).get<Tablespaces>(),
                           time_of_microseconds(row.at(6)),
                           row.at(7) == "t",
                           row.at(8),
                           parse_lsn(row.at(9)).value_or(Lsn{})};
    });
} catch (const std::exception& error) {
    return fail(std::string{"could not parse the state of the server: "} + error.what());
}

Result<StoredSettings> store_in_cluster(const config::Config& config, const Settings& settings) {
    const auto key = node::read_admin_key(config.state_dir);
    const auto server = local_server(config);
    if (!key || !server) return fail(key ? server.error() : key.error());

    // A cluster of an earlier release lacks the table.
    const auto sql = fmt::format(
        "{} WITH old AS (DELETE FROM pgcm.backup RETURNING version)"
        " INSERT INTO pgcm.backup SELECT pgcm.version_after(max(version)), '{}' FROM old RETURNING version",
        node::schema_sql, node::encrypt(node::backup_settings_purpose, *key, json_text(settings)));
    return query_row(*server, sql).transform([&](const auto& row) {
        return StoredSettings{std::stoll(row.at(0)), settings};
    });
}

Result<StoredSettings> read_from_cluster(const config::Config& config, const node::HostServer& server) try {
    const auto table = query_row(server, "SELECT to_regclass('pgcm.backup')");
    if (!table) return fail(table.error());
    if (table->at(0).empty()) return StoredSettings{};
    const auto row = query_row(server, "SELECT version, sealed FROM pgcm.backup");
    if (!row) return fail(row.error());
    if (row->empty()) return StoredSettings{};

    const auto text = decrypt_settings(config.state_dir, row->at(1));
    if (!text) return fail("this host's admin key does not open the backup settings", node::admin_key_hint);
    return StoredSettings{std::stoll(row->at(0)), read_json(*text).get<Settings>()};
} catch (const std::exception& error) {
    return fail(std::string{"could not parse the backup settings: "} + error.what(),
                "install the same version on all hosts");
}

Result<StoredSettings> read_applied(const std::string& state_dir) try {
    return read_file(applied_path(state_dir)).transform([](const std::optional<std::string>& text) {
        if (!text) return StoredSettings{};
        const auto document = read_json(*text);
        return StoredSettings{document.at("version"), document.at("settings").get<Settings>()};
    });
} catch (const nlohmann::json::exception&) {
    return StoredSettings{};  // the worker applies those of the cluster again
}

Result<void> apply(const config::Config& config, const StoredSettings& stored) {
    const auto server = local_server(config);
    const auto present = server.and_then(read_archiving);
    if (!present) return fail(present.error());
    // The agent would put the old command back when it ends the restriction.
    if (server::parse_wrapper(present->restore_command))
        return fail(ErrorCode::busy, "restore_command is restricted for a failover", "retry in a minute");

    const auto statements = archiving_statements(config, stored.settings, *present);
    if (!statements) return fail(statements.error());
    for (const auto& statement : *statements)
        if (const auto set = query_row(*server, "ALTER SYSTEM " + statement); !set) return fail(set.error());
    if (const auto reloaded = query_row(*server, "SELECT pg_reload_conf()"); !reloaded) return fail(reloaded.error());

    const nlohmann::json document{
        {"schema", "pgcm.backup_settings/1"}, {"version", stored.version}, {"settings", stored.settings}};
    auto done = write_file(applied_path(config.state_dir), json_text(document) + "\n");
    if (done && stored.settings.is_off()) done = remove_work_files(backup_dir_of(config));
    return done;
}

Result<void> update_restore_command(const node::HostServer& server, const Repository& repository) {
    const auto command = repository.restore_command();
    const auto released = command.substr(0, command.rfind(" --pg1-path=")) +
                          R"sh( --pg1-path="$(pwd -P)" --no-archive-async archive-get %f "%p")sh";
    const auto present = query_row(server, "SHOW restore_command");
    if (!present) return fail(present.error());
    if (present->at(0) != released) return {};
    return query_row(server, "ALTER SYSTEM SET restore_command = " + node::literal(command))
        .and_then([&](const auto&) { return query_row(server, "SELECT pg_reload_conf()"); })
        .transform([](const auto&) {});
}

Result<void> check_archiving_is_free(const config::Config& config, const node::HostServer& server, bool may_replace) {
    const auto row = query_row(server,
                               "SELECT current_setting('archive_mode'), current_setting('archive_command'),"
                               " current_setting('archive_library', true)");
    const auto applied = read_applied(config.state_dir);
    if (!row || !applied) return fail(row ? applied.error() : row.error());
    if (!row->at(2).empty())
        return fail(ErrorCode::refused, "the server archives by the library " + row->at(2),
                    "pgcm settings --reset archive_library");

    const auto& command = row->at(1);
    const bool does_nothing = command.empty() || command == "true" || command == "/bin/true" || command == ":";
    if (row->at(0) == "off" || does_nothing || is_own_command(command, applied->settings) || may_replace) return {};
    return fail(ErrorCode::refused, "the server archives already, by: " + output::printable(without_secrets(command)),
                "--replace gives that command up");
}

Result<std::unique_ptr<Repository>> local_repository(const config::Config& config) {
    const auto applied = read_applied(config.state_dir);
    if (!applied) return fail(applied.error());
    if (applied->settings.is_off())
        return fail(ErrorCode::refused, "this node has no backup repository", "pgcm backup setup --repository DIR");
    return open_repository(applied->settings, backup_dir_of(config));
}

}  // namespace pgcm::backup
