#include "node/pooler/checks.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <boost/asio/this_coro.hpp>
#include <list>
#include <random>

namespace pgcm::node {
namespace {

// Two processes go unnoticed once in 2^15 checks.
constexpr int shared_port_test_sessions = 16;

// The name itself, and what it resolves to.
boost::asio::awaitable<std::vector<std::string>> aliases_of(std::string host, postgres::Resolver& resolver) {
    const auto resolved = co_await resolver.resolve_all(host, 1s);
    auto aliases = resolved.value_or(postgres::Resolver::Addresses{});
    aliases.push_back(host);
    co_return aliases;
}

bool lists_entry(const std::string& list, const std::string& name) {
    return list.contains("," + name + ",");
}

// The console does not tell an entry from a database of "*". If "*" follows, a later entry therefore shows only after
// the primary has left it.
bool may_stay_behind(const PoolerDatabase& database, const PoolerState& state, StrayEntries stray) {
    if (lists_entry(state.following, database.name) || lists_entry(state.staying, database.name)) return false;
    if (database.address != state.route) return stray == StrayEntries::all && !lists_entry(state.staying, "*");
    return !state.following.empty() && !lists_entry(state.following, "*") && !lists_entry(state.staying, "*");
}

// PgBouncer applies each entry as it reads it. After an error in pgbouncer.ini, the site's entries have the hosts of
// that file, because the node's file includes it before it overrides them.
Result<void> check_last_reload(const PoolerState& state, const config::Pooler& pooler) {
    for (const auto& database : state.databases)
        if (lists_entry(state.following, database.name) && database.address != state.route)
            return fail(ErrorCode::refused,
                        fmt::format("the entry {} of pooler {} has left the primary, because a reload has failed",
                                    database.name, pooler.name.str()),
                        "correct the error that PgBouncer's log names, and reload it");
    return {};
}

}  // namespace

boost::asio::awaitable<std::vector<NodeName>> nodes_at(Address address, const config::Config& config,
                                                       postgres::Resolver& resolver) {
    std::vector<std::string> aliases;
    for (const auto& host : postgres::split(address.host, ',')) {
        if (host.empty()) continue;
        const auto more = co_await aliases_of(host, resolver);
        aliases.insert(aliases.end(), more.begin(), more.end());
    }

    std::vector<NodeName> nodes;
    for (const auto& node : config.nodes) {
        bool matches = false;
        for (const auto& own : node.conninfo.addresses()) {
            if (own.port != address.port) continue;
            auto names = co_await aliases_of(own.host, resolver);
            names.push_back(node.name.str());
            matches = matches || std::ranges::find_first_of(names, aliases) != names.end();
        }
        if (matches) nodes.push_back(node.name);
    }
    co_return nodes;
}

Result<void> check_pooler_files(const PoolerState& state, const config::Pooler& pooler, const config::Config& config) {
    for (const auto& node : config.nodes) {
        if (!node.can_lead() || std::ranges::contains(state.nodes, client_address(node))) continue;

        std::string hint = pooler_files_hint;
        if (node.nofailover) hint += "; then allow its promotion: pgcm alter " + node.name.str() + " nofailover=false";
        return fail(ErrorCode::refused,
                    fmt::format("pooler {} has not loaded a file for node {}", pooler.name.str(), node.name.str()),
                    hint);
    }
    return {};
}

boost::asio::awaitable<Result<void>> check_single_process(PoolerConsole& console, const config::Config& config) {
    const auto shares_port = co_await console.setting("so_reuseport");
    if (!shares_port) co_return fail(ErrorCode::refused, shares_port.error().what, shares_port.error().hint);
    if (*shares_port != "1") co_return Result<void>{};

    const auto executor = co_await boost::asio::this_coro::executor;
    const auto name = fmt::format("pgcm-check-{}", std::random_device{}());
    std::list<PoolerConsole> sessions;
    for (int opened = 1; opened <= shared_port_test_sessions; ++opened) {
        auto& session = sessions.emplace_back(executor, config, console.pooler(), name);
        const auto seen = co_await session.count_sessions(name);
        if (!seen) co_return fail(ErrorCode::refused, seen.error().what, seen.error().hint);
        if (*seen < opened)
            co_return fail(ErrorCode::refused,
                           fmt::format("several processes share the address of pooler {} by so_reuseport, and only "
                                       "one of them would follow the primary",
                                       console.pooler().name.str()),
                           "give each process a second listen_addr of its own, and add each by that address");
    }
    co_return Result<void>{};
}

boost::asio::awaitable<Result<void>> check_pooler(PoolerConsole& console, PoolerState state,
                                                  const config::Config& config, StrayEntries stray) {
    auto done = co_await check_single_process(console, config);
    if (done) done = check_pooler_files(state, console.pooler(), config);
    if (done) done = check_last_reload(state, console.pooler());
    if (!done) co_return done;

    for (const auto& database : state.databases) {
        if (!may_stay_behind(database, state, stray)) continue;
        const auto nodes = co_await nodes_at(database.address, config, console.resolver());
        if (nodes.empty()) continue;
        co_return fail(ErrorCode::refused,
                       fmt::format("the entry {} of pooler {} names node {} and does not follow the primary",
                                   database.name, console.pooler().name.str(), nodes.front().str()),
                       std::string{pooler_files_hint} + "; add --keep for an entry that is meant to stay");
    }
    co_return done;
}

}  // namespace pgcm::node
