#include "commands/deferred_settings.hpp"

#include <fmt/format.h>

namespace pgcm::commands {
namespace {

std::string changes_as_table(const std::vector<Parameter>& changes) {
    std::string rows;
    for (const auto& change : changes)
        rows += fmt::format("{}('{}', {})", rows.empty() ? "" : ", ", change.name,
                            postgres::Session::quote_literal(set_statement(change).value()));
    return "(VALUES " + rows + ") change (name, statement)";
}

}  // namespace

Result<void> check_deferrable(const std::vector<Parameter>& changes) {
    for (const auto& change : changes)
        if (limits_replay(change.name) || change.name.ends_with("_preload_libraries"))
            return fail(ErrorCode::refused, change.name + " cannot be changed later", "pgcm status");
    return {};
}

asio::awaitable<bool> were_deferred(server::ServerConnection& primary, const std::vector<Parameter>& changes) {
    const auto table = co_await primary.ask("SELECT to_regclass('pgcm.deferred_settings')");
    if (!table || !table->single()) co_return false;

    const auto found =
        co_await primary.ask("SELECT FROM pgcm.deferred_settings JOIN " + changes_as_table(changes) + " USING (name)");
    co_return !found || !found->rows.empty();
}

std::string defer_sql(const std::vector<NodeName>& nodes, const std::vector<Parameter>& changes) {
    std::string added;
    for (const auto& node : nodes) added += " UNION SELECT " + postgres::Session::quote_literal(node.str());
    return fmt::format(R"(INSERT INTO pgcm.deferred_settings
SELECT node, name, (SELECT pgcm.version_after(max(version)) FROM pgcm.deferred_settings), statement
  FROM {}, LATERAL (SELECT node FROM pgcm.deferred_settings WHERE name = change.name{}) nodes
    ON CONFLICT (node, name) DO UPDATE SET version = excluded.version, statement = excluded.statement)",
                       changes_as_table(changes), added);
}

}  // namespace pgcm::commands
