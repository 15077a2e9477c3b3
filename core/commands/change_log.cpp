#include "commands/change_log.hpp"

#include <fmt/format.h>

#include <boost/algorithm/string/replace.hpp>
#include <fstream>

#include "node/sql.hpp"
#include "operation/admin_client.hpp"
#include "operation/blocking_cluster.hpp"
#include "os/files.hpp"
#include "os/invocation.hpp"
#include "output/changes.hpp"

namespace pgcm::commands {
namespace {

constexpr std::ptrdiff_t most_republished_changes = 100;
constexpr int most_rows_of_changes = 20'000;
constexpr milliseconds changes_timeout = 5s;

std::string changes_path(const std::string& state_dir) {
    return state_dir + "/changes.ndjson";
}

ChangeRecords each_once(const ChangeRecords& records, std::optional<WallTime> since) {
    std::map<std::pair<WallTime, std::string>, ChangeRecord> by_start;
    for (const auto& record : records) {
        if (record.at < since) continue;
        auto& known = by_start[{record.at, record.id}];
        if (known.result == ChangeResult::unfinished) known = record;
    }

    ChangeRecords sorted;
    for (auto& entry : by_start) sorted.push_back(std::move(entry.second));
    return sorted;
}

postgres::Answer<postgres::Table> query_changes(operation::BlockingCluster& cluster, const NodeName& node,
                                                std::string sql) {
    server::ServerConnection server{cluster.executor(), cluster.resolver(),
                                    operation::schema_conninfo(cluster.config(), node), node.str(), changes_timeout};
    return cluster.run(server.ask(std::move(sql)));
}

}  // namespace

ChangeRecord with_masked_command(ChangeRecord change, const std::vector<std::string>& words) {
    const auto mask = [&](std::string_view key, const std::string& value) {
        if (value.empty() || !names_secret(key)) return without_secrets(value);
        boost::replace_all(change.error, value, "********");
        return std::string{"********"};
    };

    change.command = "pgcm";
    for (const auto& word : words) {
        // NAME=VALUE, or --set=NAME=VALUE.
        const auto equals = word.find('=', word.starts_with("--") ? word.find('=') + 1 : 0);
        const auto key = equals == std::string::npos ? "" : word.substr(0, equals + 1);
        change.command += " " + shell_quoted(without_secrets(key + mask(key, word.substr(key.size()))));
    }
    for (auto& [key, before, after] : change.values) {
        if (before) before = mask(key, *before);
        if (after) after = mask(key, *after);
    }
    change.error = without_secrets(change.error);
    return change;
}

Result<void> store_change(const config::Config& config, const ChangeRecord& change) {
    const bool has_state = config.local || config.policy.members != Edition{};
    if (!has_state || !exists(config.state_dir).value_or(false)) return {};
    return append_line(changes_path(config.state_dir), output::write_change(change));
}

Result<void> publish_changes(const config::Config& config, const ChangeRecord& last) {
    auto changes = local_changes(config.state_dir);
    changes.erase(changes.begin(), changes.end() - std::min(std::ssize(changes), most_republished_changes));
    changes.push_back(last);
    std::vector<std::string> rows;
    for (const auto& change : changes)
        rows.push_back(fmt::format("({}, {}, {})", node::literal(change.id), change.result != ChangeResult::unfinished,
                                   node::literal(output::write_change(change))));

    operation::BlockingCluster cluster{config};
    cluster.probe();
    const auto primary = cluster.primary();
    if (!primary) return fail(primary.error());

    // The command may be the one that unblocks commits.
    const auto inserted = query_changes(cluster, *primary,
                                        fmt::format("BEGIN READ WRITE; SET LOCAL synchronous_commit = local;"
                                                    " INSERT INTO pgcm.changes (id, is_final, record) VALUES {}"
                                                    " ON CONFLICT DO NOTHING; COMMIT",
                                                    fmt::join(rows, ", ")));
    if (inserted) return {};
    constexpr std::string_view no_database = "3D000", no_table = "42P01";
    if (inserted.error().sqlstate == no_database || inserted.error().sqlstate == no_table) return {};
    return fail(postgres::to_error(inserted.error(), "could not write to " + primary->str()));
}

ChangeRecords local_changes(const std::string& state_dir, std::optional<WallTime> since) {
    ChangeRecords records;
    std::ifstream file{changes_path(state_dir), std::ios::binary};
    for (std::string line; std::getline(file, line);)
        if (auto record = output::read_change(line)) records.push_back(std::move(*record));
    return each_once(records, since);
}

ChangeRecords with_published_changes(ChangeRecords known, operation::BlockingCluster& cluster,
                                     std::optional<WallTime> since) {
    const auto sql =
        fmt::format("SELECT record FROM pgcm.changes ORDER BY stored_at DESC LIMIT {}", most_rows_of_changes);
    for (const auto* server : cluster.view().servers()) {
        if (server->reach != Reach::accepting) continue;
        const auto table = query_changes(cluster, server->node, sql).value_or(postgres::Table{});
        for (const auto& row : table.rows)
            if (auto record = output::read_change(row.at(0).value_or(""))) known.push_back(std::move(*record));
    }
    return each_once(known, since);
}

}  // namespace pgcm::commands
