#include "backup/carry_over.hpp"

#include <fmt/format.h>

#include "node/local_node.hpp"
#include "node/privileges.hpp"
#include "node/rotation.hpp"
#include "node/sql.hpp"
#include "postgres/role_settings.hpp"

namespace pgcm::backup {
namespace {

using node::literal;

constexpr std::array carried_tables{"client_addresses", "hba", "deferred_settings", "invitation", "backup"};

// A password that was changed because it had leaked must not come back, and clients have only the new one.
constexpr std::string_view capture_passwords_sql = R"(SELECT format(
  'UPDATE pg_catalog.pg_authid a SET rolpassword = c.rolpassword, rolvaliduntil = c.rolvaliduntil,'
  ' rolcanlogin = CASE WHEN a.rolname = ''pgcm_join'' THEN c.rolcanlogin ELSE a.rolcanlogin END'
  ' FROM json_to_recordset(%L) c (rolname name, rolpassword text, rolvaliduntil timestamptz, rolcanlogin boolean)'
  ' WHERE a.rolname = c.rolname;', json_agg(r))
  FROM (SELECT rolname, rolpassword, rolvaliduntil, rolcanlogin FROM pg_authid WHERE rolname NOT LIKE 'pg\_%') r)";

// For an undo: the kept copy lacks what these have received since the restore.
constexpr std::string_view capture_subscriptions_sql = R"(SELECT format(
  'UPDATE pg_catalog.pg_subscription SET subenabled = false WHERE subname = ANY (%L::name[]);', array_agg(subname))
  FROM pg_subscription WHERE subenabled)";

constexpr std::string_view capture_table_sql = R"(SELECT format(
  'DELETE FROM pgcm.{0}; INSERT INTO pgcm.{0} SELECT * FROM json_populate_recordset(NULL::pgcm.{0}, %L);',
  coalesce(json_agg(t), '[]')) FROM pgcm.{0} t)";

constexpr std::array role_settings{postgres::mark_setting,    postgres::pause_setting,     postgres::switchover_setting,
                                   postgres::rebuild_setting, postgres::operation_setting, postgres::members_setting};

// The backup may be older than `pgcm init` or than this release's privileges, or be from the middle of a rotation.
Result<void> create_roles_and_schema(const node::HostServer& server) {
    auto sql = node::end_rotation_sql();
    for (const auto setting : role_settings) sql += fmt::format("ALTER ROLE pgcm RESET {};", setting);
    return node::update_privileges(server).and_then([&] { return query_row(server, sql); }).transform([](const auto&) {
    });
}

// Reserves WAL from the beginning of the timeline. A copy that was a primary before has slots already.
std::string create_slots_sql(const config::Config& config) {
    std::string sql;
    for (const auto& node : config.nodes)
        if (const auto slot = slot_name(config.server.slot, node.name); !slot.empty() && node.name != config.local)
            sql += fmt::format(
                "SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots WHERE slot_name = {0} AND "
                "restart_lsn IS NULL; SELECT pg_create_physical_replication_slot({0}, true)"
                " WHERE NOT EXISTS (SELECT FROM pg_replication_slots WHERE slot_name = {0});",
                literal(slot));
    return sql;
}

}  // namespace

Result<std::string> capture_catalog(const node::HostServer& present) {
    std::vector<std::string> queries{std::string{capture_passwords_sql}, std::string{capture_subscriptions_sql}};
    for (const auto* table : carried_tables) queries.push_back(fmt::format(capture_table_sql, table));

    std::string statements;
    for (const auto& query : queries) {
        const auto row = query_row(present, query);
        if (!row) return fail(row.error());
        statements += row->at(0) + "\n";
    }
    return statements;
}

Result<Timeline> carry_over_catalog(const node::HostServer& restored, const std::string& captured,
                                    const config::Config& config, const config::Membership& members,
                                    const operation::PlannedOperation& operation) {
    const auto state = create_roles_and_schema(restored).and_then([&] { return read_server_state(restored); });
    const auto position =
        state.and_then([&](const auto&) { return query_row(restored, "SELECT pg_current_wal_lsn()"); });
    if (!position) return fail(position.error());

    const PromotionMark mark{node::promotion_id(), state->timeline, members.edition.term};
    const auto set = [](std::string_view setting, const std::string& text) {
        return fmt::format("ALTER ROLE pgcm SET {} = {};", setting, literal(text));
    };
    const auto sql =
        captured + set(postgres::mark_setting, postgres::mark_text(mark, parse_lsn(position->at(0)).value_or(Lsn{}))) +
        set(postgres::members_setting, config::setting_text(members)) +
        set(postgres::operation_setting, operation::operation_text(operation));

    // The standbys take the timeline's first segment from the archive, so it must be complete.
    for (const auto& statements : {sql, create_slots_sql(config) + "SELECT pg_switch_wal()"})
        if (const auto done = query_row(restored, statements); !done) return fail(done.error());
    return state->timeline;
}

Result<Timeline> forget_former_cluster(const node::HostServer& restored) {
    constexpr std::string_view sql =
        "DELETE FROM pgcm.client_addresses; DELETE FROM pgcm.deferred_settings; DELETE FROM pgcm.invitation;"
        " DELETE FROM pgcm.backup; ALTER ROLE pgcm PASSWORD NULL; ALTER ROLE replicator PASSWORD NULL;"
        " ALTER ROLE pgcm_join NOLOGIN";
    return create_roles_and_schema(restored)
        .and_then([&] { return query_row(restored, std::string{sql}); })
        .and_then([&](const auto&) { return read_server_state(restored); })
        .transform([](const ServerState& state) { return state.timeline; });
}

Result<void> note_departure(const std::string& data_dir, Timeline timeline, const Departure& departure) {
    const auto path = data_dir + "/pg_wal/" + history_name(timeline);
    return read_file(path).and_then([&](const std::optional<std::string>& history) -> Result<void> {
        if (!history) return fail(path + " is missing");
        return write_file(path, with_departure(*history, departure));
    });
}

}  // namespace pgcm::backup
