#include "agent/pooler/console.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <boost/algorithm/string/replace.hpp>
#include <set>

namespace pgcm::agent {
namespace {

namespace asio = boost::asio;

constexpr const char* pooler_files_hint =
    "install the files of `pgcm config pgbouncer` and `pgcm config pgbouncer --output DIR`, and reload PgBouncer";

std::string console_quoted(const std::string& text, const std::string& quote) {
    return quote + boost::replace_all_copy(text, quote, quote + quote) + quote;
}

postgres::Conninfo with_default_port(const config::Pooler& pooler) {
    return postgres::Conninfo{pooler.conninfo}.set_default("port", "6432");
}

Address address_in(std::map<std::string, std::string>& row) {
    return {row["host"], postgres::parse_port(row["port"]).value_or(0)};
}

}  // namespace

Address pooler_address(const config::Pooler& pooler) {
    return with_default_port(pooler).addresses().front();
}

Result<void> check_pooler_files(const PoolerState& state, const config::Pooler& pooler, const config::Config& config) {
    for (const auto& node : config.nodes)
        if (!node.is_copy() && std::ranges::count(state.nodes, client_address(node)) == 0)
            return fail(ErrorCode::refused,
                        fmt::format("pooler {} has not loaded a file for node {}", pooler.name.str(), node.name.str()),
                        pooler_files_hint);
    return {};
}

PoolerConsole::PoolerConsole(const asio::any_io_executor& executor, const config::Config& config,
                             const config::Pooler& pooler, std::string_view application_name)
    : pooler_(pooler),
      conninfo_(with_default_port(pooler)),
      timeout_(std::max<milliseconds>(config.policy.probe_timeout, 1s)),
      session_(executor, resolver_) {
    conninfo_.set_default("dbname", "pgbouncer");
    conninfo_.set_default("user", config.nodes.front().conninfo.get("user").value_or("pgcm"));
    conninfo_.set("application_name", application_name);
}

PoolerConsole::Task<PoolerConsole::Rows> PoolerConsole::run(std::string command, milliseconds timeout) {
    if (!session_.connected()) {
        const auto opened = co_await session_.connect_to_console(conninfo_, timeout_);
        if (!opened)
            co_return fail(ErrorCode::refused,
                           fmt::format("could not connect to the console of pooler {}: {}", pooler_.name.str(),
                                       opened.error().message),
                           "check its address, admin_users and auth_file; `pgcm pooler remove` takes it out");
    }
    const auto tables = co_await session_.query(command, timeout > 0ms ? timeout : timeout_);
    if (!tables)
        co_return fail(tables.error().reach == Reach::stalled ? ErrorCode::timeout : ErrorCode::failed,
                       fmt::format("{} failed on pooler {}: {}", command, pooler_.name.str(), tables.error().message));

    Rows rows;
    for (const auto& table : *tables) {
        for (const auto& cells : table.rows) {
            auto& row = rows.emplace_back();
            for (std::size_t i = 0; i < cells.size(); ++i) row[table.columns.at(i)] = cells[i].value_or("");
        }
    }
    co_return rows;
}

PoolerConsole::Task<void> PoolerConsole::order(std::string command) {
    const auto rows = co_await run(std::move(command));
    if (!rows) co_return fail(rows.error());
    co_return Result<void>{};
}

PoolerConsole::Task<PoolerState> PoolerConsole::state() {
    auto databases = co_await run("SHOW DATABASES");
    if (!databases) co_return fail(databases.error());

    PoolerState state;
    for (auto& row : *databases) {
        if (row["name"].starts_with(node_database_prefix)) state.nodes.push_back(address_in(row));
        if (row["name"] != route_database) continue;
        state.route = address_in(row);
        state.paused_by_pgcm = row["disabled"] == "1";
    }
    if (state.route.host.empty())
        co_return fail(ErrorCode::refused, "pooler " + pooler_.name.str() + " does not use pgcm's configuration files",
                       pooler_files_hint);

    for (auto& row : *databases)
        if (row["paused"] == "1" && address_in(row) == state.route) state.paused_databases.push_back(row["name"]);
    co_return state;
}

PoolerConsole::Task<std::string> PoolerConsole::setting(std::string name) {
    auto settings = co_await run("SHOW CONFIG");
    if (!settings) co_return fail(settings.error());
    for (auto& row : *settings)
        if (row["key"] == name) co_return row["value"];
    co_return fail(fmt::format("pooler {} has no setting {}", pooler_.name.str(), name));
}

PoolerConsole::Task<void> PoolerConsole::repoint(Address address) {
    const auto current = co_await setting("conffile");
    if (!current) co_return fail(current.error());
    const auto file = current->substr(0, current->rfind('/') + 1) + route_file_name(address);

    auto done = co_await order("SET conffile = " + console_quoted(file, "'"));
    if (!done) co_return done;
    // RELOAD of PgBouncer 1.18 reports no error, so only the result counts.
    (void)co_await order("RELOAD");
    const auto now = co_await state();
    if (now && now->route == address && !now->nodes.empty()) co_return done;

    (void)co_await order("SET conffile = " + console_quoted(*current, "'"));
    co_return fail(ErrorCode::refused, fmt::format("pooler {} could not load {}", pooler_.name.str(), file),
                   pooler_files_hint);
}

PoolerConsole::Task<void> PoolerConsole::kill_stale_connections() {
    auto servers = co_await run("SHOW SERVERS");
    if (!servers) co_return fail(servers.error());

    std::set<std::string> databases;
    for (auto& row : *servers)
        if (row["close_needed"] == "1" && row["state"] == "active") databases.insert(row["database"]);
    for (const auto& database : databases) {
        auto killed = co_await order("KILL " + console_quoted(database, "\""));
        if (!killed) co_return killed;
    }
    co_return Result<void>{};
}

PoolerConsole::Task<void> PoolerConsole::mark_paused() {
    return order(fmt::format("DISABLE {}", route_database));
}

PoolerConsole::Task<void> PoolerConsole::pause(milliseconds timeout) {
    const auto paused = co_await run("PAUSE", timeout);
    if (!paused) co_return fail(paused.error());
    co_return Result<void>{};
}

// RESUME fails on a pooler that is not paused. The mark goes last, so that the next agent repeats all of this.
PoolerConsole::Task<void> PoolerConsole::resume(bool was_paused) {
    if (was_paused) {
        auto resumed = co_await order("RESUME");
        if (!resumed && !session_.connected()) co_return resumed;
    }
    const auto now = co_await state();
    if (!now) co_return fail(now.error());
    for (const auto& database : now->paused_databases) {
        auto resumed = co_await order("RESUME " + console_quoted(database, "\""));
        if (!resumed && !session_.connected()) co_return resumed;
    }
    co_return co_await order(fmt::format("ENABLE {}", route_database));
}

PoolerConsole::Task<void> PoolerConsole::heartbeat() {
    return order("SHOW VERSION");
}

PoolerConsole::Task<std::string> PoolerConsole::holder_activity() {
    auto clients = co_await run("SHOW CLIENTS");
    if (!clients) co_return fail(clients.error());

    std::string activity;
    for (auto& row : *clients)
        if (row["database"] == "pgbouncer" && row["application_name"] == pause_holder_session)
            activity += row["request_time"];
    co_return activity;
}

PoolerConsole::Task<std::string> PoolerConsole::busy_sessions() {
    constexpr int most_named = 3;
    auto servers = co_await run("SHOW SERVERS");
    if (!servers) co_return fail(servers.error());
    auto clients = co_await run("SHOW CLIENTS");
    if (!clients) co_return fail(clients.error());

    std::string text;
    int count = 0;
    for (auto& server : *servers) {
        if (server["state"] != "active" || ++count > most_named) continue;
        text += fmt::format("{}pid {} (user {}, database {}", text.empty() ? "" : ", ", server["remote_pid"],
                            server["user"], server["database"]);
        for (auto& client : *clients) {
            if (client["ptr"] != server["link"]) continue;
            text += fmt::format(", client {}:{}", client["addr"], client["port"]);
            if (!client["application_name"].empty()) text += ", application " + client["application_name"];
        }
        text += ")";
    }
    if (count > most_named) text += fmt::format(" and {} more", count - most_named);
    co_return text;
}

}  // namespace pgcm::agent
