#include <gtest/gtest.h>

#include "config/members.hpp"

namespace pgcm::config {
namespace {

const Membership one_member{{}, "[[node]]\nname = \"new\"\n"};

TEST(TomlEdit, replaces_nodes_in_every_spelling) {
    const std::string rest = "[serve]  # kept\ntoken = '''\n[[node]]\n'''\n";
    for (const std::string nodes :
         {"[[node]]  # rack 1\nname = 'a'\n", "  [[ node ]]\r\n  name = 'a'\r\n[[\"witness\"]]\r\nname = 'w'\r\n",
          "[[node]]\nconninfo = '''\n[x]\n'''\n", "node = [\n  {name = 'a'},\n  {name = 'b'},\n]\n"})
        EXPECT_EQ(with_members(nodes + rest, one_member), rest + "\n" + one_member.toml) << nodes;
}

TEST(TomlEdit, replaces_a_value_of_several_lines) {
    EXPECT_EQ(with_value("[ serve ] # web\n\t\"listen\" = [\n'a',\n'b']\ntoken = 't'", "serve", "listen", "'c'"),
              "[ serve ] # web\nlisten = 'c'\ntoken = 't'\n");
}

TEST(TomlEdit, reformats_inline_tables_and_dotted_keys) {
    for (const auto* file : {"cluster = {name = 'a', local = 'p1'}\n", "cluster.name = 'a'\ncluster.local = 'p1'\n"}) {
        const auto text = with_value(file, "cluster", "local", "'p2'");
        EXPECT_NE(text.find("local = 'p2'"), std::string::npos) << text;
        EXPECT_NE(text.find("name = 'a'"), std::string::npos) << text;
        EXPECT_EQ(text.find("p1"), std::string::npos) << text;
    }
}

TEST(TomlEdit, leaves_an_invalid_text_unchanged) {
    EXPECT_EQ(with_members("[[[", one_member), "[[[");
    EXPECT_EQ(with_value("a = ", "cluster", "local", "'p2'"), "a = ");
}

}  // namespace
}  // namespace pgcm::config
