#include "node/admin/superuser.hpp"

#include <fmt/format.h>

#include <boost/asio/this_coro.hpp>

#include "node/child_call.hpp"
#include "os/files.hpp"
#include "os/process.hpp"
#include "postgres/socket_directory.hpp"
#include "server/server_connection.hpp"

namespace pgcm::node {
namespace {

constexpr milliseconds superuser_timeout = 30s;

// The server rejects these options for an ordinary role. A commit must not wait for a standby that is down.
constexpr std::string_view superuser_options =
    "-c session_preload_libraries= -c local_preload_libraries= -c synchronous_commit=local "
    "-c default_transaction_read_only=off";

Result<std::string> superuser_address(const std::string& data_dir) {
    const auto text = pgcm::read_file(data_dir + "/postmaster.pid");
    if (!text) return fail(text.error());
    const auto lines = postgres::split(text->value_or(""), '\n');
    if (lines.size() < 5 || lines[4].empty())
        return fail("the local server is not running, or has no Unix-domain socket");
    return pack({postgres::absolute_socket_directory(lines[4], data_dir), lines[3], owner_name(data_dir)});
}

}  // namespace

Error statement_error(const postgres::Failure& failure) {
    auto what = failure.message;
    if (!failure.sqlstate.empty()) what += " (" + failure.sqlstate + ")";
    return {failure.reach == Reach::accepting ? ErrorCode::failed : ErrorCode::timeout, what, {}};
}

asio::awaitable<Result<void>> LocalSuperuser::log_in(postgres::Session& session) {
    const auto find_address = [data_dir = config_.server.data_dir] { return superuser_address(data_dir); };
    const auto found = co_await call_in_child(config_.server.run_as, find_address);
    if (!found) co_return fail(found.error());

    const auto address = unpack(*found);
    const auto& user = address.at(2);
    postgres::Conninfo conninfo;
    conninfo.set("host", address.at(0)).set("port", address.at(1)).set("user", user).set("dbname", "pgcm");
    conninfo.set("options", superuser_options).set("application_name", "pgcm");
    const auto opened = co_await server::log_in(session, std::move(conninfo), superuser_timeout);
    if (opened) co_return Result<void>{};
    co_return fail(ErrorCode::refused,
                   postgres::to_error(opened.error(), "the agent could not log in as the superuser " + user).what,
                   fmt::format("pg_hba.conf needs an earlier entry 'local all {0} peer', and the agent must run as "
                               "{0}; if your superuser has another name: CREATE ROLE {0} SUPERUSER LOGIN",
                               user));
}

asio::awaitable<Result<void>> LocalSuperuser::test_login() {
    postgres::Session session(co_await asio::this_coro::executor, resolver_);
    co_return co_await log_in(session);
}

asio::awaitable<Result<postgres::Table>> LocalSuperuser::query(std::string sql) {
    if (!session_.connected()) {
        const auto opened = co_await log_in(session_);
        if (!opened) co_return fail(opened.error());
    }
    auto tables = co_await session_.query(std::move(sql), superuser_timeout);
    if (tables) co_return std::move(tables->back());
    co_return fail(statement_error(tables.error()));
}

}  // namespace pgcm::node
