#include "config/members.hpp"

#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>

#include "sample.hpp"

namespace pgcm::config {
namespace {

Config three_with_witness() {
    return parse(three_nodes + "priority = 7\nsynchronous = false\n[[witness]]\nname = \"w\"\nconninfo = \"host=w\"\n",
                 "f")
        .value();
}

TEST(Members, come_back_as_they_were) {
    const auto config = three_with_witness();
    const auto members = members_of(config, {3, 2}).value();
    const auto kept = read_setting(setting_text(members)).value();
    EXPECT_EQ(kept.edition, (Edition{3, 2}));
    const auto back = parse(two_nodes, "f", {}, false, kept);
    ASSERT_TRUE(back) << back.error().what;
    EXPECT_EQ(back->nodes, config.nodes);
    EXPECT_EQ(back->witnesses, config.witnesses);
    EXPECT_EQ(back->policy.members, (Edition{3, 2}));
    EXPECT_FALSE(back->policy.nodes[2].synchronous);
    EXPECT_EQ(back->policy.quorum, Quorum::majority) << "by the voters of the list";
}

TEST(Members, a_host_has_values_of_its_own) {
    const std::string file = "[cluster]\nname = \"a\"\nlocal= \"p1\"\nlocals = 1\n\n[state]  # here\ndir = \"/x\"\n";
    EXPECT_EQ(with_value(file, "cluster", "local", "\"p2\""),
              "[cluster]\nlocal = \"p2\"\nname = \"a\"\nlocals = 1\n\n[state]  # here\ndir = \"/x\"\n");
    EXPECT_EQ(with_value(file, "cluster", "local", ""),
              "[cluster]\nname = \"a\"\nlocals = 1\n\n[state]  # here\ndir = \"/x\"\n");
    EXPECT_EQ(with_value(file, "serve", "listen", "\"a\""), file + "\n[serve]\nlisten = \"a\"\n");
    EXPECT_EQ(with_value(file, "serve", "listen", ""), file);
}

TEST(Members, what_is_no_list_is_none) {
    for (const auto* text : {"", "3.2", "3 [[node]]", "x.1 [[node]]", "3.x [[node]]", "-1.2 [[node]]"})
        EXPECT_FALSE(read_setting(text)) << text;
}

TEST(Members, with_a_password_are_no_list) {
    const auto config = parse(two_nodes + "local_conninfo = \"password=secret\"\n", "f").value();
    const auto members = members_of(config, {1, 1});
    ASSERT_FALSE(members);
    EXPECT_EQ(members.error().what, "the connection string of p2 has a password");
}

TEST(Members, errors_in_a_list_name_its_file) {
    const Membership wrong{{1, 1}, "[[node]]\nname = \"p1\"\nconninfo = 5\n"};
    const auto config = parse(two_nodes, "f", {}, false, wrong);
    ASSERT_FALSE(config);
    EXPECT_NE(config.error().what.find("members.json:3"), std::string::npos) << config.error().what;
}

TEST(Members, a_removed_node_is_no_error_of_the_file) {
    const auto left = members_of(parse(two_nodes, "f").value(), {1, 2}).value();
    const auto config = parse(three_nodes + "[state]\ndir = \"/x\"\n", "f", {"p3", "p3"}, false, left);
    ASSERT_TRUE(config) << config.error().what;
    EXPECT_FALSE(config->local);
    EXPECT_TRUE(left.has(*NodeName::make("p2")));
    EXPECT_FALSE(left.has(*NodeName::make("p3")));
    EXPECT_FALSE(left.has(*NodeName::make("p")));
}

TEST(Members, take_the_place_of_those_of_a_file) {
    const auto members = members_of(three_with_witness(), {1, 1}).value();
    const auto text =
        with_members("# a comment\n[[node]]\nname = \"old\"\n[serve]\nlisten = \"127.0.0.1:1\"\n", members);
    EXPECT_EQ(text, "# a comment\n[serve]\nlisten = \"127.0.0.1:1\"\n\n" + members.toml);
}

TEST(Members, are_kept_for_one_cluster) {
    std::string pattern = std::filesystem::temp_directory_path() / "pgcm-members-XXXXXX";
    const std::filesystem::path folder = ::mkdtemp(pattern.data());
    const auto members = members_of(three_with_witness(), {1, 1}).value();
    EXPECT_FALSE(kept_members(folder, "orders"));
    std::ofstream(members_path(folder)) << members_document(members, "orders");
    const auto kept = kept_members(folder, "orders");
    ASSERT_TRUE(kept);
    EXPECT_EQ(kept->toml, members.toml);
    EXPECT_EQ(kept->edition, members.edition);
    EXPECT_FALSE(kept_members(folder, "another")) << "the folder was used before";

    // On the first host the file names that node alone, for which nobody could be synchronous.
    const auto file = folder / "pgcm.toml";
    std::ofstream(file) << with_members(three_nodes, members_of(parse(two_nodes, "f").value(), {1, 1}).value())
                        << "[sync]\nmode = \"quorum\"\nstrict = true\ncount = 2\n[state]\ndir = \"" << folder.string()
                        << "\"\n";
    const auto config = load(file, {"p1", "p1"});
    ASSERT_TRUE(config) << config.error().what;
    EXPECT_EQ(config->nodes.size(), 3U);
    std::ofstream(members_path(folder)) << "{}";
    EXPECT_FALSE(load(file, {"p1", "p1"}));
    EXPECT_FALSE(kept_members(folder, "orders"));
    std::filesystem::remove_all(folder);
}

TEST(Members, AlteredByKeys) {
    const auto p2 = NodeName::make("p2").value();
    const auto before = members_of(three_with_witness(), {1, 1}).value();
    const auto after = [&](const std::vector<std::string>& keys) { return altered(before, p2, keys); };
    const auto changed = after({"priority=200", "delay=4h", "local_conninfo=host=/a user=b"}).value();
    const auto config = parse(two_nodes, "f", {}, false, changed).value();
    const auto* node = config.find(p2);
    EXPECT_EQ(node->priority, 200);
    EXPECT_EQ(node->delay, 4h);
    EXPECT_EQ(config.nodes.size(), 3U);
    EXPECT_EQ(config.find(NodeName::make("p1").value())->priority, 100);
    for (const auto* wrong : {"priority", "prio=1", "name=p9", "=1"}) EXPECT_FALSE(after({wrong})) << wrong;
    EXPECT_FALSE(altered(before, NodeName::make("p9").value(), {"priority=1"}));
}

}  // namespace
}  // namespace pgcm::config
