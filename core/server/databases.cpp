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

asio::awaitable<std::string> databases_with_unlogged_tables(postgres::Conninfo primary, postgres::Resolver& resolver) {
    constexpr milliseconds timeout = 2s;
    const SystemClock clock;
    const auto deadline = clock.now() + 2 * timeout;
    const auto executor = co_await asio::this_coro::executor;
    ServerConnection server{executor, resolver, primary, "the primary", timeout};
    const auto databases = co_await site_databases(server);

    std::string names;
    for (const auto& database : databases.value_or(std::vector<Database>{})) {
        if (!database.admits_us || clock.now() > deadline) continue;
        ServerConnection there{executor, resolver, primary.set("dbname", database.name), database.name, timeout};
        const auto found =
            co_await there.ask("SELECT FROM pg_class WHERE relpersistence = 'u' AND relkind = 'r' LIMIT 1");
        if (found && !found->rows.empty()) names += (names.empty() ? "" : ", ") + database.name;
    }
    co_return names;
}

}  // namespace pgcm::server
