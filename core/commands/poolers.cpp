#include "commands/poolers.hpp"

#include <fmt/format.h>

#include "node/pooler/checks.hpp"
#include "operation/blocking_cluster.hpp"
#include "os/files.hpp"

namespace pgcm::commands {
namespace {

std::string node_at(const config::Config& config, const Address& address) {
    if (address.host.empty()) return {};
    const auto node = std::ranges::find(config.nodes, address, node::client_address);
    return node != config.nodes.end() ? node->name.str() : fmt::format("{}:{}", address.host, address.port);
}

MembersRequest pooler_change(const std::string& action, NodeName name, std::optional<config::Pooler> added) {
    const auto edit = [name = std::move(name),
                       added = std::move(added)](config::Membership members) -> Result<config::Membership> {
        std::erase_if(members.poolers, [&](const config::Pooler& pooler) { return pooler.name == name; });
        if (added) members.poolers.push_back(*added);
        return members;
    };
    return {.reconfigures = {{action, edit}}};
}

Result<void> check_not_in_file(const config::Config& config, const NodeName& name) {
    const auto known = std::ranges::find(config.poolers, name, &config::Pooler::name);
    if (known == config.poolers.end() || known->of_cluster) return {};
    return fail(ErrorCode::usage, fmt::format("pooler {} is in {}", name.str(), config.path),
                "edit its [[pooler]] on every node, and run: sudo systemctl reload pgcm-watch");
}

// The files of the nodes replace the entries of pgbouncer.ini, and must have been written from it.
Result<void> check_entries_are_kept(const node::PoolerState& before, const node::PoolerState& after,
                                    const config::Pooler& pooler) {
    if (before.route.host.empty() && after.following.empty())
        return fail(ErrorCode::refused,
                    "the files of the nodes were not written from the pgbouncer.ini of pooler " + pooler.name.str(),
                    node::pooler_files_hint);
    if (!before.nodes.empty()) return {};

    for (const auto& database : before.databases) {
        const auto now = std::ranges::find(after.databases, database.name, &node::PoolerDatabase::name);
        if (now == after.databases.end() || now->options == database.options) continue;
        return fail(
            ErrorCode::refused,
            fmt::format("the files of the nodes would change the options of the entry {} of pooler {}",
                        database.name == node::fallback_sample_database ? "*" : database.name, pooler.name.str()),
            node::pooler_files_hint);
    }
    return {};
}

// Files that were written for another directory include another pgbouncer.ini, such as the one of the package.
asio::awaitable<Result<void>> check_settings_are_kept(node::PoolerConsole& console,
                                                      std::map<std::string, std::string> before) {
    const auto after = co_await console.settings();
    if (!after) co_return fail(after.error());

    for (const auto& [name, value] : *after) {
        if (name == "conffile" || name == "server_login_retry" || before[name] == value) continue;
        co_return fail(
            ErrorCode::refused,
            fmt::format("the files of the nodes would change {} of pooler {}", name, console.pooler().name.str()),
            fmt::format("write them with --dir {}, where its file must be called pgbouncer.ini; if that "
                        "was only edited since its last reload, repeat this command",
                        parent_of(before["conffile"])));
    }
    co_return Result<void>{};
}

// Loading the primary's file proves that the files are installed, and that the role is an administrator. After a
// failure, the pooler has its former file again.
asio::awaitable<Result<void>> take_over(node::PoolerConsole& console, const config::Config& config, Address primary) {
    auto done = co_await console.show_fallback_entry();
    if (!done) co_return done;
    const auto before = co_await console.state();
    if (!before) co_return fail(before.error());
    auto former_settings = co_await console.settings();
    if (!former_settings) co_return fail(former_settings.error());

    done = co_await console.repoint(primary);
    if (!done) co_return done;
    const auto after = co_await console.state();
    if (!after) co_return fail(after.error());

    done = co_await check_settings_are_kept(console, *former_settings);
    if (done) done = check_entries_are_kept(*before, *after, console.pooler());
    if (done) done = co_await node::check_pooler(console, *after, config, node::StrayEntries::all);
    if (!done) (void)co_await console.load((*former_settings)["conffile"]);
    co_return done;
}

}  // namespace

std::vector<PoolerStatus> pooler_statuses(const config::Config& config) {
    operation::BlockingCluster cluster{config};
    if (!config.poolers.empty()) cluster.probe();
    const auto primary = cluster.primary();

    std::vector<PoolerStatus> statuses;
    for (const auto& pooler : config.poolers) {
        auto& status = statuses.emplace_back(PoolerStatus{pooler});
        node::PoolerConsole console{cluster.executor(), config, pooler};
        const auto usable = cluster.run(console.state()).and_then([&](const node::PoolerState& state) {
            status.route = node_at(config, state.route);
            status.is_paused = state.paused_by_pgcm;
            status.pool_mode = cluster.run(console.setting("pool_mode")).value_or("");
            return cluster.run(node::check_pooler(console, state, config, node::StrayEntries::all));
        });
        if (!usable)
            status.problem = usable.error();
        else if (primary && status.route != primary->str())
            status.problem = Error{ErrorCode::failed, "it does not point at the primary " + primary->str(),
                                   "check that the primary's agent or timer runs"};
    }
    return statuses;
}

Result<MembersRequest> request_to_add(const config::Config& config, const config::Pooler& pooler, bool dry_run) {
    if (auto free = check_not_in_file(config, pooler.name); !free) return fail(free.error());
    const auto host = pooler.conninfo.get("host").value_or(pooler.conninfo.get("hostaddr").value_or(""));
    if (host.empty() || host.front() == '/')
        return fail(ErrorCode::usage, "the connection string names no host that all nodes reach",
                    "write \"host=... port=6432\"");
    // The second PAUSE would fail, and with it every planned change.
    for (const auto& other : config.poolers)
        if (other.name != pooler.name && node::pooler_address(other) == node::pooler_address(pooler))
            return fail(ErrorCode::usage, "pooler " + other.name.str() + " has this address", "pgcm pooler list");

    auto with_pooler = config;
    with_pooler.poolers.push_back(pooler);
    if (const auto storable = config::members_of(with_pooler, {}); !storable) return fail(storable.error());

    operation::BlockingCluster cluster{config};
    cluster.probe();
    const auto primary = cluster.primary();
    if (!primary) return fail(primary.error());

    node::PoolerConsole console{cluster.executor(), config, pooler};
    auto done = cluster.run(node::check_single_process(console, config));
    if (done && !dry_run) done = cluster.run(take_over(console, config, node::client_address(*config.find(*primary))));
    if (!done) return fail(done.error());
    return pooler_change("add pooler " + pooler.name.str(), pooler.name, pooler);
}

asio::awaitable<std::optional<MissingPoolerFile>> find_missing_pooler_file(const config::Config& before,
                                                                           const config::Config& after) {
    const auto executor = co_await asio::this_coro::executor;
    std::optional<MissingPoolerFile> unverified;
    for (const auto& node : after.nodes) {
        const auto address = node::client_address(node);
        const auto* old = before.find(node.name);
        if (!node.needs_routes() || (old != nullptr && old->needs_routes() && node::client_address(*old) == address))
            continue;

        for (const auto& pooler : after.poolers) {
            node::PoolerConsole console{executor, after, pooler};
            const auto state = co_await console.state();
            if (!state && !after.is_passive_site(pooler.site))
                unverified = MissingPoolerFile{pooler.name, node.name, false};
            // Until its file is there, the node's agent reports not_routed.
            if (state && !state->is_managed && !std::ranges::contains(state->nodes, address))
                co_return MissingPoolerFile{pooler.name, node.name, true};
        }
    }
    co_return unverified;
}

Result<MembersRequest> request_to_remove(const config::Config& config, const NodeName& pooler) {
    if (!std::ranges::contains(config.poolers, pooler, &config::Pooler::name))
        return fail(ErrorCode::usage, pooler.str() + " is not a pooler of the cluster", "pgcm pooler list");
    return check_not_in_file(config, pooler).transform([&] {
        return pooler_change("remove pooler " + pooler.str(), pooler, {});
    });
}

}  // namespace pgcm::commands
