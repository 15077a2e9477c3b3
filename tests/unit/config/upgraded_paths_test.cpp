#include "config/upgraded_paths.hpp"

#include <gtest/gtest.h>

#include "../temporary_folder.hpp"
#include "sample.hpp"

namespace pgcm::config {
namespace {

const ServerPaths of_15{"/data/15", "/bin/15", "/etc/15/postgresql.conf"};
const ServerPaths of_16{"/data/16", "/bin/16", ""};
const ServerPaths of_17{"/data/17 \"new\"", "/bin/17", "/etc/17/postgresql.conf"};

struct UpgradedServer : testing::Test {
    TemporaryFolder state;

    UpgradedServer() { write_file_with(of_15); }

    void write_file_with(const ServerPaths& paths) const {
        state.write("pgcm.toml", with_paths(two_nodes + "[state]\ndir = '" + state.path() + "'\n", paths));
    }
    Result<Config> loaded() const { return load(state / "pgcm.toml", {"p1", "p1"}); }
    ServerPaths in_force() const { return ServerPaths::of(loaded().value().server); }
    void move_to(const ServerPaths& paths) const { ASSERT_TRUE(store_upgraded_paths(loaded().value(), paths)); }
};

TEST_F(UpgradedServer, has_the_paths_of_the_file_before_any_upgrade) {
    EXPECT_EQ(in_force(), of_15);
    EXPECT_FALSE(has_upgraded_paths(*loaded()));
}

TEST_F(UpgradedServer, has_the_stored_paths_and_says_what_to_write_into_the_file) {
    move_to(of_16);
    EXPECT_EQ(in_force(), of_16);

    const auto config = loaded().value();
    EXPECT_TRUE(has_upgraded_paths(config));
    EXPECT_EQ(config.sources.given.at("postgres.bin_dir"), Source::upgrade);
    ASSERT_EQ(config.sources.overridden.size(), 1U);
    EXPECT_EQ(config.sources.overridden[0].hint,
              R"(write this into [postgres]: data_dir = "/data/16", bin_dir = "/bin/16")");
}

TEST_F(UpgradedServer, never_returns_to_a_replaced_copy_by_its_file) {
    move_to(of_16);
    move_to(of_17);
    EXPECT_EQ(in_force(), of_17);
    write_file_with(of_16);
    EXPECT_EQ(in_force(), of_17);
}

TEST_F(UpgradedServer, goes_by_a_file_that_names_the_new_server_or_an_unrelated_one) {
    move_to(of_17);
    for (const ServerPaths& paths : {ServerPaths{of_17.data_dir, "/opt/17", ""}, of_16}) {
        write_file_with(paths);
        EXPECT_EQ(in_force(), paths);
        EXPECT_FALSE(has_upgraded_paths(*loaded()));
    }
}

TEST_F(UpgradedServer, is_rolled_back_whichever_copy_the_file_names) {
    move_to(of_16);
    move_to(of_15);
    EXPECT_EQ(in_force(), of_15);
    EXPECT_FALSE(has_upgraded_paths(*loaded()));
    write_file_with(of_16);
    EXPECT_EQ(in_force(), of_15);
}

TEST_F(UpgradedServer, reads_the_first_schema) {
    state.write("paths.json", R"({"schema": "pgcm.paths/1", "data_dir": "/data/16", "bin_dir": "/bin/16",
                                  "config_file": "", "replaces": ["/data/15", "/data/16"]})");
    EXPECT_EQ(in_force(), of_16);
}

TEST_F(UpgradedServer, is_not_started_from_the_old_copy_because_the_stored_paths_are_damaged) {
    const auto config = loaded().value();
    for (const std::string text :
         {"", "{", "[]", "{}", R"({"data_dir": 1, "bin_dir": "", "config_file": "", "replaces": []})",
          R"({"data_dir": "/a", "bin_dir": "", "config_file": "", "replaces": "/data/15"})"}) {
        state.write("paths.json", text);
        const auto damaged = loaded();
        ASSERT_FALSE(damaged) << text;
        EXPECT_EQ(damaged.error().what, "could not parse " + state / "paths.json");
        EXPECT_FALSE(store_upgraded_paths(config, of_16));
        EXPECT_EQ(state.read("paths.json"), text);
    }
}

TEST(WithPaths, changes_only_the_paths) {
    const auto text =
        with_paths(with_paths("# mine\n" + two_nodes + "[postgres]\nslot = \"s_{node}\"\n", of_15), of_16);
    EXPECT_TRUE(text.starts_with("# mine\n" + two_nodes));
    const auto config = parse(text, "f").value();
    EXPECT_EQ(ServerPaths::of(config.server), of_16);
    EXPECT_EQ(config.policy.slot, "s_{node}");
}

}  // namespace
}  // namespace pgcm::config
