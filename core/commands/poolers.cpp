#include "commands/poolers.hpp"

#include <fmt/format.h>

#include "agent/pooler/console.hpp"
#include "commands/blocking_cluster.hpp"
#include "config/transition.hpp"

namespace pgcm::commands {
namespace {

std::string node_at(const config::Config& config, const Address& address) {
    const auto node = std::ranges::find(config.nodes, address, agent::client_address);
    return node != config.nodes.end() ? node->name.str() : fmt::format("{}:{}", address.host, address.port);
}

MembersRequest pooler_change(const std::string& action, NodeName name, std::optional<config::Pooler> added) {
    const auto edit = [name = std::move(name),
                       added = std::move(added)](config::Members members) -> Result<config::Members> {
        auto poolers = config::poolers_of(members);
        std::erase_if(poolers, [&](const config::Pooler& pooler) { return pooler.name == name; });
        if (added) poolers.push_back(*added);
        return config::with_poolers(std::move(members), poolers);
    };
    return {.reconfigures = {{action, edit}}};
}

Result<void> check_not_in_file(const config::Config& config, const NodeName& name) {
    const auto known = std::ranges::find(config.poolers, name, &config::Pooler::name);
    if (known == config.poolers.end() || known->of_cluster) return {};
    return fail(ErrorCode::usage, fmt::format("pooler {} is in {}", name.str(), config.path),
                "edit its [[pooler]] on every node, and run: sudo systemctl reload pgcm-watch");
}

}  // namespace

std::vector<PoolerStatus> pooler_statuses(const config::Config& config) {
    BlockingCluster cluster{config};
    if (!config.poolers.empty()) cluster.probe();
    const auto primary = cluster.primary();

    std::vector<PoolerStatus> statuses;
    for (const auto& pooler : config.poolers) {
        auto& status = statuses.emplace_back(PoolerStatus{pooler});
        agent::PoolerConsole console{cluster.executor(), config, pooler};
        const auto usable = cluster.run(console.state()).and_then([&](const agent::PoolerState& state) {
            status.route = node_at(config, state.route);
            status.is_paused = state.paused_by_pgcm;
            status.pool_mode = cluster.run(console.setting("pool_mode")).value_or("");
            return agent::check_pooler_files(state, pooler, config);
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
        if (other.name != pooler.name && agent::pooler_address(other) == agent::pooler_address(pooler))
            return fail(ErrorCode::usage, "pooler " + other.name.str() + " has this address", "pgcm pooler list");

    auto with_pooler = config;
    with_pooler.poolers.push_back(pooler);
    if (const auto storable = config::members_of(with_pooler, {}); !storable) return fail(storable.error());

    BlockingCluster cluster{config};
    cluster.probe();
    const auto primary = cluster.primary();
    if (!primary) return fail(primary.error());

    // Loading the primary's file proves that the files are installed, and that the role is an administrator.
    agent::PoolerConsole console{cluster.executor(), config, pooler};
    auto state = cluster.run(console.state());
    if (state && !dry_run)
        state = cluster.run(console.repoint(agent::client_address(*config.find(*primary)))).and_then([&] {
            return cluster.run(console.state());
        });
    if (!state) return fail(state.error());
    if (!dry_run)
        if (auto complete = agent::check_pooler_files(*state, pooler, config); !complete) return fail(complete.error());
    return pooler_change("add pooler " + pooler.name.str(), pooler.name, pooler);
}

Result<MembersRequest> request_to_remove(const config::Config& config, const NodeName& pooler) {
    if (std::ranges::count(config.poolers, pooler, &config::Pooler::name) == 0)
        return fail(ErrorCode::usage, pooler.str() + " is not a pooler of the cluster", "pgcm pooler list");
    return check_not_in_file(config, pooler).map([&] {
        return pooler_change("remove pooler " + pooler.str(), pooler, {});
    });
}

}  // namespace pgcm::commands
