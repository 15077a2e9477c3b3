#include "commands/fleet.hpp"

#include <fmt/format.h>

#include <boost/asio/co_spawn.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/this_coro.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <set>

#include "config/load.hpp"
#include "failover/alerts.hpp"
#include "failover/membership/members.hpp"
#include "failover/membership/recovery.hpp"
#include "failover/rules.hpp"
#include "monitor/host_watch.hpp"
#include "monitor/observer.hpp"
#include "os/files.hpp"
#include "output/units.hpp"

namespace pgcm::commands {
namespace {

namespace asio = boost::asio;

// One thread does all TLS and SCRAM handshakes. Hundreds at once would all miss their deadline, and healthy clusters
// would look unreachable.
constexpr std::size_t clusters_per_batch = 32;
constexpr milliseconds batch_interval = 500ms;

// In place of the default probe_timeout, so that the table is there within a second even if a host is silent. TCP
// repeats a lost SYN only after a second.
constexpr milliseconds status_probe_timeout = 800ms;
constexpr int membership_timeout_factor = 5;

void rethrow_fleet_bug(const std::exception_ptr& bug) {
    if (bug) std::rethrow_exception(bug);
}

asio::awaitable<void> probe_disk(const config::Config& config, std::optional<server::DiskUse>& disk) {
    disk = co_await monitor::ask_disk(config);
}

// On a host without a node, the password file that the members use may not exist. libpq then gets its default one.
void drop_missing_passfiles(config::Config& config) {
    const auto drop = [](config::Conninfo& conninfo) {
        const auto path = conninfo.get("passfile");
        if (path && refusal(*path, to_read)) conninfo.set("passfile", "");
    };
    if (config.local) return;
    for (auto& node : config.nodes) drop(node.conninfo);
    for (auto& witness : config.witnesses) drop(witness.conninfo);
}

bool probes_the_same(const config::Config& one, const config::Config& other) {
    return one.nodes == other.nodes && one.witnesses == other.witnesses && one.lease.etcd == other.lease.etcd &&
           one.policy.quorum == other.policy.quorum;
}

bool has_late_server(const View& view) {
    const auto is_late = [](const Observation& server) { return server.reach == Reach::stalled; };
    return std::ranges::any_of(view.nodes, is_late) || std::ranges::any_of(view.copies, is_late) ||
           std::ranges::any_of(view.witnesses, is_late);
}

// With enough time for a busy host. Returns the configuration with a newer membership, if this probe finds one.
asio::awaitable<std::optional<config::Config>> probe_again(config::Config config, const Clock& clock, View& view,
                                                           milliseconds slowest) {
    config.policy.probe_timeout = std::max(config.policy.probe_timeout, 2 * slowest);
    const auto executor = co_await asio::this_coro::executor;
    monitor::Observer observer(executor, config, clock);
    co_await observer.prober().look_once(false);
    view = observer.view();
    co_return co_await load_newer_membership(config, view, observer.prober());
}

// `policy` becomes that of the current membership. `slowest`: the longest successful probe of all clusters so far.
asio::awaitable<void> probe_servers(const config::Config& config, const Clock& clock, View& view, Policy& policy,
                                    milliseconds& slowest) {
    const auto executor = co_await asio::this_coro::executor;
    monitor::Observer observer(executor, config, clock);
    co_await observer.prober().look_once(false);
    view = observer.view();
    for (const auto* node : view.servers())
        if (node->reach == Reach::accepting) slowest = std::max(slowest, std::chrono::ceil<milliseconds>(node->took));

    auto newer = co_await load_newer_membership(config, view, observer.prober());
    const auto current = std::move(newer).value_or(config);
    policy = current.policy;
    // If other answers were nearly late too, this host is busy, which is no problem of the cluster. Otherwise a second
    // probe of a frozen server would only hold up the table.
    const bool host_is_busy = slowest > config.policy.probe_timeout * 2 / 3;
    if ((has_late_server(view) && host_is_busy) || !probes_the_same(config, current)) {
        // If the first probe reached no server, only the second one finds the membership.
        const auto newest = co_await probe_again(current, clock, view, slowest);
        if (!newest) co_return;
        policy = newest->policy;
        if (!probes_the_same(current, *newest)) co_await probe_again(*newest, clock, view, slowest);
    } else if (std::ranges::any_of(failover::assess(view, policy), failover::is_caused_by_reload, &Alert::code)) {
        asio::steady_timer pause(executor, 100ms);
        co_await pause.async_wait(asio::use_awaitable);
        co_await observer.prober().look_once(false);
        view = observer.view();
    }
}

asio::awaitable<void> probe_cluster(const config::Config& config, const Clock& clock, output::FleetRow& row,
                                    milliseconds& slowest) {
    output::ProbedCluster probed;
    Policy policy;
    std::optional<server::DiskUse> disk;
    std::vector<asio::awaitable<void>> probes;
    probes.push_back(probe_disk(config, disk));
    probes.push_back(probe_servers(config, clock, probed.view, policy, slowest));
    co_await monitor::side_by_side(std::move(probes));

    probed.alerts = failover::assess(probed.view, policy);
    if (const auto full = disk ? monitor::alert_of(*disk, config.local) : std::nullopt) {
        // The agent's report of it has no figures.
        std::erase_if(probed.alerts,
                      [&](const Alert& alert) { return alert.code == full->code && alert.node == full->node; });
        probed.alerts.push_back(*full);
    }
    std::stable_sort(probed.alerts.begin(), probed.alerts.end(),
                     [](const Alert& a, const Alert& b) { return a.severity > b.severity; });
    probed.verdict = failover::verdict(probed.view, probed.alerts);
    row.probed = std::make_shared<const output::ProbedCluster>(std::move(probed));
}

}  // namespace

Result<FleetEntries> load_fleet(const std::string& directory) {
    auto entries = config::load_directory(directory);
    if (!entries) return entries;
    if (entries->empty())
        return fail(ErrorCode::usage, "directory " + directory + " has no configuration of a cluster",
                    "put a file NAME.toml there for each cluster");

    // Different file names may look the same once they are printable, and a metric must not have a sample twice.
    std::set<std::string> names;
    for (auto& entry : *entries) {
        const auto printable = output::printable(entry.name);
        entry.name = printable;
        for (int number = 2; entry.name.empty() || !names.insert(entry.name).second; ++number)
            entry.name = fmt::format("{}#{}", printable, number);
        if (entry.config) drop_missing_passfiles(*entry.config);
    }
    return entries;
}

asio::awaitable<std::optional<config::Config>> load_newer_membership(const config::Config& config, const View& view,
                                                                     monitor::Prober& prober) {
    const auto* source = failover::recovery_after(config.policy.members, view);
    if (source == nullptr) source = failover::newest_list(view, config.policy);
    if (source == nullptr || config.find(source->node) == nullptr) co_return std::nullopt;

    // That server has just answered, and without the membership the cluster would be judged by an outdated file.
    const auto text =
        co_await prober.read_membership(source->node, membership_timeout_factor * config.policy.probe_timeout);
    const auto members = config::read_setting(text);
    if (!members || members->edition <= config.policy.members) co_return std::nullopt;

    auto loaded = config::load(config.path, config::host_identity(), members);
    if (!loaded) co_return std::nullopt;
    drop_missing_passfiles(*loaded);
    loaded->policy.probe_timeout = config.policy.probe_timeout;
    co_return std::move(*loaded);
}

output::Fleet fleet_rows(const FleetEntries& entries) {
    output::Fleet rows;
    for (const auto& entry : entries) {
        auto& row = rows.emplace_back(output::FleetRow{entry.name, entry.path});
        if (entry.config)
            row.cluster = entry.config->cluster;
        else
            row.error = entry.config.error();
    }
    return rows;
}

asio::awaitable<void> start_for_each(const FleetEntries& entries,
                                     std::function<asio::awaitable<void>(std::size_t)> task) {
    const auto executor = co_await asio::this_coro::executor;
    asio::steady_timer pause(executor);
    std::size_t started = 0;
    for (std::size_t i = 0; i < entries.size(); ++i) {
        if (!entries[i].config) continue;
        if (started > 0 && started % clusters_per_batch == 0) {
            pause.expires_after(batch_interval);
            co_await pause.async_wait(asio::use_awaitable);
        }
        asio::co_spawn(executor, task(i), rethrow_fleet_bug);
        ++started;
    }
}

output::Fleet probe_fleet(FleetEntries entries, std::optional<milliseconds> timeout, const Clock& clock) {
    for (auto& entry : entries) {
        if (!entry.config) continue;
        auto& own = entry.config->policy.probe_timeout;
        own = timeout.value_or(own == Policy{}.probe_timeout ? status_probe_timeout : own);
    }

    auto rows = fleet_rows(entries);
    milliseconds slowest{0};
    asio::io_context io{1};
    const auto probe = [&](std::size_t i) { return probe_cluster(*entries[i].config, clock, rows[i], slowest); };
    asio::co_spawn(io, start_for_each(entries, probe), rethrow_fleet_bug);
    io.run();
    output::sort_worst_first(rows);
    return rows;
}

}  // namespace pgcm::commands
