#include "agent/relation_check.hpp"

#include <fmt/format.h>
#include <boost/asio/this_coro.hpp>
#include "node/child_call.hpp"
#include "os/files.hpp"
#include "server/databases.hpp"

namespace pgcm::agent {

boost::asio::awaitable<Result<std::string>> find_missing_relation(const config::Config& config,
                                                                  postgres::Resolver& resolver) {
    constexpr milliseconds timeout = 5s;
    const auto executor = co_await boost::asio::this_coro::executor;
    auto conninfo = config.reach(*config.find(*config.local));
    conninfo.set("application_name", "pgcm check");
    server::ServerConnection own{executor, resolver, conninfo, "the local server", timeout};
    const auto databases = co_await server::site_databases(own);
    if (!databases) co_return fail(databases.error());

    for (const auto& database : *databases) {
        if (!database.admits_us) continue;
        server::ServerConnection there{executor, resolver, conninfo.set("dbname", database.name), database.name,
                                       timeout};
        // It locks no table. The limit bounds the agent's memory.
        const auto files = co_await there.ask(
            "SELECT pg_relation_filepath(oid), oid FROM pg_class"
            " WHERE relpersistence = 'p' AND relfilenode <> 0 ORDER BY relpages DESC, oid LIMIT 10000");
        if (!files) continue;
        there.session().close();

        const auto find = [&]() -> Result<std::string> {
            for (const auto& row : files->rows)
                if (row.at(0) && !exists(config.server.data_dir + "/" + *row.at(0)).value_or(true))
                    return fmt::format("the file {} of relation {} in {} is missing", *row.at(0),
                                       row.at(1).value_or(""), database.name);
            return "";
        };
        auto missing = co_await node::call_in_child(config.server.run_as, find, timeout);
        if (!missing || !missing->empty()) co_return missing;
    }
    co_return "";
}

}  // namespace pgcm::agent
