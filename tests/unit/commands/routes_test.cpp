#include <gtest/gtest.h>

#include "../config/sample.hpp"
#include "commands/client_configuration.hpp"
#include "commands/monitoring_host.hpp"
#include "commands/routes/proxy_files.hpp"
#include "node/pooler/files.hpp"
#include "postgres/password.hpp"

namespace pgcm::commands {
namespace {

struct ProxyFiles : testing::Test {
    const std::string serve = "[serve]\nlisten = '0.0.0.0:9889'\n", head = "backend b\n # pgcm: primary of orders\n";
    config::Config two = config::parse(config::two_nodes + serve, "f").value();
    config::Config three = config::parse(config::three_nodes + serve, "f").value();

    static std::string servers(const std::string& text, const config::Config& config) {
        const auto resolve = [](const std::string& host) {
            return host == "unknown" ? std::vector<std::string>{}
                                     : std::vector{host.starts_with('p') ? "10.0.0." + host.substr(1) : host};
        };
        const auto edited = with_current_servers(text, config, resolve);
        return edited ? *edited : edited.error().what;
    }
};

TEST_F(ProxyFiles, OfHaproxyBecomeWhatPgcmWouldPrint) {
    const auto printed = [](const config::Config& config) {
        return haproxy_configuration(config, {"*", 5000}).value();
    };
    EXPECT_EQ(servers(printed(two), three), printed(three));
    EXPECT_EQ(servers(printed(three), two), printed(two));
}

TEST_F(ProxyFiles, OfHaproxyKeepTheSitesLinesAndOptions) {
    const auto first = head + " server one 10.0.0.1:6432 id 1 check addr 10.0.0.1 port 8008 backup # old\n";
    const std::string others =
        "peers mine\n server lb 10.0.0.8:1\nlisten x\n# pgcm: primary of orders2\n server p9 p9:5432";
    EXPECT_EQ(servers(first + " server p2 10.0.0.9:6432\n" + others, two),
              first + " server p2 p2:6432 check addr p2 port 8008\n" + others);
}

TEST_F(ProxyFiles, OfHaproxyGiveClientsToANewServer) {
    const auto drained = head + " server p1 p1:5432 weight 50 check\n server p2 p2:5432 weight 0 check\n";
    EXPECT_EQ(servers(drained, three), drained + " server p3 p3:5432 weight 50 check\n");
    const auto only = head + " server p1 p1:5432 weight 0 check\n";
    EXPECT_EQ(servers(only, two), only + " server p2 p2:5432 check\n");
}

TEST_F(ProxyFiles, OfHaproxyStayInDoubt) {
    EXPECT_EQ(servers(head + " server p1 10.1.1.1:5432\n", two), "no server of `backend b` is a node of this cluster");
    two.nodes[1].conninfo.set("host", "unknown");
    EXPECT_EQ(servers(head + " server a p1\n server b 10.0.0.2\n", two),
              "the host unknown of p2 does not resolve here");
}

TEST_F(ProxyFiles, OfPgbouncerBecomeWhatPgcmWouldWrite) {
    const node::PoolerLayout layout{.site = node::SiteEntries{{{"shop", {}, "pool_size=5"}}, {{"reports"}}}};
    auto expected = node::pooler_route_files(three, layout);
    for (auto& file : expected) file.second += "pgcm_managed = host=127.0.0.1 port=1\n";

    auto present = node::pooler_route_files(two, layout);
    present["pgcm-p3-5432.ini"] = "; of an earlier time\n";
    EXPECT_EQ(node::updated_route_files(present, three, {"p2", 5432}), expected);
    EXPECT_EQ(node::updated_route_files(expected, three, {"p1", 5432}), expected);
}

TEST_F(ProxyFiles, ReplaceOnlyTheFormerPasswordOfPgcm) {
    for (const auto& former : {std::string{"old"}, postgres::scram_verifier("old").value(),
                               postgres::md5_password_hash("old", "pgcm").value()}) {
        const auto text = "\"pgcm\" \"" + former + "\"\r\n\"app\" \"old\"\n";
        EXPECT_EQ(with_pooler_password(text, "another", "new"), text);

        const auto changed = with_pooler_password(text, "old", "new").value();
        EXPECT_TRUE(postgres::is_form_of_password(postgres::split(changed, '"').at(3), "new", "pgcm")) << changed;
        EXPECT_TRUE(changed.ends_with("\"\r\n\"app\" \"old\"\n"));
    }
}

TEST_F(ProxyFiles, OfAMonitorKeepItsOtherKeys) {
    const auto text = with_current_members(config::two_nodes + serve, three);
    EXPECT_EQ(config::parse(text, "f").value(), three);
    EXPECT_EQ(with_current_members(text, three), text);
}

}  // namespace
}  // namespace pgcm::commands
