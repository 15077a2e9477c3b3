#include "node/sql.hpp"

#include <boost/asio/this_coro.hpp>
#include <thread>

#include "os/blocking.hpp"
#include "os/clock.hpp"
#include "os/effective_user.hpp"
#include "os/server_processes.hpp"
#include "postgres/libpq_variables.hpp"
#include "postgres/socket_directory.hpp"
#include "server/data_directory/control_data.hpp"
#include "server/programs.hpp"

namespace pgcm::node {
namespace {

constexpr milliseconds login_timeout = 10s, query_timeout = 120s, startup_grace_period = 10s;

// Startup options override the settings of the server, the database and the role, and survive psql's \connect.
// Commits do not wait for a synchronous standby: it may be the one that is being replaced.
const std::string session_options =
    "-c search_path= -c role=none -c statement_timeout=0 -c lock_timeout=0 -c idle_in_transaction_session_timeout=0 "
    "-c default_transaction_read_only=off -c default_transaction_isolation=read\\ committed -c default_tablespace= "
    "-c synchronous_commit=local -c DateStyle=ISO -c standard_conforming_strings=on";

Conninfo superuser_conninfo(const HostServer& server, const std::string& database) {
    auto options = session_options +
                   " -c log_statement=none -c log_min_duration_statement=-1 -c log_min_error_statement=panic"
                   " -c log_transaction_sample_rate=0 -c pg_stat_statements.track=none";
    const int version = std::atoi(server.version.c_str());
    if (version >= 13) options += " -c log_min_duration_sample=-1";
    if (version >= 14) options += " -c idle_session_timeout=0";
    if (version >= 17) options += " -c transaction_timeout=0 -c event_triggers=off";

    auto conninfo = server.superuser;
    return conninfo.set("host", server.socket_dir)
        .set("port", server.port)
        .set("dbname", database)
        .set("options", options);
}

boost::asio::awaitable<postgres::Answer<Table>> connect_and_query(Conninfo conninfo, std::string sql) {
    const auto executor = co_await boost::asio::this_coro::executor;
    postgres::Resolver resolver;
    postgres::Session session{executor, resolver};
    const auto opened = co_await session.connect(std::move(conninfo), login_timeout);
    if (!opened) co_return std::unexpected(opened.error());
    if (sql.empty()) co_return Table{};

    auto tables = co_await session.query(std::move(sql), query_timeout);
    if (!tables) co_return std::unexpected(tables.error());
    co_return std::move(tables->back());
}

HostServer server_in(const std::string& data_dir, const std::string& bin_dir, int version) {
    HostServer server;
    server.version = std::to_string(version);
    server.data_dir = data_dir;
    server.bin_dir = bin_dir;
    // Under sudo, the default is still root's name after the command has changed to the agent's user.
    if (auto owner = owner_name(data_dir); !owner.empty()) server.owner = std::move(owner);
    return server;
}

}  // namespace

int read_postmaster_pid(HostServer& server) {
    // The pid, the data directory, the start time, the port, the socket's directory.
    const auto lines =
        postgres::split(pgcm::read_file(server.data_dir + "/postmaster.pid").value_or("").value_or(""), '\n');
    const int pid = lines.size() > 5 ? std::atoi(lines[0].c_str()) : 0;
    server.runs = pid != 0 && is_postmaster(pid, std::atoll(lines[2].c_str()), real_place(server.data_dir));
    if (!server.runs) return 0;

    server.port = lines[3];
    server.socket_dir = postgres::absolute_socket_directory(lines[4], server.data_dir);
    return pid;
}

HostServer scratch_login(const server::ServerFiles& files, int version, const std::string& work_dir,
                         const std::string& superuser) {
    auto server = server_in(files.data_dir, files.bin_dir, version);
    server.socket_dir = work_dir;
    server.superuser.set("user", superuser);
    return server;
}

Result<HostServer> running_server(const std::string& data_dir, const std::string& bin_dir) {
    const auto version = server::major_version(data_dir);
    if (!version) return fail(version.error());

    auto server = server_in(data_dir, bin_dir, *version);
    if (read_postmaster_pid(server) == 0) return fail("the server in " + data_dir + " is not running", "pgcm status");
    return find_superuser(server, {}).transform([&] { return server; });
}

Conninfo clear_postgres_environment() {
    Conninfo login;
    login.set("user", environment("PGUSER").value_or("")).set("password", environment("PGPASSWORD").value_or(""));

    for (const auto& name : postgres::all_libpq_variables())
        if (name != "PGPASSFILE" || is_superuser()) remove_from_environment(name);
    for (const auto* name : {"PGDATA", "PGCLUSTER", "PGCTLTIMEOUT"}) remove_from_environment(name);
    // Without HOME, libpq looks for passwords and certificates in the home directory of the effective user.
    if (is_superuser()) remove_from_environment("HOME");
    return login;
}

postgres::Answer<Table> query(const HostServer& local, Conninfo conninfo, const std::string& sql) {
    if (!sql.empty()) conninfo.set_default("options", session_options);
    conninfo.set("application_name", "pgcm");
    const EffectiveUser owner{local.account()};
    return block_on(connect_and_query(std::move(conninfo), sql));
}

Result<void> find_superuser(HostServer& server, const Conninfo& fallback) {
    if (server.socket_dir.empty())
        return fail(ErrorCode::refused, "server " + server.called() + " has no Unix-domain socket",
                    "set unix_socket_directories in postgresql.conf, and restart the server");

    // The server rejects the options of this session for an ordinary role.
    server.superuser = Conninfo{}.set("user", server.owner);
    const SystemClock clock;
    const auto deadline = clock.now() + startup_grace_period;
    auto as_owner = query(server, superuser_conninfo(server, "postgres"), "");
    const auto is_starting = [&] { return !as_owner && as_owner.error().sqlstate == cannot_connect_now; };
    while (is_starting() && clock.now() < deadline) {
        std::this_thread::sleep_for(100ms);
        as_owner = query(server, superuser_conninfo(server, "postgres"), "");
    }
    if (as_owner) return {};
    if (is_starting())
        return fail(ErrorCode::failed,
                    "server " + server.called() + " accepts no connections: " + as_owner.error().message,
                    "run the command again when it does");

    server.superuser.merge(fallback);
    if (!fallback.pairs().empty() && query(server, superuser_conninfo(server, "postgres"), "")) return {};

    auto error = to_error(as_owner.error(), "could not log in to server " + server.called() + " as a superuser");
    error.hint = "pg_hba.conf needs an early entry 'local all " + server.owner + " peer'; if your superuser has " +
                 "another name: CREATE ROLE " + server.owner + " SUPERUSER LOGIN, or set PGUSER and PGPASSWORD";
    return fail(std::move(error));
}

Result<Table> query_as_superuser(const HostServer& server, const std::string& sql, const std::string& database) {
    auto result = query(server, superuser_conninfo(server, database), sql);
    if (!result) return fail(to_error(result.error(), "query on server " + server.called() + " failed"));
    return std::move(*result);
}

Result<void> run_psql_script(const HostServer& server, const std::string& script) {
    auto conninfo = superuser_conninfo(server, "postgres");
    auto psql = program({server.bin_dir + "/psql", "-Xqw", "-v", "ON_ERROR_STOP=1", "-f", "-", "-d"}, server.owner);
    psql.environment = {{"PGOPTIONS", conninfo.get("options").value_or("")},
                        {"PGPASSWORD", conninfo.get("password").value_or("")}};
    psql.argv.push_back(conninfo.set("options", "").without_password().str());
    psql.input = script;
    return run_program(psql);
}

Result<std::vector<std::string>> database_names(const HostServer& server) {
    return query_as_superuser(server, "SELECT datname FROM pg_database WHERE datallowconn ORDER BY oid")
        .transform([](const postgres::Table& table) {
            std::vector<std::string> names;
            names.reserve(table.rows.size());
            for (const auto& row : table.rows) names.push_back(row.at(0).value_or(""));
            return names;
        });
}

}  // namespace pgcm::node
