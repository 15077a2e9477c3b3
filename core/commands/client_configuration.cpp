#include "commands/client_configuration.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <boost/algorithm/string/replace.hpp>
#include <cctype>

#include "commands/routes/haproxy_servers.hpp"
#include "node/pooler/console.hpp"
#include "node/pooler/files.hpp"
#include "output/units.hpp"

namespace pgcm::commands {
namespace {

constexpr std::string_view haproxy_template =
    R"(# Written by `pgcm config haproxy`. pgcm-routes maintains the servers of the sections with a `# pgcm:` comment.
global
    maxconn 1000
    user haproxy
    group haproxy
    # Check all servers at once after a start.
    max-spread-checks 1

defaults
    mode tcp
    option tcpka
    timeout connect 2s
    timeout client 1d
    timeout server 1d
    timeout check 2s
    # A name that does not resolve leaves its server down until the next reload.
    default-server init-addr libc,none

listen primary
    bind {}
    option httpchk GET /primary
    http-check expect status 200
    # After a start every server counts as up until its first check.
    tcp-request connection reject unless {{ nbsrv(primary) eq 1 }}
    # There is no other server, and a retry would keep the client from the next primary for a second.
    retries 0
    # `inter` must exceed the round trip to the nodes.
    default-server inter 250ms fall 3 rise 1 on-marked-down shutdown-sessions
    # The process from before a reload checks nothing, so only TCP can end its sessions with a dead host.
    srvtcpka-idle 5s
    srvtcpka-intvl 5s
{}
listen standbys
    bind {}
    balance leastconn
    option redispatch 1
    option httpchk GET /replica?lag=16MB&replication_state=streaming
    http-check expect status 200
    # A standby that lags gets no new sessions, and keeps those it has. Those of a dead host end after 5 s.
    srvtcpka-idle 2s
    srvtcpka-intvl 1s
    default-server inter 500ms fall 2 rise 1
{})";

// Long enough for a second keepalive after one was lost. A client then waits for connect_timeout too, if it tries the
// dead host first.
constexpr milliseconds server_tcp_timeout = 2500ms;
// Behind a paused pooler, the first login of a pool waits.
constexpr milliseconds pooler_tcp_timeout = 10s;
constexpr std::int64_t longest_connect_timeout = 10;

std::string percent_encoded(const std::string& text) {
    std::string encoded;
    for (const char c : text) {
        const auto byte = static_cast<unsigned char>(c);
        const bool is_plain = std::isalnum(byte) != 0 || std::string_view{"-._~"}.find(c) != std::string_view::npos;
        encoded += is_plain ? std::string{c} : fmt::format("%{:02X}", byte);
    }
    return encoded;
}

// Clients try the hosts in their order, and each dead one costs them a timeout.
template <class Server>
std::vector<Server> nearest_first(std::vector<Server> servers, const config::Config& config, const std::string& site) {
    std::ranges::stable_sort(servers, {}, [&](const Server& server) {
        return std::pair{!site.empty() && server.site != site, config.is_passive_site(server.site)};
    });
    return servers;
}

// A node in maintenance stays in the list for the primary, because a connection string outlives the maintenance.
std::vector<Address> addresses_for(const config::Config& config, const DsnRequest& request) {
    if (request.via) return {*request.via};

    const auto target = request.target;
    std::vector<Address> addresses;
    if (target == DsnTarget::poolers) {
        for (const auto& pooler : nearest_first(config.poolers, config, request.site))
            addresses.push_back(node::pooler_address(pooler));
        return addresses;
    }
    for (const auto& node : nearest_first(config.nodes, config, request.site)) {
        const bool fits = target == DsnTarget::primary ? node.can_lead() : node.takes_readers() && node.delay == 0ms;
        if (fits) addresses.push_back(node::client_address(node));
    }
    return addresses;
}

postgres::Conninfo libpq_options(const DsnRequest& request, const std::string& sslmode) {
    const auto timeout =
        request.tcp_timeout.value_or(request.target == DsnTarget::poolers ? pooler_tcp_timeout : server_tcp_timeout);
    const std::int64_t seconds = std::chrono::floor<std::chrono::seconds>(timeout).count();
    const auto keepalive_period = std::to_string(std::max<std::int64_t>(seconds / 3, 1));

    postgres::Conninfo options;
    if (request.target != DsnTarget::poolers)
        options.set("target_session_attrs", request.target == DsnTarget::primary ? "read-write" : "prefer-standby");
    options.set("connect_timeout", std::to_string(std::min(seconds, longest_connect_timeout)));
    options.set("tcp_user_timeout", std::to_string(timeout.count()));
    options.set("keepalives_idle", keepalive_period).set("keepalives_interval", keepalive_period);
    return options.set("keepalives_count", "2").set("sslmode", sslmode);
}

using UriOptions = std::vector<std::pair<std::string, std::string>>;

// Named prepared statements need PgBouncer 1.21.
UriOptions jdbc_options(const DsnRequest& request, const std::string& sslmode) {
    constexpr std::array server_types{"primary", "preferSecondary", ""};  // by DsnTarget
    const bool is_pooled = request.target == DsnTarget::poolers;
    return {{"targetServerType", server_types.at(static_cast<std::size_t>(request.target))},
            {"loadBalanceHosts", request.target == DsnTarget::primary ? "" : "true"},
            {"connectTimeout", is_pooled ? "10" : "2"},
            {"tcpKeepAlive", "true"},
            {"prepareThreshold", is_pooled ? "0" : ""},
            {"sslmode", sslmode}};
}

// asyncpg sends every option that it does not know to the server, as a setting. It knows target_session_attrs from 0.28
// on, and needs it only to choose among the nodes.
UriOptions asyncpg_options(const DsnRequest& request, const postgres::Conninfo& libpq) {
    return {{"target_session_attrs", request.via ? "" : libpq.get("target_session_attrs").value_or("")},
            {"sslmode", libpq.get("sslmode").value_or("")}};
}

std::string uri_of(std::string_view scheme, const std::vector<Address>& addresses, const DsnRequest& request,
                   UriOptions options) {
    if (!request.user.empty()) options.emplace_back("user", request.user);
    std::erase_if(options, [](const auto& option) { return option.second.empty(); });
    const auto assignment = [](const auto& option) { return option.first + "=" + percent_encoded(option.second); };
    const auto authority = [](const Address& address) {
        return bracketed({boost::replace_all_copy(percent_encoded(address.host), "%3A", ":"), address.port});
    };
    return fmt::format("{}://{}/{}{}{}", scheme, output::joined(addresses, authority, ","),
                       percent_encoded(request.dbname), options.empty() ? "" : "?",
                       output::joined(options, assignment, "&"));
}

// The port at which other hosts reach the health checks.
Result<std::string> health_port(const config::Config& config) {
    const auto is_loopback = [](const std::string& host) {
        return host.starts_with("127.") || host.starts_with("localhost") || host.starts_with("[::1]");
    };
    const bool is_local_cluster = is_loopback(bracketed(node::client_address(config.nodes.front())));
    for (const auto& entry : config.serve.listen)
        if (!entry.starts_with("unix:") && (is_local_cluster || !is_loopback(entry)))
            return entry.substr(entry.rfind(':') + 1);
    return fail(ErrorCode::refused, "HAProxy could not reach the health checks: serve.listen has no network address",
                "on every node, set listen = \"0.0.0.0:9889\" in [serve], and run: sudo systemctl reload pgcm-watch");
}

}  // namespace

std::string bracketed(const Address& address) {
    const bool is_ipv6 = address.host.contains(':');
    return is_ipv6 ? fmt::format("[{}]:{}", address.host, address.port)
                   : fmt::format("{}:{}", address.host, address.port);
}

Result<std::string> client_dsn(const config::Config& config, const DsnRequest& request, DsnFormat format) {
    const auto addresses = addresses_for(config, request);
    if (config.poolers.empty() && request.target == DsnTarget::poolers)
        return fail(ErrorCode::usage, "the cluster has no pooler", "pgcm pooler add NAME CONNINFO");
    if (!request.site.empty())
        if (auto known = config::check_site_exists(config, request.site); !known) return fail(known.error());
    if (addresses.empty()) return fail(ErrorCode::usage, "no node takes readers", "pgcm alter NODE reads=true");

    const auto& example =
        request.target == DsnTarget::poolers ? config.poolers.front().conninfo : config.nodes.front().conninfo;
    const auto sslmode = example.get("sslmode").value_or("");
    const auto options = libpq_options(request, sslmode);
    if (format == DsnFormat::uri) return uri_of("postgresql", addresses, request, options.pairs());
    if (format == DsnFormat::jdbc) return uri_of("jdbc:postgresql", addresses, request, jdbc_options(request, sslmode));
    if (format == DsnFormat::asyncpg)
        return uri_of("postgresql", addresses, request, asyncpg_options(request, options));

    postgres::Conninfo conninfo;
    conninfo.set("host", output::joined(
                             addresses, [](const Address& address) { return address.host; }, ","));
    conninfo.set("port", output::joined(
                             addresses, [](const Address& address) { return std::to_string(address.port); }, ","));
    return conninfo.set("dbname", request.dbname).set("user", request.user).merge(options).str();
}

Result<std::string> haproxy_configuration(const config::Config& config, const Address& bind) {
    const auto port = health_port(config);
    if (!port) return fail(port.error());

    auto primaries = "    " + haproxy_marker(HaproxyPool::primary, config) + "\n";
    auto standbys = "    " + haproxy_marker(HaproxyPool::standbys, config) + "\n";
    std::vector<std::string> names;
    for (const auto& node : config.nodes) {
        const auto name = names.emplace_back(haproxy_name(node.name.str(), names));
        const auto line = fmt::format("    server {} {} check port {}{}", name, bracketed(node::client_address(node)),
                                      *port, config.serve.cert.empty() ? "" : " check-ssl verify none");
        // HAProxy 2.6 ignores tcp-ut in default-server.
        if (node.can_lead()) primaries += line + " tcp-ut 30s\n";
        standbys += line + " tcp-ut 5s\n";
    }
    const Address next{bind.host, static_cast<std::uint16_t>(bind.port + 1)};
    return fmt::format(haproxy_template, bracketed(bind), primaries, bracketed(next), standbys);
}

}  // namespace pgcm::commands
