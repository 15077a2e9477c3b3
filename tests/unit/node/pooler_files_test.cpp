#include <gtest/gtest.h>

#include "../config/sample.hpp"
#include "node/pooler/files.hpp"

namespace pgcm::node {
namespace {

struct PoolerFiles : testing::Test {
    config::Config config = config::parse(config::three_nodes, "f").value();

    static bool has_lines(const std::string& text, const std::string& lines) {
        return text.find("\n" + lines + "\n") != std::string::npos;
    }
};

TEST_F(PoolerFiles, exist_for_each_node_that_may_become_the_primary) {
    config.nodes[0].maintenance = "new disk";
    config.nodes[1].votes = false;
    config.nodes[2].conninfo.set("port", "5433");
    const auto files = pooler_route_files(config, {"/srv/pooler"});
    EXPECT_EQ(files.size(), 2U);
    EXPECT_TRUE(files.contains("pgcm-p1-5432.ini"));

    const auto& text = files.at("pgcm-p3-5433.ini");
    EXPECT_EQ(text.substr(text.find('\n') + 1), R"(%include /srv/pooler/pgbouncer.ini

[databases]
* = host=p3 port=5433
pgcm_primary = host=p3 port=5433
pgcm_node_1 = host=p1 port=5432
pgcm_node_2 = host=p3 port=5433
)");
}

TEST_F(PoolerFiles, serve_only_the_named_databases) {
    const PoolerLayout layout{.databases = {"shop_1", "a-b.c"}};
    const std::string entries = R"([databases]
shop_1 = host=p2 port=5432
a-b.c = host=p2 port=5432
pgcm_primary = host=p2 port=5432)";
    EXPECT_TRUE(has_lines(pooler_main_file(config.nodes[1], layout), entries));
    EXPECT_TRUE(has_lines(pooler_route_files(config, layout).at("pgcm-p2-5432.ini"), entries));
}

TEST_F(PoolerFiles, keep_the_options_of_a_sites_entries_and_list_them) {
    const PoolerLayout layout{.site = SiteEntries{{{"*", {}, "auth_user=x"}, {"a b"}}, {{"reports"}}}};
    EXPECT_TRUE(has_lines(pooler_route_files(config, layout).at("pgcm-p2-5432.ini"), R"([databases]
* = host=p2 port=5432 auth_user=x
'a b' = host=p2 port=5432
pgcm_primary = host=p2 port=5432
pgcm_following = host=p2 port=5432 dbname=',*,a b,'
pgcm_staying = host=p2 port=5432 dbname=',reports,')"));
}

TEST_F(PoolerFiles, hold_only_database_names_that_need_no_quotes) {
    EXPECT_TRUE(is_pooler_database_name("Shop_1-a.b"));
    for (const auto* name : {"", "*", "a b", "a=b", "a;b", "a'b", "a\"b", "a\nb", "%include", "[x]", "k\xC3\xB6ln"})
        EXPECT_FALSE(is_pooler_database_name(name)) << name;
}

TEST_F(PoolerFiles, take_the_role_and_the_sslmode_of_the_node_but_no_password) {
    auto& node = config.nodes[0];
    EXPECT_TRUE(has_lines(pooler_main_file(node, {}), "admin_users = pgcm"));
    EXPECT_EQ(pooler_main_file(node, {}).find("sslmode"), std::string::npos);

    node.conninfo.set("user", "manager").set("sslmode", "verify-full").set("password", "secret");
    const auto text = pooler_main_file(node, {"/srv/pooler"});
    EXPECT_TRUE(has_lines(text, "auth_file = /srv/pooler/userlist.txt\nadmin_users = manager"));
    EXPECT_TRUE(has_lines(text, "server_tls_sslmode = verify-full"));
    EXPECT_EQ(text.find("secret"), std::string::npos);
}

TEST_F(PoolerFiles, use_the_first_address_of_a_node) {
    config.nodes[0].conninfo.set("host", "2001:db8::1,other").set("port", "1,2");
    EXPECT_TRUE(has_lines(pooler_route_files(config, {}).at("pgcm-2001_db8__1-1.ini"), "* = host=2001:db8::1 port=1"));
}

TEST_F(PoolerFiles, have_names_that_stay_in_their_directory) {
    EXPECT_EQ(route_file_name({"db-1.example.org", 5432}), "pgcm-db-1.example.org-5432.ini");
    EXPECT_EQ(route_file_name({"/../a b';\n", 1}), "pgcm-_.._a_b___-1.ini");
}

}  // namespace
}  // namespace pgcm::node
