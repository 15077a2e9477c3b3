#include "config/key_hints.hpp"

#include <gtest/gtest.h>

#include "sample.hpp"

namespace pgcm::config {
namespace {

TEST(KeyHints, NameTheCommandOfAKey) {
    EXPECT_EQ(how_to_set("durability", "strict"), "pgcm config set cluster.durability=strict");
    EXPECT_EQ(how_to_set("tags.nofailover", "true"), "pgcm alter NODE nofailover=true");
    EXPECT_EQ(how_to_set("mode", "x"), "pgcm config set failover.mode=x, or pgcm config set sync.mode=x");
    EXPECT_TRUE(how_to_set("postgresql.parameters.work_mem", "8MB").value().ends_with("pgcm settings work_mem=8MB"));
    EXPECT_TRUE(how_to_set("my_app.token", "hunter2").value().ends_with("pgcm settings my_app.token=VALUE"));
    EXPECT_EQ(how_to_set("scan_perod"), std::nullopt);
    EXPECT_EQ(how_to_set_own_key("auto_explain.format"), std::nullopt);
}

TEST(KeyHints, AreInTheErrorsOfTheFileAndOfAlter) {
    EXPECT_TRUE(
        error_of(two_nodes + "[postgres]\nmax_connections = 9\n").ends_with("pgcm settings max_connections=VALUE"));
    const auto config = parse(two_nodes, "f").value();
    EXPECT_EQ(altered(members_of(config, {}).value(), config.nodes[0].name, {"sync.count=2"}).error().hint,
              "pgcm config set sync.count=2");
}

}  // namespace
}  // namespace pgcm::config
