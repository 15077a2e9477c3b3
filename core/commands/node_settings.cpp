#include "commands/node_settings.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <boost/asio/this_coro.hpp>

#include "config/key_hints.hpp"
#include "node/admin/superuser.hpp"
#include "node/reload.hpp"

namespace pgcm::commands {
namespace {

bool limits_origins(const Parameter& change) {
    return change.name == "max_active_replication_origins" || change.name == "max_replication_slots";
}

// For a parameter that pgcm's session overrides, reset_val is the server's value; set_config() formats it with a unit.
constexpr std::string_view server_values_sql = R"(SELECT name,
    CASE WHEN source <> 'session' THEN pg_catalog.current_setting(name)
         WHEN unit IS NULL THEN reset_val ELSE pg_catalog.set_config(name, reset_val, true) END, pending_restart
  FROM pg_catalog.pg_settings WHERE context <> 'internal'
    AND (pending_restart OR source NOT IN ('client', 'user', 'database', 'database user', 'override')))";

// After a syntax error or an unknown name, a reload applies nothing and the server does not start.
constexpr std::string_view file_errors_sql = R"(SELECT sourcefile || ':' || sourceline || ': ' || error
  FROM pg_catalog.pg_file_settings WHERE sourcefile IS NOT NULL AND error <> 'setting could not be applied')";

constexpr std::string_view original_sql = R"(WITH entry AS (
    SELECT *, sourcefile LIKE '%postgresql.auto.conf' AS auto FROM pg_catalog.pg_file_settings WHERE lower(name) = {0})
  SELECT (SELECT setting FROM entry WHERE auto ORDER BY seqno DESC LIMIT 1),
    (SELECT CASE WHEN setting <> '' THEN sourcefile || ':' || sourceline END
       FROM entry WHERE NOT auto ORDER BY seqno DESC LIMIT 1),
    CASE WHEN context = 'postmaster' THEN setting END, source
  FROM (SELECT) one LEFT JOIN pg_catalog.pg_settings ON lower(name) = {0})";

// Whether {0} belongs to a library that is not loaded yet, but is in the files or in the new lists {1}. The prefix of
// its parameters is a part of its name, as "cron" of pg_cron. An unknown parameter that is in a file can be changed
// too.
constexpr std::string_view unloaded_sql = R"(WITH wanted (name, prefix) AS (SELECT {0}::text, split_part({0}, '.', 1))
  SELECT NOT EXISTS (SELECT FROM pg_catalog.pg_settings s WHERE starts_with(lower(s.name), prefix || '.'))
    AND (strpos({1}, prefix) > 0 OR EXISTS (SELECT FROM pg_catalog.pg_file_settings f
          WHERE lower(f.name) = wanted.name OR f.name ILIKE '%preload_libraries' AND strpos(setting, prefix) > 0))
  FROM wanted)";

std::string hint_for_unknown(const Parameter& change) {
    if (const auto command = config::how_to_set_own_key(change.name, change.value)) return *command;
    if (!change.name.contains('.')) return "SELECT name FROM pg_settings";
    return "check the name, and add its library to shared_preload_libraries in the same command";
}

postgres::Conninfo remote_conninfo(config::Config config, const NodeName& node) {
    config.local.reset();
    return config.reach(*config.find(node));
}

}  // namespace

NodeSettings::NodeSettings(const asio::any_io_executor& executor, postgres::Resolver& resolver,
                           const config::Config& config, const NodeName& node)
    : resolver_(resolver),
      timeout_(config.command_timeout),
      server_(executor, resolver, config.reach(*config.find(node)), node.str(), timeout_),
      admin_(executor, resolver, config, node),
      remote_(remote_conninfo(config, node)) {}

asio::awaitable<Result<postgres::Table>> NodeSettings::read() {
    return server_.get("read the settings of", std::string{server_values_sql});
}

asio::awaitable<Result<bool>> NodeSettings::needs_restart() {
    const auto pending =
        co_await server_.get("read the settings of", "SELECT FROM pg_catalog.pg_settings WHERE pending_restart");
    if (!pending) co_return fail(pending.error());
    co_return !pending->rows.empty();
}

asio::awaitable<Result<void>> NodeSettings::check_privileges(const std::vector<Parameter>& changes) {
    const auto role = co_await server_.get("query", "SELECT pg_catalog.quote_ident(current_user)");
    if (!role) co_return fail(role.error());
    role_ = role->single().value_or("");

    const bool has_grants = server_.version() >= 150000;
    std::string names;
    for (const auto& change : changes) names += change.name + ",";
    auto sql = fmt::format(
        "SELECT string_agg(name, ', ') FROM pg_settings WHERE lower(name) = ANY (string_to_array('{}', ',')) AND NOT "
        "{}",
        names, has_grants ? "has_parameter_privilege(name, 'ALTER SYSTEM')" : "current_setting('is_superuser')::bool");
    const auto found = co_await server_.get("read the privileges on", std::move(sql));
    if (!found) co_return fail(found.error());
    const auto denied = found->single();
    if (auto known = co_await find_unloaded(changes); !known) co_return known;
    uses_agent_ = denied || !unloaded_.empty();
    if (!uses_agent_) co_return Result<void>{};

    auto opened = co_await admin_.open();
    if (opened || !denied || opened.error().code != ErrorCode::refused) co_return opened;
    auto hint = opened.error().hint;
    if (has_grants) hint += fmt::format("; or run: GRANT ALTER SYSTEM ON PARAMETER {} TO {}", *denied, role_);
    co_return fail(fmt::format("could not set {} on {}: permission denied for role {}, and {}", *denied,
                               server_.called(), role_, opened.error().what),
                   hint);
}

asio::awaitable<Result<void>> NodeSettings::find_unloaded(const std::vector<Parameter>& changes) {
    std::string libraries;
    for (const auto& change : changes)
        if (change.name.ends_with("_preload_libraries")) libraries += change.value + ",";

    for (const auto& change : changes) {
        if (!change.name.contains('.') || config::how_to_set_own_key(change.name)) continue;
        auto sql = fmt::format(unloaded_sql, postgres::Session::quote_literal(change.name),
                               postgres::Session::quote_literal(libraries));
        const auto found = co_await server_.get("read the settings of", std::move(sql));
        if (!found) co_return fail(found.error());
        if (found->single() == "t") unloaded_.insert(change.name);
    }
    co_return Result<void>{};
}

// Before version 17, ALTER SYSTEM takes an unknown parameter only if its session has a placeholder for it.
asio::awaitable<Result<postgres::Table>> NodeSettings::alter_system(std::string name, std::string sql) {
    if (unloaded_.contains(name)) {
        auto placeholder = fmt::format("SELECT pg_catalog.set_config('{}', '', true)", name);
        (void)co_await run_privileged(std::move(placeholder));  // may fail once a restart has loaded the library
    }
    co_return co_await run_privileged(std::move(sql));
}

asio::awaitable<Result<postgres::Table>> NodeSettings::run_privileged(std::string sql) {
    if (uses_agent_) co_return co_await admin_.query(std::move(sql));

    auto table = co_await server_.ask(std::move(sql));
    if (table) co_return std::move(*table);
    co_return fail(node::statement_error(table.error()));
}

asio::awaitable<Result<void>> NodeSettings::prepare(const std::vector<Parameter>& changes) {
    if (auto valid = co_await check_files(); !valid) co_return valid;
    for (const auto& change : changes)
        if (auto recorded = co_await record_original(change); !recorded) co_return recorded;

    logins_ = {server_.conninfo()};
    if (remote_.addresses() != server_.conninfo().addresses()) {
        const auto works = co_await log_in(remote_);
        if (works) logins_.push_back(remote_);
    }
    co_return Result<void>{};
}

asio::awaitable<Result<void>> NodeSettings::check_files() {
    std::string sql{file_errors_sql};
    const auto errors = co_await server_.ask(std::move(sql));
    if (!errors)
        co_return fail(server::to_error(
            errors.error(), "could not read pg_file_settings on " + server_.called(), server_.version(),
            fmt::format(
                "GRANT SELECT ON pg_file_settings TO {0}; GRANT EXECUTE ON FUNCTION pg_show_all_file_settings() TO {0}",
                role_)));
    if (const auto error = errors->single())
        co_return fail(ErrorCode::refused, fmt::format("cannot change settings on {}: {}", server_.called(), *error),
                       "correct that line first");
    co_return Result<void>{};
}

asio::awaitable<Result<void>> NodeSettings::record_original(const Parameter& change) {
    auto sql = fmt::format(original_sql, postgres::Session::quote_literal(change.name));
    // A rollback writes these values, so they must come from an authenticated source too.
    const auto found = co_await run_privileged(std::move(sql));
    if (!found)
        co_return operation::failed_to(fmt::format("set {} on {}", change.name, server_.called()), found.error());
    const auto operation = fmt::format("cannot set {} on {}: ", change.name, server_.called());
    const bool is_unloaded = unloaded_.contains(change.name);
    if (const auto& source = found->rows.at(0).at(3); !source && !is_unloaded)
        co_return fail(ErrorCode::usage, operation + "unrecognized configuration parameter", hint_for_unknown(change));

    const auto& row = found->rows.front();
    const auto& in_auto_conf = row.at(0);
    const auto& other_file = row.at(1);
    const auto& running = row.at(2);
    if (row.at(3) == "command line")
        co_return fail(ErrorCode::refused, operation + "the server's command line overrides it",
                       "remove it from the command that starts the server; if Patroni has started it, first run: pgcm "
                       "restart --rolling");

    const Parameter before{change.name, in_auto_conf.value_or("")};
    const bool needs_empty_list = is_empty_library_list(change) || (in_auto_conf && is_empty_library_list(before));
    if (needs_empty_list && other_file)
        co_return fail(ErrorCode::refused,
                       operation + "ALTER SYSTEM cannot override " + *other_file + " with an empty list",
                       "remove that line, then repeat the command");

    auto& original = originals_[change.name];
    original.restore_file = reset_statement(change.name);
    // An invalid list is not restored: the server could not use it.
    if (in_auto_conf) original.restore_file = set_statement(before).value_or(original.restore_file);
    if (running) original.restore_running = set_statement({change.name, *running}).value_or("");
    co_return Result<void>{};
}

asio::awaitable<Result<std::string>> NodeSettings::test_start(const std::vector<Parameter>& changes) {
    if (auto ready = co_await admin_.authenticate(); !ready) co_return fail(ready.error());

    // The test reads the replication origins from a file that only a checkpoint writes.
    Result<std::string> checkpointed;
    if (std::ranges::any_of(changes, limits_origins)) checkpointed = co_await server::checkpoint(server_);

    node::Fields request;
    for (const auto& change : changes)
        request.push_back(change.resets ? change.name : change.name + "=" + change.value);
    const auto reply = co_await admin_.call(postgres::AdminRequest::test_start, std::move(request));
    if (!reply) co_return fail(reply.error());
    if (!reply->empty() && !reply->front().empty()) co_return reply->front();
    if (!checkpointed) co_return fail(checkpointed.error());
    co_return std::string{};
}

asio::awaitable<Result<std::string>> NodeSettings::value_after_reset(std::string name) {
    auto sql = fmt::format(R"(SELECT coalesce((SELECT setting FROM pg_catalog.pg_file_settings WHERE lower(name) = {0}
    AND sourcefile NOT LIKE '%postgresql.auto.conf' ORDER BY seqno DESC LIMIT 1), boot_val)
  FROM pg_catalog.pg_settings WHERE lower(name) = {0})",
                           postgres::Session::quote_literal(name));
    const auto found = co_await server_.get("read the settings of", std::move(sql));
    if (!found) co_return fail(found.error());
    co_return found->single().value_or("");
}

asio::awaitable<Result<void>> NodeSettings::apply(const Parameter& change) {
    auto sql = set_statement(change).value();
    const auto written = co_await alter_system(change.name, std::move(sql));
    originals_.at(change.name).changed = written || written.error().code == ErrorCode::timeout;
    if (!written)
        co_return operation::failed_to(fmt::format("set {} on {}", change.name, server_.called()), written.error());

    if (auto reloaded = co_await reload(); !reloaded) co_return reloaded;
    auto login = co_await test_logins();
    if (!login) login.error().what.insert(0, fmt::format("with the new value of {}, ", change.name));
    co_return login;
}

asio::awaitable<Result<void>> NodeSettings::undo(const std::vector<Parameter>& changes) {
    (void)co_await server_.ask("SELECT 1");  // closes a session that has died, so that the next statement reconnects
    for (const auto& change : changes) {
        auto& original = originals_.at(change.name);
        if (!original.changed) continue;

        // The server clears pending_restart only when it reads the running value from a file.
        if (!original.restore_running.empty()) {
            const auto written = co_await run_privileged(original.restore_running);
            if (written) (void)co_await reload();
        }
        const auto restored = co_await alter_system(change.name, original.restore_file);
        if (!restored) co_return operation::failed_to("restore the settings of " + server_.called(), restored.error());
        if (auto reloaded = co_await reload(); !reloaded) co_return reloaded;
        original.changed = false;
    }
    co_return Result<void>{};
}

std::string NodeSettings::pending_undo(const std::vector<Parameter>& changes) const {
    std::string sql;
    for (const auto& change : changes)
        if (const auto& original = originals_.at(change.name); original.changed) sql += original.restore_file + "; ";
    return sql.empty() ? sql : sql + "SELECT pg_reload_conf();";
}

asio::awaitable<Result<void>> NodeSettings::reload() {
    auto done = co_await server_.order("reload", "SELECT 1");  // reconnects after a restart
    if (done) done = co_await node::reload_and_wait(server_.session(), server_.called(), timeout_);
    co_return done;
}

asio::awaitable<Result<void>> NodeSettings::test_logins() {
    for (const auto& conninfo : logins_)
        if (auto login = co_await log_in(conninfo); !login) co_return login;
    co_return Result<void>{};
}

asio::awaitable<Result<void>> NodeSettings::log_in(postgres::Conninfo conninfo) {
    postgres::Session session(co_await asio::this_coro::executor, resolver_);
    const auto timeout = std::min<milliseconds>(timeout_, 10s);
    const auto opened = co_await server::log_in(session, std::move(conninfo), timeout);
    if (!opened) co_return fail(postgres::to_error(opened.error(), "could not log in to " + server_.called()));
    co_return Result<void>{};
}

}  // namespace pgcm::commands
