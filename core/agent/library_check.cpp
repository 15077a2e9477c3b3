#include "agent/library_check.hpp"

#include <fmt/format.h>
#include <boost/algorithm/string/replace.hpp>
#include <boost/asio/this_coro.hpp>
#include <set>
#include "node/child_call.hpp"
#include "os/files.hpp"
#include "server/databases.hpp"

namespace pgcm::agent {
namespace {

using Findings = std::set<std::string>;
constexpr milliseconds catalog_timeout = 10s;

// Before PostgreSQL 15 a database has no version of its own, but initdb has imported its locale as a collation.
std::string default_collation_sql(int server_version, const std::string& database) {
    if (server_version >= 150000)
        return "SELECT 100::oid, datcollate::text, datcollversion, pg_database_collation_actual_version(oid)"
               " FROM pg_database WHERE oid = " +
               database;
    return "SELECT DISTINCT 100::oid, datcollate::text, collversion, pg_collation_actual_version(c.oid)"
           " FROM pg_database d JOIN pg_collation c ON collprovider = 'c' AND"
           " lower(replace(collcollate, '-', '')) = lower(replace(datcollate, '-', '')) WHERE d.oid = " +
           database;
}

// Collations that nothing uses are never refreshed.
constexpr std::string_view collations_sql = R"(
SELECT format('collation %s is version %s, not %s', name, actual, stored) || coalesce(' (indexes: ' ||
    (SELECT string_agg(indexrelid::regclass::text, ', ' ORDER BY indexrelid) FROM pg_index
      WHERE id = ANY (indcollation) AND {1}) || ')', '')
  FROM ({0} UNION ALL SELECT oid, collname::text, collversion, pg_collation_actual_version(oid) FROM pg_collation
         WHERE {1} AND collversion IS NOT NULL
           AND oid IN (SELECT refobjid FROM pg_depend WHERE refclassid = 'pg_collation'::regclass)
       ) c(id, name, stored, actual) WHERE stored <> actual;
SELECT DISTINCT probin FROM pg_proc WHERE oid >= 16384 AND probin ~ '^(\$libdir)?/')";

// Loading them would run their code. Blocks.
std::string missing_libraries(const std::string& bin_dir, const Findings& libraries) {
    const auto is_installed = [](const std::string& path) {
        return exists(path + ".so").value_or(true) || exists(path + ".dll").value_or(true) ||
               exists(path).value_or(true);
    };
    // The layouts of Debian and PGDG, of a source build and of Red Hat. In a container there is none.
    for (const auto* layout : {"/../lib", "/../lib/postgresql", "/../lib64/pgsql", "/../lib64"}) {
        if (bin_dir.empty() || !is_installed(bin_dir + layout + "/plpgsql")) continue;
        Findings missing;
        for (const auto& library : libraries)
            if (!is_installed(boost::replace_first_copy(library, "$libdir", bin_dir + layout))) missing.insert(library);
        return missing.empty() ? "" : fmt::format("missing: {}", fmt::join(missing, ", "));
    }
    return "";
}

class LibraryCheck {
  public:
    LibraryCheck(const boost::asio::any_io_executor& executor, const config::Config& config,
                 postgres::Resolver& resolver)
        : config_(config),
          conninfo_(config.reach(*config.find(*config.local)).set("application_name", "pgcm check")),
          own_(executor, resolver, conninfo_, "the local server", catalog_timeout),
          other_(executor, resolver) {}

    boost::asio::awaitable<Result<std::string>> run() {
        const auto databases = co_await server::site_databases(own_);
        if (!databases) co_return fail(databases.error());

        for (const auto& database : *databases) {
            const auto& name = database.name;
            const auto checked = co_await check_database(name, database.oid, database.admits_us);
            if (checked) continue;

            constexpr std::string_view missing_locale = "locale";
            const auto& message = checked.error().message;
            if (message.contains(missing_locale))
                findings_.insert(fmt::format("in {}, {}", name, message));
            else if (checked.error().sqlstate.empty())
                co_return fail(postgres::to_error(checked.error(), "could not check " + name));
        }
        if (!libraries_.empty()) co_await check_files();
        co_return fmt::format("{}", fmt::join(findings_, "; "));
    }

  private:
    // Without a login, only its default collation can be compared.
    boost::asio::awaitable<postgres::Answer<void>> check_database(std::string name, std::string oid, bool may_connect) {
        other_.close();
        postgres::Answer<void> opened;
        conninfo_.set("dbname", name);
        if (may_connect) opened = co_await other_.connect(conninfo_, catalog_timeout);

        auto& session = other_.connected() ? other_ : own_.session();
        auto sql =
            fmt::format(fmt::runtime(collations_sql), default_collation_sql(own_.version(), oid), other_.connected());
        const auto tables = co_await session.query(std::move(sql), catalog_timeout);
        if (!tables) co_return std::unexpected(tables.error());
        for (const auto& row : tables->front().rows)
            findings_.insert(fmt::format("in {}, {}", name, row.at(0).value()));
        for (const auto& row : tables->back().rows) libraries_.insert(row.at(0).value());
        co_return opened || opened.error().sqlstate.empty() ? postgres::Answer<void>{} : opened;
    }

    boost::asio::awaitable<void> check_files() {
        const auto find = [this]() -> Result<std::string> {
            return missing_libraries(config_.server.bin_dir, libraries_);
        };
        const auto missing = co_await node::call_in_child(config_.server.run_as, find);
        if (missing && !missing->empty()) findings_.insert(*missing);
    }

    const config::Config& config_;
    postgres::Conninfo conninfo_;
    server::ServerConnection own_;
    postgres::Session other_;
    Findings findings_, libraries_;
};

}  // namespace

boost::asio::awaitable<Result<std::string>> check_libraries(const config::Config& config,
                                                            postgres::Resolver& resolver) {
    LibraryCheck check{co_await boost::asio::this_coro::executor, config, resolver};
    co_return co_await check.run();
}

}  // namespace pgcm::agent
