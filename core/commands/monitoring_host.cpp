#include "commands/monitoring_host.hpp"

#include <fmt/format.h>

#include <boost/algorithm/string/replace.hpp>
#include <boost/algorithm/string/trim.hpp>
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/ip/network_v4.hpp>
#include <boost/asio/ip/network_v6.hpp>

#include "commands/fleet.hpp"
#include "config/etcd.hpp"
#include "config/members.hpp"
#include "config/sources.hpp"
#include "config/values.hpp"
#include "operation/blocking_cluster.hpp"

namespace pgcm::commands {
namespace {

// The other sections are about a host's own server.
bool is_needed_to_monitor(const config::Entry& entry, const config::Config& config) {
    const auto section = entry.label.substr(0, entry.label.find('.'));
    if (entry.value.empty() || entry.label == "cluster.local" || entry.label == "node.local_conninfo") return false;
    if (section == "node" || section == "witness") return true;

    // The monitor reads the cluster-wide keys from the cluster, and a copy would outlive `pgcm config unset`.
    const auto source = config.sources.given.find(entry.path());
    const bool is_in_file = source != config.sources.given.end() && source->second == config::Source::file;
    const auto sections = {"cluster", "timing", "failover", "lease", "conflict", "sync"};
    return is_in_file && entry.label != "lease.watchdog" && std::ranges::contains(sections, section);
}

Result<std::string> password_for(operation::BlockingCluster& cluster, const postgres::Conninfo& conninfo,
                                 const NodeName& voter) {
    postgres::Session session{cluster.executor(), cluster.resolver()};
    const auto opened =
        cluster.run(session.connect(conninfo, std::max<milliseconds>(cluster.config().policy.probe_timeout, 5s)));
    if (!opened) return fail(postgres::to_error(opened.error(), "could not log in to " + voter.str()));
    return session.password();
}

// As TOML, with the passwords that entries_of() masks.
std::string monitoring_sections(const config::Config& config, bool only_members) {
    std::string text, header;
    for (auto entry : config::entries_of(config)) {
        if (!is_needed_to_monitor(entry, config) || (only_members && !entry.index)) continue;
        if (entry.label == "node.conninfo")
            entry.value = config::toml_string(config.nodes.at(*entry.index).conninfo.str());
        if (entry.label == "witness.conninfo")
            entry.value = config::toml_string(config.witnesses.at(*entry.index).conninfo.str());

        const auto dot = entry.label.find('.');
        const auto section = entry.label.substr(0, dot);
        if (const auto place = entry.path().substr(0, entry.path().find('.')); std::exchange(header, place) != place)
            text += entry.index ? fmt::format("\n[[{}]]\n", section) : fmt::format("\n[{}]\n", section);
        text += fmt::format("{} = {}\n", entry.label.substr(dot + 1), entry.value);
    }
    return text;
}

asio::awaitable<void> probe_with_membership(CurrentCluster& current, const Clock& clock, bool with_inventory) {
    const auto executor = co_await asio::this_coro::executor;
    const auto written = current.config;
    monitor::Observer observer(executor, written, clock);
    const auto began = clock.now();
    co_await observer.prober().look_once(with_inventory);
    const auto first_probe = clock.now() - began;

    auto stored = co_await load_newer_membership(written, observer.view(), observer.prober());
    if (!stored) {
        co_await observer.confirm(with_inventory, clock.now() + 1s, first_probe);
        current.view = observer.view();
        co_return;
    }
    current.config = std::move(*stored);
    monitor::Observer again(executor, current.config, clock);
    co_await again.look(with_inventory);
    current.view = again.view();
}

}  // namespace

Result<std::string> monitoring_configuration(const config::Config& config) {
    // Roles replicate, so any node tells the password of all. The local socket may need none.
    auto remote = config;
    remote.local.reset();
    operation::BlockingCluster cluster{remote};
    Result<std::string> password = fail("there is no node");
    for (const auto& node : remote.nodes)
        if (!password) password = password_for(cluster, remote.reach(node), node.name);
    if (!password) return fail(password.error());

    for (auto& node : remote.nodes) node.conninfo.set("passfile", "").set("password", *password);
    for (auto& witness : remote.witnesses) {
        const auto own_password = password_for(cluster, remote.reach(witness), witness.name);
        if (!own_password) return fail(own_password.error());
        witness.conninfo.set("passfile", "").set("password", *own_password);
    }
    return "# For `pgcm status` and `pgcm serve` on a host without a node. It has the password of pgcm's role.\n" +
           monitoring_sections(remote, false) + "\n[serve]\nlisten = \"127.0.0.1:9889\"\n";
}

std::string with_current_members(std::string_view text, const config::Config& config) {
    auto others = config::with_members(text, {});
    while (others.contains("\n\n\n")) boost::replace_all(others, "\n\n\n", "\n\n");
    return boost::trim_right_copy(others) + "\n" + monitoring_sections(config, true);
}

Result<std::string> monitoring_hba_entry(const config::Config& config, const std::string& address,
                                         const std::string& host_role) {
    namespace ip = boost::asio::ip;
    const bool is_v6 = address.contains(':');
    const auto network = address.contains('/') ? address : address + (is_v6 ? "/128" : "/32");
    boost::system::error_code error;
    if (is_v6)
        ip::make_network_v6(network, error);
    else
        ip::make_network_v4(network, error);
    if (error || address.contains('%'))
        return fail(ErrorCode::usage, fmt::format("--address: {:?} is not an IP address or network", address),
                    "for example 192.0.2.9 or 192.0.2.0/24");

    const auto login = config.reach(config.nodes.front());
    const auto quoted = [](const std::string& name) { return name == "pgcm" ? name : '"' + name + '"'; };
    const auto* type = login.get("sslmode").value_or("").starts_with("verify") || login.get("sslmode") == "require"
                           ? "hostssl"
                           : "host";
    auto databases = quoted(login.get("dbname").value_or(""));
    auto roles = quoted(login.get("user").value_or("pgcm"));
    if (!host_role.empty()) {
        if (databases != "pgcm") databases += ",pgcm";
        roles += "," + host_role;
    }
    return fmt::format("{} {} {} {} scram-sha-256", type, databases, roles, network);
}

CurrentCluster probe_current_cluster(config::Config config, const Clock& clock, bool with_inventory) {
    CurrentCluster current{std::move(config), {}};
    if (current.config.policy.members != Edition{}) {
        current.view = monitor::look_once(current.config, clock, with_inventory);
        return current;
    }

    asio::io_context io{1};
    asio::co_spawn(io, probe_with_membership(current, clock, with_inventory), [](const std::exception_ptr& bug) {
        if (bug) std::rethrow_exception(bug);
    });
    io.run();
    return current;
}

}  // namespace pgcm::commands
