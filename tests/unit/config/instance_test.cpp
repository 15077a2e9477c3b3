#include "config/instance.hpp"

#include <gtest/gtest.h>

#include "../temporary_folder.hpp"
#include "sample.hpp"

namespace pgcm::config {
namespace {

TEST(Instance, NamesAreSafeInPathsAndUnits) {
    for (const auto* name : {"sales", "eu-2", "A_b", "main"}) EXPECT_TRUE(check_instance_name(name)) << name;
    for (const auto* name : {"", "pgcm", "-a", "../a", "a/b", "a.b", "a b", "a@b", "a%i", "größe", "a\n", "\xff"})
        EXPECT_FALSE(check_instance_name(name)) << name;
    EXPECT_TRUE(check_instance_name(std::string(40, 'a')));
    EXPECT_FALSE(check_instance_name(std::string(41, 'a')));
}

TEST(Instance, FileIsFoundWhateverPgcmConfigNames) {
    const TemporaryFolder folder;
    folder.write("etc/sales.toml", "");
    folder.write("other/sales.toml", "");
    const Environment variables = [&](const char* name) -> std::optional<std::string> {
        if (std::string_view{name} == "PGCM_CONFIG") return folder / "other/pgcm.toml";
        return std::nullopt;
    };
    EXPECT_EQ(find_instance_file("sales", variables, folder / "etc").value(), folder / "etc/sales.toml");
    EXPECT_EQ(find_instance_file("salse", variables, folder / "etc").error().what,
              "this host has no instance salse: " + folder / "etc/salse.toml" + " does not exist");
}

TEST(Instance, IsKnownByItsStateDirectory) {
    auto config = parse(two_nodes, "f").value();
    EXPECT_EQ(instance_of(config), "");
    config.state_dir = instance_state_dir("sales");
    EXPECT_EQ(instance_of(config), "sales");
    config.state_dir += "/below";
    EXPECT_EQ(instance_of(config), "");
}

}  // namespace
}  // namespace pgcm::config
