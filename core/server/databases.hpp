#pragma once
// What only a login to each database shows.
#include "server/server_connection.hpp"

namespace pgcm::server {

struct Database {
    std::string name, oid;
    bool admits_us = false;
};
// Without pgcm's own, and without templates: a session there would delay CREATE DATABASE.
asio::awaitable<Result<std::vector<Database>>> site_databases(ServerConnection& server);

struct DatabaseAnswer {
    std::string database;
    postgres::Table table;
};
// Runs the query in each of those. It leaves out what fails, and asks no further database after the deadline.
asio::awaitable<std::vector<DatabaseAnswer>> ask_each_database(postgres::Conninfo primary, postgres::Resolver& resolver,
                                                               std::string_view sql, BootTime deadline);

// Those that have unlogged tables, separated by commas. It leaves out what it cannot ask in a few seconds.
asio::awaitable<std::string> databases_with_unlogged_tables(postgres::Conninfo primary, postgres::Resolver& resolver);

}  // namespace pgcm::server
