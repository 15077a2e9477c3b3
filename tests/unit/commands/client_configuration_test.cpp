#include "commands/client_configuration.hpp"

#include <gtest/gtest.h>

#include "../config/sample.hpp"

namespace pgcm::commands {
namespace {

using postgres::Conninfo;

const std::string uri_timeouts =
    "connect_timeout=2&tcp_user_timeout=2500&keepalives_idle=1&keepalives_interval=1&keepalives_count=2";

struct Clients : testing::Test {
    config::Config config = config::parse(config::three_nodes, "f").value();

    Clients() { config.serve.listen = {"0.0.0.0:9889"}; }

    static Conninfo conninfo(std::string_view text) { return Conninfo::parse(text).value(); }
    void add_pooler(std::string_view text) {
        config.poolers.push_back({NodeName::make("app").value(), conninfo(text)});
    }

    std::string dsn(DsnFormat format, const DsnRequest& request = {}) const {
        const auto text = client_dsn(config, request, format);
        return text ? *text : text.error().what;
    }
    std::string hosts(DsnTarget target) const { return conninfo(dsn(DsnFormat::libpq, {target})).get("host").value(); }

    // The lines of HAProxy's configuration that name a proxy or an address.
    std::string proxies(const Address& bind = {"*", 5000}) const {
        const auto text = haproxy_configuration(config, bind);
        if (!text) return std::string{name_of(text.error().code)};
        std::string lines;
        for (const auto& line : postgres::split(*text, '\n'))
            if (line.starts_with("listen") || line.starts_with("    bind") || line.starts_with("    server"))
                lines += line.substr(line.find_first_not_of(' ')) + "\n";
        return lines;
    }
    bool proxies_have(const std::string& line) const { return proxies().find(line + "\n") != std::string::npos; }
};

TEST_F(Clients, find_the_primary) {
    const DsnRequest request{DsnTarget::primary, "shop", "app"};
    EXPECT_EQ(dsn(DsnFormat::libpq, request),
              "host=p1,p2,p3 port=5432,5432,5432 dbname=shop user=app target_session_attrs=read-write "
              "connect_timeout=2 tcp_user_timeout=2500 keepalives_idle=1 keepalives_interval=1 keepalives_count=2");
    EXPECT_EQ(
        dsn(DsnFormat::uri, request),
        "postgresql://p1:5432,p2:5432,p3:5432/shop?target_session_attrs=read-write&" + uri_timeouts + "&user=app");
    EXPECT_EQ(dsn(DsnFormat::jdbc, request),
              "jdbc:postgresql://p1:5432,p2:5432,p3:5432/shop?targetServerType=primary&connectTimeout=2"
              "&tcpKeepAlive=true&user=app");
    EXPECT_EQ(dsn(DsnFormat::asyncpg, request),
              "postgresql://p1:5432,p2:5432,p3:5432/shop?target_session_attrs=read-write&user=app");
}

TEST_F(Clients, of_a_load_balancer_get_its_address) {
    const DsnRequest request{.via = Address{"lb", 5000}};
    EXPECT_EQ(dsn(DsnFormat::uri, request), "postgresql://lb:5000/?target_session_attrs=read-write&" + uri_timeouts);
    EXPECT_EQ(dsn(DsnFormat::asyncpg, request), "postgresql://lb:5000/");
}

TEST_F(Clients, may_wait_longer_for_a_silent_server_but_not_for_a_dead_host) {
    EXPECT_TRUE(dsn(DsnFormat::libpq, {.tcp_timeout = 60s})
                    .ends_with("connect_timeout=10 tcp_user_timeout=60000 keepalives_idle=20 keepalives_interval=20 "
                               "keepalives_count=2"));
}

TEST_F(Clients, that_read_prefer_standbys) {
    EXPECT_EQ(dsn(DsnFormat::uri, {DsnTarget::readers}),
              "postgresql://p1:5432,p2:5432,p3:5432/?target_session_attrs=prefer-standby&" + uri_timeouts);
    EXPECT_EQ(dsn(DsnFormat::jdbc, {DsnTarget::readers}),
              "jdbc:postgresql://p1:5432,p2:5432,p3:5432/"
              "?targetServerType=preferSecondary&loadBalanceHosts=true&connectTimeout=2&tcpKeepAlive=true");
}

TEST_F(Clients, get_only_the_nodes_that_can_serve_them) {
    config.nodes[1].maintenance = "new disk";
    config.nodes[2].votes = false;
    EXPECT_EQ(hosts(DsnTarget::primary), "p1,p2");
    EXPECT_EQ(hosts(DsnTarget::readers), "p1,p3");

    config.nodes[2].delay = 1h;
    EXPECT_EQ(hosts(DsnTarget::readers), "p1");

    config.nodes[0].reads = false;
    EXPECT_EQ(dsn(DsnFormat::libpq, {DsnTarget::readers}), "no node takes readers");
}

TEST_F(Clients, of_poolers_get_their_addresses_and_sslmode) {
    EXPECT_EQ(dsn(DsnFormat::libpq, {DsnTarget::poolers}), "the cluster has no pooler");

    add_pooler("host=b1 sslmode=require user=admin password=secret");
    add_pooler("host=b2 port=7000");
    EXPECT_EQ(dsn(DsnFormat::libpq, {DsnTarget::poolers}),
              "host=b1,b2 port=6432,7000 connect_timeout=10 tcp_user_timeout=10000 keepalives_idle=3 "
              "keepalives_interval=3 keepalives_count=2 sslmode=require");
    EXPECT_EQ(dsn(DsnFormat::jdbc, {DsnTarget::poolers}),
              "jdbc:postgresql://b1:6432,b2:7000/?loadBalanceHosts=true&connectTimeout=10&tcpKeepAlive=true"
              "&prepareThreshold=0&sslmode=require");
    EXPECT_EQ(dsn(DsnFormat::asyncpg, {DsnTarget::poolers}), "postgresql://b1:6432,b2:7000/?sslmode=require");
}

TEST_F(Clients, get_the_sslmode_and_no_credential_of_pgcm) {
    config.nodes[0].conninfo = conninfo("host=p1 sslmode=verify-full user=secret password=secret sslkey=/secret");
    for (const auto format : {DsnFormat::libpq, DsnFormat::uri, DsnFormat::jdbc, DsnFormat::asyncpg}) {
        EXPECT_TRUE(dsn(format).ends_with("sslmode=verify-full")) << dsn(format);
        EXPECT_EQ(dsn(format).find("secret"), std::string::npos) << dsn(format);
    }
}

TEST_F(Clients, read_any_name_back_as_it_was_given) {
    const std::string name = "a b'c\\d\"/?&=%41#@:+ host=x\nk\xC3\xB6ln";
    for (const auto format : {DsnFormat::libpq, DsnFormat::uri}) {
        const auto read = conninfo(dsn(format, {DsnTarget::primary, name, name}));
        EXPECT_EQ(read.get("dbname"), name);
        EXPECT_EQ(read.get("user"), name);
        EXPECT_EQ(read.get("host"), "p1,p2,p3");
    }
    EXPECT_TRUE(
        dsn(DsnFormat::jdbc, {DsnTarget::primary, "a/b?c+", "d&e f"})
            .ends_with("/a%2Fb%3Fc%2B?targetServerType=primary&connectTimeout=2&tcpKeepAlive=true&user=d%26e%20f"));
}

TEST_F(Clients, reach_ipv6_addresses) {
    config.nodes[0].conninfo = conninfo("host=2001:db8::1 port=5433");
    for (const auto format : {DsnFormat::libpq, DsnFormat::uri})
        EXPECT_EQ(conninfo(dsn(format)).addresses().at(0), (Address{"2001:db8::1", 5433}));
    EXPECT_TRUE(dsn(DsnFormat::jdbc).starts_with("jdbc:postgresql://[2001:db8::1]:5433,p2:5432,"));
    EXPECT_TRUE(proxies_have("server p1 [2001:db8::1]:5433 check port 9889 tcp-ut 30s"));
    EXPECT_TRUE(proxies({"::", 5000}).starts_with("listen primary\nbind [::]:5000\n"));
}

TEST_F(Clients, reach_a_socket_directory_and_an_address_with_a_zone) {
    for (const std::string host : {"/run/postgresql", "fe80::1%eth0"}) {
        config.nodes[0].conninfo.set("host", host);
        for (const auto format : {DsnFormat::libpq, DsnFormat::uri})
            EXPECT_EQ(Conninfo::parse(dsn(format)).value_or(Conninfo{}).get("host"), host + ",p2,p3") << dsn(format);
    }
}

TEST_F(Clients, of_haproxy_never_write_to_a_copy) {
    config.nodes[1].maintenance = "new disk";  // the health checks tell
    config.nodes[2].votes = false;
    EXPECT_EQ(proxies(), R"(listen primary
bind *:5000
server p1 p1:5432 check port 9889 tcp-ut 30s
server p2 p2:5432 check port 9889 tcp-ut 30s
listen standbys
bind *:5001
server p1 p1:5432 check port 9889 tcp-ut 5s
server p2 p2:5432 check port 9889 tcp-ut 5s
server p3 p3:5432 check port 9889 tcp-ut 5s
)");
}

TEST_F(Clients, of_haproxy_need_health_checks_that_it_can_reach) {
    config.serve.listen = {"unix:/run/pgcm.sock", "127.0.0.1:1", "localhost:2", "[::1]:3"};
    EXPECT_EQ(proxies(), "refused");

    config.serve.listen.emplace_back("[::]:4");
    EXPECT_TRUE(proxies_have("server p1 p1:5432 check port 4 tcp-ut 30s"));

    config.serve.cert = "/etc/pgcm/cert.pem";
    EXPECT_TRUE(proxies_have("server p1 p1:5432 check port 4 check-ssl verify none tcp-ut 30s"));
}

TEST_F(Clients, of_haproxy_may_share_the_loopback_with_the_cluster) {
    config.serve.listen = {"127.0.0.1:9889"};
    config.nodes[0].conninfo.set("host", "127.0.0.1");
    EXPECT_TRUE(proxies_have("server p1 127.0.0.1:5432 check port 9889 tcp-ut 30s"));

    config.serve.listen = {"[::1]:9889"};
    config.nodes[0].conninfo.set("host", "::1");
    EXPECT_TRUE(proxies_have("server p1 [::1]:5432 check port 9889 tcp-ut 30s"));
}

TEST_F(Clients, of_haproxy_get_plain_and_distinct_server_names) {
    config.nodes[0].name = NodeName::make("a b").value();
    config.nodes[1].name = NodeName::make("a#b").value();
    config.nodes[2].name = NodeName::make("\"$x\"-1.\xC3\xB6").value();
    EXPECT_TRUE(proxies_have("server a_b p1:5432 check port 9889 tcp-ut 30s"));
    EXPECT_TRUE(proxies_have("server a_b_2 p2:5432 check port 9889 tcp-ut 30s"));
    EXPECT_TRUE(proxies_have("server __x_-1.__ p3:5432 check port 9889 tcp-ut 30s"));
}

// pgcm's database role writes the membership, and must not be able to put a line into a file of root.
TEST_F(Clients, of_haproxy_get_no_line_from_a_host_name) {
    const auto odd = config::parse(config::two_nodes + R"([[node]]
name = "p3"
conninfo = "host='p3\nlisten other\n#'"
)",
                                   "f");
    if (odd) config.nodes = odd->nodes;
    EXPECT_EQ(proxies().find("\nlisten other"), std::string::npos);
}

}  // namespace
}  // namespace pgcm::commands
