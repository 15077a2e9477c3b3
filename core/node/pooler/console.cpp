#include "node/pooler/console.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <boost/algorithm/string/replace.hpp>
#include <set>

namespace pgcm::node {
namespace {

namespace asio = boost::asio;

// Disabled while an agent kills connections, because KILL leaves a database paused.
constexpr std::string_view kill_marker_database = "pgcm_node_1";
// After one failed login to the former primary, PgBouncer would refuse a pool's clients for this long.
constexpr double longest_login_retry_seconds = 0.2;

std::string console_quoted(const std::string& text, const std::string& quote) {
    return quote + boost::replace_all_copy(text, quote, quote + quote) + quote;
}

postgres::Conninfo with_default_port(const config::Pooler& pooler) {
    return postgres::Conninfo{pooler.conninfo}.set_default("port", "6432");
}

Address address_in(std::map<std::string, std::string>& row) {
    return {row["host"], postgres::parse_port(row["port"]).value_or(0)};
}

// The columns of SHOW DATABASES differ between versions.
std::string options_in(const std::map<std::string, std::string>& row) {
    static const std::set<std::string> others{"name", "host", "port", "paused", "disabled"};
    std::string options;
    for (const auto& [column, value] : row)
        if (!others.contains(column) && !column.starts_with("current_")) options += column + "=" + value + " ";
    return options;
}

}  // namespace

Address pooler_address(const config::Pooler& pooler) {
    return with_default_port(pooler).addresses().front();
}

postgres::Conninfo console_conninfo(const config::Config& config, const config::Pooler& pooler) {
    return with_default_port(pooler)
        .set_default("dbname", "pgbouncer")
        .set_default("user", config.nodes.front().conninfo.get("user").value_or("pgcm"));
}

PoolerConsole::PoolerConsole(const asio::any_io_executor& executor, const config::Config& config,
                             const config::Pooler& pooler, std::string_view application_name)
    : pooler_(pooler),
      conninfo_(console_conninfo(config, pooler)),
      timeout_(std::max<milliseconds>(config.policy.probe_timeout, 1s)),
      session_(executor, resolver_) {
    conninfo_.set("application_name", application_name);
}

PoolerConsole::Task<PoolerConsole::Rows> PoolerConsole::run(std::string command, milliseconds timeout) {
    if (!session_.connected()) {
        const auto opened = co_await session_.connect_to_console(conninfo_, timeout_);
        if (!opened)
            co_return fail(ErrorCode::refused,
                           fmt::format("could not connect to the console of pooler {}: {}", pooler_.name.str(),
                                       opened.error().message),
                           "check its address, admin_users, auth_file and auth_hba_file; to do without a pooler that "
                           "is lost, run `pgcm pooler remove`");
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
        const auto& name = row["name"];
        if (name.starts_with(node_database_prefix)) state.nodes.push_back(address_in(row));
        if (name == kill_marker_database) state.is_killing = row["disabled"] == "1";
        if (name == managed_database) state.is_managed = true;
        if (name == following_database) state.following = row["database"];
        if (name == staying_database) state.staying = row["database"];
        if (name == route_database) {
            state.route = address_in(row);
            state.paused_by_pgcm = row["disabled"] == "1";
        }
        if (!is_own_pooler_entry(name) && name != "pgbouncer")
            state.databases.push_back({name, address_in(row), options_in(row), row["paused"] == "1"});
    }
    co_return state;
}

PoolerConsole::Task<std::map<std::string, std::string>> PoolerConsole::settings() {
    auto rows = co_await run("SHOW CONFIG");
    if (!rows) co_return fail(rows.error());

    std::map<std::string, std::string> values;
    for (auto& row : *rows) values[row["key"]] = row["value"];
    co_return values;
}

PoolerConsole::Task<std::string> PoolerConsole::setting(std::string name) {
    const auto values = co_await settings();
    if (!values) co_return fail(values.error());
    if (const auto found = values->find(name); found != values->end()) co_return found->second;
    co_return fail(fmt::format("pooler {} has no setting {}", pooler_.name.str(), name));
}

PoolerConsole::Task<void> PoolerConsole::load(std::string file) {
    auto done = co_await order("SET conffile = " + console_quoted(file, "'"));
    // RELOAD of PgBouncer 1.18 reports no error, so the caller must look at the result.
    if (done) (void)co_await order("RELOAD");
    co_return done;
}

PoolerConsole::Task<void> PoolerConsole::repoint(Address address) {
    const auto current = co_await setting("conffile");
    if (!current) co_return fail(current.error());
    const auto file = current->substr(0, current->rfind('/') + 1) + route_file_name(address);

    auto done = co_await load(file);
    if (!done) co_return done;
    const auto now = co_await state();
    if (now && now->route == address && !now->nodes.empty()) {
        // An error would keep the caller from ending the transactions that hang on the former primary.
        (void)co_await limit_login_retry();
        co_return done;
    }

    (void)co_await order("SET conffile = " + console_quoted(*current, "'"));
    co_return fail(ErrorCode::refused, fmt::format("pooler {} could not load {}", pooler_.name.str(), file),
                   pooler_files_hint);
}

PoolerConsole::Task<void> PoolerConsole::limit_login_retry() {
    const auto seconds = co_await setting("server_login_retry");
    if (!seconds) co_return fail(seconds.error());
    if (std::strtod(seconds->c_str(), nullptr) <= longest_login_retry_seconds) co_return Result<void>{};
    co_return co_await order(fmt::format("SET server_login_retry = '{}'", longest_login_retry_seconds));
}

// It fails if there is no "*".
PoolerConsole::Task<void> PoolerConsole::show_fallback_entry() {
    auto done = co_await order(fmt::format("RECONNECT {}", fallback_sample_database));
    co_return session_.connected() ? Result<void>{} : done;
}

PoolerConsole::Task<int> PoolerConsole::count_sessions(std::string application_name) {
    auto clients = co_await run("SHOW CLIENTS");
    if (!clients) co_return fail(clients.error());

    int count = 0;
    for (auto& row : *clients) count += row["application_name"] == application_name ? 1 : 0;
    co_return count;
}

PoolerConsole::Task<void> PoolerConsole::kill_stale_connections() {
    const auto now = co_await state();
    if (!now) co_return fail(now.error());
    auto servers = co_await run("SHOW SERVERS");
    if (!servers) co_return fail(servers.error());

    // A connection to the primary is marked too if pgbouncer.ini has another name for that host.
    const auto current = co_await resolver_.resolve_all(now->route.host, timeout_);
    std::set<std::string> stale;
    for (auto& row : *servers) {
        const bool is_current =
            current && std::ranges::contains(*current, row["addr"]) && row["port"] == std::to_string(now->route.port);
        const bool is_in_use = row["state"] == "active" || row["state"] == "tested";
        if (row["close_needed"] == "1" && is_in_use && !is_current) stale.insert(row["database"]);
    }
    if (stale.empty()) co_return Result<void>{};

    auto done = co_await order(fmt::format("DISABLE {}", kill_marker_database));
    for (const auto& database : now->databases) {
        if (!done || !stale.contains(database.name) || database.address != now->route) continue;
        // KILL is refused while the operator has paused the whole pooler.
        const auto name = console_quoted(database.name, "\"");
        const auto killed = co_await order("KILL " + name);
        if (!session_.connected()) co_return killed;
        if (killed && !database.is_paused) done = co_await order("RESUME " + name);
    }
    if (!done) co_return done;
    co_return co_await order(fmt::format("ENABLE {}", kill_marker_database));
}

PoolerConsole::Task<void> PoolerConsole::finish_killing() {
    const auto now = co_await state();
    if (!now) co_return fail(now.error());
    for (const auto& database : now->databases) {
        if (!database.is_paused || database.address != now->route) continue;
        auto resumed = co_await order("RESUME " + console_quoted(database.name, "\""));
        if (!resumed && !session_.connected()) co_return resumed;
    }
    co_return co_await order(fmt::format("ENABLE {}", kill_marker_database));
}

PoolerConsole::Task<bool> PoolerConsole::is_logging_in() {
    auto pools = co_await run("SHOW POOLS");
    if (!pools) co_return fail(pools.error());
    co_return std::ranges::any_of(*pools, [](auto& pool) { return pool["sv_login"] != "0"; });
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
PoolerConsole::Task<void> PoolerConsole::resume() {
    auto resumed = co_await order("RESUME");
    if (!resumed && !session_.connected()) co_return resumed;
    co_return co_await unmark_paused();
}

PoolerConsole::Task<void> PoolerConsole::unmark_paused() {
    return order(fmt::format("ENABLE {}", route_database));
}

PoolerConsole::Task<void> PoolerConsole::reconnect() {
    return order("RECONNECT");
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

}  // namespace pgcm::node
