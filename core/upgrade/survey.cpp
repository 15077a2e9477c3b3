#include "upgrade/survey.hpp"

#include <fmt/format.h>

#include <nlohmann/json.hpp>
#include <set>

#include "node/sql.hpp"
#include "os/files.hpp"

namespace pgcm::upgrade {
namespace {

constexpr std::string_view initdb_sql = R"(
SELECT pg_encoding_to_char(encoding), datcollate, datctype, to_jsonb(d) ->> 'daticulocale',
       current_setting('data_checksums'), pg_size_bytes(current_setting('wal_segment_size')) >> 20, pg_get_userbyid(10)
  FROM pg_database d WHERE datname = 'template0')";

constexpr std::string_view sizes_sql = R"(
SELECT CASE WHEN pg_tablespace_location(oid) LIKE '/%' THEN pg_tablespace_location(oid) ELSE '' END,
       sum(pg_tablespace_size(oid)) FROM pg_tablespace GROUP BY 1)";

constexpr std::string_view catalog_size_sql = R"(
SELECT sum(pg_total_relation_size(oid)) FROM pg_class
 WHERE relkind = 'r' AND relnamespace = 'pg_catalog'::regnamespace AND relname <> 'pg_largeobject')";

constexpr std::string_view changed_rows_sql = R"(
SELECT n_tup_ins + n_tup_upd + n_tup_del, format('%I.%I.%I', current_database(), schemaname, relname)
  FROM pg_stat_user_tables WHERE n_tup_ins + n_tup_upd + n_tup_del > 0 AND current_database() <> 'pgcm')";

// The rows of all databases together.
Result<postgres::Table> query_each_database(const node::HostServer& server, const std::string& sql) {
    const auto databases = database_names(server);
    if (!databases) return fail(databases.error());

    postgres::Table all;
    for (const auto& database : *databases) {
        const auto table = node::query_as_superuser(server, sql, database);
        if (!table) return fail(table.error());
        all.rows.insert(all.rows.end(), table->rows.begin(), table->rows.end());
    }
    return all;
}

}  // namespace

void to_json(nlohmann::json& document, const Survey& survey) {
    document = {{"initdb_options", survey.initdb_options},
                {"superuser", survey.superuser},
                {"extensions", survey.extensions},
                {"bytes", survey.bytes},
                {"catalog_bytes", survey.catalog_bytes}};
}

void from_json(const nlohmann::json& document, Survey& survey) {
    document.at("initdb_options").get_to(survey.initdb_options);
    document.at("superuser").get_to(survey.superuser);
    document.at("extensions").get_to(survey.extensions);
    document.at("bytes").get_to(survey.bytes);
    survey.catalog_bytes = document.value("catalog_bytes", std::uint64_t{0});
}

Result<node::HostServer> running_server(const Copy& copy) {
    return node::running_server(copy.paths.data_dir, copy.paths.bin_dir);
}

Result<void> check_bootstrap_login(const node::HostServer& server, const std::string& superuser) {
    auto as_bootstrap = server;
    as_bootstrap.superuser.set("user", superuser);
    const auto answer = node::query_as_superuser(as_bootstrap, "SELECT 1");
    if (answer) return {};
    return fail(
        ErrorCode::refused,
        fmt::format("pg_upgrade must log in as {}, the role that has run initdb: {}", superuser, answer.error().what),
        fmt::format("let the system user {} log in as {} by the Unix socket: with a user name map in "
                    "pg_ident.conf, or with a password in its ~/.pgpass",
                    server.owner, superuser));
}

Result<Survey> survey_primary(const Copy& copy, int new_version) {
    const auto server = running_server(copy);
    if (!server) return fail(server.error());
    const auto cluster = node::query_as_superuser(*server, std::string{initdb_sql});
    if (!cluster) return fail(cluster.error());
    const auto sizes = node::query_as_superuser(*server, std::string{sizes_sql});
    if (!sizes) return fail(sizes.error());
    const auto extensions = query_each_database(*server, "SELECT extname FROM pg_extension");
    if (!extensions) return fail(extensions.error());
    const auto catalogs = query_each_database(*server, std::string{catalog_size_sql});
    if (!catalogs) return fail(catalogs.error());

    const auto column = [&](std::size_t number) { return cluster->rows.at(0).at(number).value_or(""); };
    Survey survey{{"--encoding=" + column(0), "--lc-collate=" + column(1), "--lc-ctype=" + column(2),
                   "--wal-segsize=" + column(5)},
                  column(6),
                  {},
                  {}};
    if (!column(3).empty())
        survey.initdb_options.insert(survey.initdb_options.end(),
                                     {"--locale-provider=icu", "--icu-locale=" + column(3)});
    if (column(4) == "on") survey.initdb_options.emplace_back("--data-checksums");
    if (column(4) != "on" && new_version >= 18) survey.initdb_options.emplace_back("--no-data-checksums");

    std::set<std::string> names;
    for (const auto& row : extensions->rows) names.insert(row.at(0).value_or(""));
    survey.extensions.assign(names.begin(), names.end());
    for (const auto& row : sizes->rows) survey.bytes[row.at(0).value_or("")] = std::stoull(row.at(1).value_or("0"));
    for (const auto& row : catalogs->rows) survey.catalog_bytes += std::stoull(row.at(0).value_or("0"));
    return survey;
}

Result<std::string> describe_writes(const Copy& copy) {
    constexpr std::size_t most_named = 5;
    const auto server = running_server(copy);
    if (!server) return fail(server.error());
    const auto changed = query_each_database(*server, std::string{changed_rows_sql});
    if (!changed) return fail(changed.error());

    std::multimap<std::uint64_t, std::string, std::greater<>> tables;
    std::uint64_t total = 0;
    for (const auto& row : changed->rows)
        total += tables.emplace(std::stoull(row.at(0).value_or("0")), row.at(1).value_or(""))->first;
    if (tables.empty()) return "";

    std::string names;
    std::size_t count = 0;
    for (const auto& [rows, name] : tables)
        if (++count <= most_named) names += fmt::format("{}{}: {}", names.empty() ? "" : ", ", name, rows);
    return fmt::format("{} changed rows ({}{})", total, names,
                       count > most_named ? fmt::format(", and {} more tables", count - most_named) : "");
}

}  // namespace pgcm::upgrade
