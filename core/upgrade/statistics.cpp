#include "upgrade/statistics.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <span>

#include "node/sql.hpp"
#include "output/units.hpp"
#include "server/programs.hpp"
#include "upgrade/programs.hpp"

namespace pgcm::upgrade {
namespace {

// By itself vacuumdb leaves out partitioned tables, and autovacuum never analyzes them.
constexpr std::string_view tables_sql = R"(
SELECT format('%I.%I', nspname, relname) FROM pg_class JOIN pg_namespace n ON n.oid = relnamespace
 WHERE relpersistence <> 't' AND (relkind IN ('r', 'm') OR relkind = 'p' AND NOT relispartition)
 ORDER BY relkind = 'p', 1)";

Invocation vacuumdb(const Copy& copy, const node::HostServer& server, const std::string& options) {
    auto invocation =
        server::installed_program(copy.paths.bin_dir, "vacuumdb",
                                  {"--analyze-only", "--quiet", "--no-password", "--jobs=" + server::job_count(),
                                   "--host=" + server.socket_dir, "--port=" + server.port});
    std::erase_if(invocation.environment, [](const auto& variable) { return variable.first == "PGOPTIONS"; });
    invocation.environment.emplace_back(
        "PGOPTIONS", "-c synchronous_commit=local -c statement_timeout=0 -c default_transaction_read_only=off " +
                         options + without_event_triggers(copy));
    return invocation;
}

Result<void> analyze_tables(const Copy& copy, const node::HostServer& server, const std::string& database,
                            std::span<const std::string> tables) {
    auto invocation = vacuumdb(copy, server, "");
    invocation.argv.push_back("--dbname=" + postgres::Conninfo{}.set("dbname", database).str());
    for (const auto& table : tables) invocation.argv.push_back("--table=" + table);
    invocation.timeout = no_deadline;
    return run_program(invocation);
}

// vacuumdb ends at its first error, so the tables of a batch that failed are repeated one by one.
Result<void> analyze_database(const Copy& copy, const node::HostServer& server, const std::string& database,
                              std::vector<std::string>& failures) {
    constexpr std::size_t batch_size = 200;
    const auto rows = node::query_as_superuser(server, std::string{tables_sql}, database);
    if (!rows) return fail(rows.error());
    std::vector<std::string> tables;
    for (const auto& row : rows->rows) tables.push_back(row.at(0).value_or(""));

    for (std::size_t first = 0; first < tables.size(); first += batch_size) {
        const auto batch = std::span{tables}.subspan(first, std::min(batch_size, tables.size() - first));
        if (analyze_tables(copy, server, database, batch)) continue;
        for (const auto& table : batch)
            if (!analyze_tables(copy, server, database, {&table, 1}))
                failures.push_back(fmt::format("{} in {}", table, database));
    }
    return {};
}

}  // namespace

Result<void> analyze_roughly(const Copy& copy) {
    constexpr milliseconds timeout = 5s;
    return running_server(copy).and_then([&](const node::HostServer& server) {
        auto invocation = vacuumdb(copy, server, "-c default_statistics_target=1");
        invocation.argv.emplace_back("--all");
        if (copy.version >= 18) invocation.argv.emplace_back("--missing-stats-only");
        invocation.timeout = timeout;
        return run_program(invocation);
    });
}

Result<std::string> analyze_fully(const Copy& copy) {
    constexpr std::size_t most_named = 5;
    const auto server = running_server(copy);
    if (!server) return fail(server.error());
    const auto databases = database_names(*server);
    if (!databases) return fail(databases.error());

    std::vector<std::string> failures;
    for (const auto& database : *databases)
        if (const auto done = analyze_database(copy, *server, database, failures); !done)
            failures.push_back("the database " + database);
    if (failures.empty()) return "";

    const auto named = std::span{failures}.first(std::min(most_named, failures.size()));
    const auto more = failures.size() - named.size();
    return output::printable(fmt::format("ANALYZE failed for {}{}; run it there to see why", fmt::join(named, ", "),
                                         more > 0 ? fmt::format(" and {} more", more) : ""));
}

}  // namespace pgcm::upgrade
