#include "commands/pooler_files.hpp"

#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>

#include "../config/sample.hpp"

namespace pgcm::commands {
namespace {

struct SiteFile : testing::Test {
    config::Config config = config::parse(config::two_nodes, "f").value();
    std::string directory = testing::TempDir() + "pgcm-site-XXXXXX";

    SiteFile() {
        config.nodes[0].conninfo.set("host", "127.0.0.1");
        config.nodes[1].conninfo.set("host", "127.0.0.2");
        EXPECT_NE(::mkdtemp(directory.data()), nullptr);
    }
    ~SiteFile() override { std::filesystem::remove_all(directory); }

    // The names of the entries that follow the primary, or the error.
    std::string following(const std::string& entries, const std::vector<std::string>& kept = {},
                          const std::vector<std::string>& named = {}) const {
        std::ofstream{directory + "/pgbouncer.ini"} << "[databases]\n" << entries;
        const auto site = read_site_entries(config, directory, {.databases = named}, kept);
        if (!site) return site.error().what;

        std::string names;
        for (const auto& entry : site->value().following) names += entry.name + ";";
        return names;
    }
};

TEST_F(SiteFile, that_pgcm_printed_outlives_the_node_that_it_names) {
    const std::string entries = "* = host=127.0.0.9\nb = host=127.0.0.9\npgcm_primary = host=127.0.0.9\n";
    EXPECT_EQ(following(entries + "other = host=127.0.0.8"), "*;b;");
    EXPECT_EQ(following(entries, {"b"}), "*;");
}

TEST_F(SiteFile, needs_an_entry_that_follows) {
    EXPECT_EQ(following("a = host=127.0.0.1 port=1\nb ="),
              "no entry of pgbouncer.ini names a node of the cluster; it has a, b");
    EXPECT_EQ(following("a = host=127.0.0.1 port=1\nb =", {}, {"b"}), "b;");
}

TEST_F(SiteFile, with_a_wrong_option_or_without_its_include_is_refused) {
    EXPECT_TRUE(following("a = host=127.0.0.1", {"typo"}).ends_with("has no entry typo"));
    EXPECT_EQ(following("a = host=127.0.0.1", {"a"}, {"a"}), "a is named by both --keep and --database");
    EXPECT_TRUE(following("%include /etc/pgbouncer/more.ini").ends_with("/etc/pgbouncer/more.ini is needed too"));
}

}  // namespace
}  // namespace pgcm::commands
