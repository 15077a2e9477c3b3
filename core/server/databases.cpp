#include "server/databases.hpp"

#include <boost/algorithm/hex.hpp>
#include <boost/asio/this_coro.hpp>
#include "os/clock.hpp"

namespace pgcm::server {

asio::awaitable<Result<std::vector<Database>>> site_databases(ServerConnection& server) {
    // Names are read as bytes: each is in the encoding of the database in which it was created. A login trigger may
    // write.
    const auto table = co_await server.get("list the databases of", R"(
SELECT encode(replace(datname, '\', '\\')::bytea, 'hex'), oid,
       has_database_privilege(oid, 'CONNECT') AND NOT to_jsonb(d) @> '{"dathasloginevt": true}' FROM pg_database d
 WHERE datallowconn AND NOT datistemplate AND datconnlimit <> -2 AND datname <> 'pgcm' ORDER BY oid)");
    if (!table) co_return fail(table.error());

    std::vector<Database> databases;
    for (const auto& row : table->rows)
        databases.push_back({boost::algorithm::unhex(row.at(0).value()), row.at(1).value(), row.at(2) == "t"});
    co_return databases;
}

asio::awaitable<std::vector<DatabaseAnswer>> ask_each_database(postgres::Conninfo primary, postgres::Resolver& resolver,
                                                               std::string_view sql, BootTime deadline) {
    constexpr milliseconds timeout = 2s;
    const SystemClock clock;
    const auto executor = co_await asio::this_coro::executor;
    ServerConnection server{executor, resolver, primary, "the primary", timeout};
    const auto databases = co_await site_databases(server);

    std::vector<DatabaseAnswer> answers;
    for (const auto& database : databases.value_or(std::vector<Database>{})) {
        if (!database.admits_us || clock.now() > deadline) continue;
        ServerConnection there{executor, resolver, primary.set("dbname", database.name), database.name, timeout};
        std::string query{sql};
        auto table = co_await there.ask(std::move(query));
        if (table) answers.push_back({database.name, std::move(*table)});
    }
    co_return answers;
}

asio::awaitable<std::string> databases_with_unlogged_tables(postgres::Conninfo primary, postgres::Resolver& resolver) {
    constexpr std::string_view sql = "SELECT FROM pg_class WHERE relpersistence = 'u' AND relkind = 'r' LIMIT 1";
    const auto deadline = SystemClock{}.now() + 4s;
    const auto answers = co_await ask_each_database(std::move(primary), resolver, sql, deadline);

    std::string names;
    for (const auto& [database, table] : answers)
        if (!table.rows.empty()) names += (names.empty() ? "" : ", ") + database;
    co_return names;
}

}  // namespace pgcm::server
