#pragma once
// Settings of a running server.
#include "os/server_processes.hpp"
#include "server/data_directory/auto_conf.hpp"
#include "server/operations.hpp"
#include "server/server_connection.hpp"

namespace pgcm::server {

inline constexpr int first_with_reload = 130000;  // before, primary_conninfo needs a restart

// ALTER SYSTEM SET for each; takes effect by reload() or a restart. A permission that is missing is named in the hint.
asio::awaitable<Result<void>> alter_system(postgres::Session& session, Parameters settings, milliseconds timeout);
asio::awaitable<Result<void>> reload(postgres::Session& session, milliseconds timeout);
asio::awaitable<Result<void>> alter_and_reload(postgres::Session& session, Parameters settings, milliseconds timeout);

// Until SHOW says so in this session, 2 s at most.
asio::awaitable<Result<void>> wait_until_set(postgres::Session& session, std::string parameter, std::string value,
                                             milliseconds timeout);

// Those that change with the next restart, and their present values.
asio::awaitable<Result<Parameters>> waiting_settings(ServerConnection& there);
// After that restart: which of them have the same value again, for the server did not start with the new one. Empty:
// none.
asio::awaitable<Result<std::string>> settings_taken_back(ServerConnection& there, Parameters before);

// Stops the local standby and starts it again; back when it lets a session in.
asio::awaitable<Result<void>> restart_standby(Site& site, ServerConnection& local);

// Restarts the local standby where PostgreSQL has paused its replay because max_connections or the like is lower than
// its primary had it (14 and later). Resumed by a person or a promotion, such a server shuts itself down; a restart
// gives it what it needs (prepare_start). Gives back what was done, for a report.
asio::awaitable<Result<std::string>> raise_settings(Site& site, ServerConnection& local);

// Resumes a paused replay, unless low settings have paused it: the server would exit then. Returns whether it did.
boost::asio::awaitable<bool> resume_operator_pause(Site& site, ServerConnection& local);

// By a signal. Returns whether it was sent.
bool reload_server(const ServedDirectory& directory);
// For a local server that has no connection left: by postgresql.auto.conf and a signal. Only a probe shows the effect.
asio::awaitable<Result<void>> set_without_login(Site& site, std::string parameter, std::string value);

}  // namespace pgcm::server
