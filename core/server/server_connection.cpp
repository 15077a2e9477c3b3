#include "server/server_connection.hpp"

#include <fmt/format.h>

#include <cstdlib>

#include "server/operations.hpp"

namespace pgcm::server {

using postgres::Answer;
using postgres::Session;
using postgres::Table;

asio::awaitable<Answer<void>> log_in(Session& session, Conninfo conninfo, milliseconds timeout) {
    const auto opened = co_await session.connect(conninfo, timeout);
    if (opened || opened.error().sqlstate != postgres::too_many_connections) co_return opened;
    conninfo.set("replication", "database");
    const auto aside = co_await session.connect(std::move(conninfo), timeout);
    co_return aside || aside.error().sqlstate.empty() ? aside : opened;
}

ServerConnection::ServerConnection(asio::any_io_executor executor, postgres::Resolver& resolver, Conninfo conninfo,
                                   std::string called, milliseconds timeout)
    : resolver_(resolver),
      conninfo_(std::move(conninfo)),
      called_(std::move(called)),
      timeout_(timeout),
      session_(executor, resolver) {}

ServerConnection::ServerConnection(asio::any_io_executor executor, const Site& site)
    : ServerConnection(std::move(executor), site.resolver, site.local, "the local server", site.command_timeout) {}

asio::awaitable<Answer<Table>> ServerConnection::ask(std::string sql, milliseconds timeout) {
    if (!session_.connected()) {
        const auto opened = co_await log_in(session_, conninfo_, std::min<milliseconds>(timeout_, 10s));
        if (!opened) co_return std::unexpected(opened.error());
        version_ = session_.server_version();
        // Marks and requests are written also where clients are kept from writing.
        const auto writes = co_await session_.query("SET default_transaction_read_only = off", timeout);
        if (!writes) co_return std::unexpected(writes.error());
    }
    auto tables = co_await session_.query(std::move(sql), timeout);
    if (!tables) co_return std::unexpected(tables.error());
    co_return tables->empty() ? Table{} : std::move(tables->front());
}

asio::awaitable<Answer<Table>> ServerConnection::ask(std::string sql) {
    return ask(std::move(sql), timeout_);
}

asio::awaitable<Result<Table>> ServerConnection::get(std::string what, std::string sql) {
    auto table = co_await ask(std::move(sql));
    if (!table) co_return fail(to_error(table.error(), fmt::format("cannot {} {}", what, called_)));
    co_return std::move(*table);
}

asio::awaitable<Result<void>> ServerConnection::order(std::string what, std::string sql) {
    const auto table = co_await get(std::move(what), std::move(sql));
    if (!table) co_return fail(table.error());
    co_return Result<void>{};
}

asio::awaitable<Result<ServerFacts>> facts_of(ServerConnection& peer) {
    const std::string sql =
        "SELECT pg_catalog.pg_is_in_recovery(), (SELECT system_identifier FROM pg_catalog.pg_control_system()),"
        " CASE WHEN NOT pg_catalog.pg_is_in_recovery()"
        " THEN pg_catalog.pg_walfile_name(pg_catalog.pg_current_wal_lsn()) END,"
        " CASE WHEN NOT pg_catalog.pg_is_in_recovery() THEN pg_catalog.pg_current_wal_lsn() END,"
        " (SELECT timeline_id FROM pg_catalog.pg_control_checkpoint()),"
        " pg_catalog.date_part('epoch', pg_catalog.pg_postmaster_start_time())";
    const auto table = co_await peer.get("query", sql);
    if (!table) co_return fail(table.error());
    if (table->rows.size() != 1 || table->rows[0].size() != 6)
        co_return fail(peer.called() + " returned an unexpected result");
    const auto& row = table->rows[0];
    ServerFacts facts;
    facts.in_recovery = row[0] == "t";
    facts.system_identifier = std::strtoull(row[1].value_or("0").c_str(), nullptr, 10);
    facts.started = row[5].value_or("");
    if (row[2]) facts.timeline = timeline_of_wal_file(*row[2]);
    if (row[3]) facts.lsn = parse_lsn(*row[3]);
    if (row[4])
        facts.control_timeline = Timeline{static_cast<std::uint32_t>(std::strtoul(row[4]->c_str(), nullptr, 10))};
    co_return facts;
}

asio::awaitable<Result<std::string>> provide_slot(ServerConnection& peer, std::string slot) {
    const auto name = Session::quote_literal(slot);
    // PostgreSQL 12 has no wal_status.
    const auto there = co_await peer.get("read the replication slots of",
                                         "SELECT slot_type, active, pg_catalog.to_jsonb(s) ->> 'wal_status'"
                                         " FROM pg_catalog.pg_replication_slots s WHERE slot_name = " +
                                             name);
    if (!there) co_return fail(there.error());
    const bool anew = !there->rows.empty();
    if (anew) {
        const auto& row = there->rows[0];
        if (row[0] != "physical")
            co_return fail(ErrorCode::refused, fmt::format("the slot {} on {} is a logical one", slot, peer.called()));
        if (row[2] != "lost" || row[1] == "t") co_return "already exists";
        const auto dropped = co_await peer.order("drop a lost slot on",
                                                 fmt::format("SELECT pg_catalog.pg_drop_replication_slot({})", name));
        if (!dropped) co_return fail(dropped.error());
    }
    const auto made =
        co_await peer.ask(fmt::format("SELECT pg_catalog.pg_create_physical_replication_slot({}, true)", name));
    constexpr std::string_view duplicate_object = "42710";
    if (!made && made.error().sqlstate != duplicate_object)
        co_return fail(to_error(made.error(),
                                fmt::format("cannot create replication slot {} on {}", slot, peer.called()),
                                peer.version(), "ALTER ROLE ... REPLICATION"));
    co_return anew ? "recreated, because it was invalidated" : "created";
}

asio::awaitable<Result<std::string>> drop_idle_slots(ServerConnection& peer, std::vector<std::string> slots) {
    std::size_t dropped = 0;
    for (const auto& slot : slots) {
        const auto gone = co_await peer.get(
            "drop a slot of",
            "SELECT pg_catalog.pg_drop_replication_slot(slot_name) FROM pg_catalog.pg_replication_slots"
            " WHERE slot_type = 'physical' AND NOT active AND slot_name = " +
                Session::quote_literal(slot));
        if (!gone) co_return fail(gone.error());
        dropped += gone->rows.size();
    }
    co_return fmt::format("{} dropped", dropped);
}

Error to_error(const postgres::Failure& failure, std::string_view what, int server_version, std::string_view grant) {
    constexpr std::string_view insufficient_privilege = "42501";
    constexpr int first_with_grants_on_parameters = 150000;
    auto error = to_error(failure, what);
    if (failure.sqlstate != insufficient_privilege) return error;
    error.hint = grant;
    if (grant.contains("PARAMETER") && server_version < first_with_grants_on_parameters)
        error.hint =
            "before PostgreSQL 15 this needs a superuser: ALTER ROLE ... SUPERUSER, or PostgreSQL 15 and " + error.hint;
    return error;
}

}  // namespace pgcm::server
