#include "os/tree.hpp"

#include <gtest/gtest.h>

#include "../temporary_folder.hpp"

namespace pgcm {
namespace {

struct TreeWalks : testing::Test {
    TemporaryFolder folder;
    std::string root = folder.path(), visited;
    TreeWalk walk{.visit = [this](const TreeEntry& entry) -> Result<void> {
        visited += entry.below + " ";
        return {};
    }};

    TreeWalks() {
        for (const auto* name : {"/a", "/b"}) EXPECT_TRUE(make_directory(root + name));
        EXPECT_TRUE(write_file(root + "/a/file", ""));
    }
};

TEST_F(TreeWalks, follow_no_link_unless_asked) {
    EXPECT_TRUE(make_symlink(root + "/a", root + "/b/link"));
    ASSERT_TRUE(walk_tree(root, walk));
    EXPECT_EQ(visited, " /a /a/file /b /b/link ");
}

TEST_F(TreeWalks, end_where_two_directories_link_to_each_other) {
    EXPECT_TRUE(make_symlink(root + "/b", root + "/a/link"));
    EXPECT_TRUE(make_symlink(root + "/a", root + "/b/link"));
    EXPECT_TRUE(make_symlink(root + "/nothing", root + "/dangling"));
    walk.follows = is_link;
    ASSERT_TRUE(walk_tree(root, walk));
    EXPECT_EQ(visited, " /a /a/file /a/link /b /b/link /b/link/file ");
}

TEST_F(TreeWalks, leave_out_all_below_a_rejected_entry) {
    walk.includes = [](const TreeEntry& entry) { return entry.below != "/a"; };
    ASSERT_TRUE(walk_tree(root, walk));
    EXPECT_EQ(visited, " /b ");
}

TEST_F(TreeWalks, end_at_the_first_error) {
    walk.last_names_first = true;
    walk.leave = [](const TreeEntry& entry) -> Result<void> { return fail(entry.below); };
    EXPECT_EQ(walk_tree(root, walk).error().what, "/b");
    EXPECT_EQ(visited, " /b ");
}

}  // namespace
}  // namespace pgcm
