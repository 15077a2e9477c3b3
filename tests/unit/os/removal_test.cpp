#include "os/removal.hpp"

#include <gtest/gtest.h>

#include "../temporary_folder.hpp"
#include "os/files.hpp"

namespace pgcm {
namespace {

class RemovalTest : public testing::Test {
  protected:
    void link(const std::string& name, const std::string& target) const {
        std::filesystem::create_symlink(target, folder / name);
    }
    Paths names(const std::string& name) const { return names_in(folder / name).value(); }

    TemporaryFolder folder;
};

TEST_F(RemovalTest, KeepsAUsedPlaceAndTheWayToIt) {
    for (const auto* name : {"old/base/1", "old/space/used/table", "old/space/unused/table", "old/passed/file"})
        folder.write(name, "x");
    link("old/link", "passed/../space");
    link("live", folder / "old/link/used");

    EXPECT_EQ(remove_unused(folder / "old", {folder / "live"}), Paths{resolved_path(folder / "old/space/used")});
    EXPECT_EQ(folder.read("live/table"), "x");
    EXPECT_EQ(names("old"), (Paths{"link", "passed", "space"}));
    EXPECT_EQ(names("old/space"), Paths{"used"});
    EXPECT_EQ(names("old/passed"), Paths{});
}

TEST_F(RemovalTest, FollowsNoLinkAndRemovesReadOnlyDirectories) {
    folder.write("outside/file", "x");
    folder.write("old/locked/file", "x");
    std::filesystem::permissions(folder / "old/locked", std::filesystem::perms::owner_read);
    link("old/link", folder / "outside");
    link("alias", folder / "outside");
    link("loop", "loop");

    EXPECT_EQ(remove_unused(folder / "old", {folder / "loop"}), Paths{});
    EXPECT_TRUE(remove_tree(folder / "alias/"));
    EXPECT_TRUE(remove_tree(folder / "missing/too"));
    EXPECT_EQ(names(""), (Paths{"loop", "outside"}));
    EXPECT_EQ(folder.read("outside/file"), "x");
}

TEST_F(RemovalTest, DoesNotEmptyAUsedDirectory) {
    folder.write("wal/segment", "x");
    link("alias", "wal");
    EXPECT_EQ(empty_directory(folder / "wal", {folder / "alias"}), Paths{resolved_path(folder / "wal")});
    EXPECT_FALSE(remove_tree(folder / "wal/."));
    EXPECT_EQ(folder.read("wal/segment"), "x");
}

TEST(IsWithin, ComparesWholeNames) {
    EXPECT_TRUE(is_within("/srv/data", "/srv/data/"));
    EXPECT_TRUE(is_within("/srv/data/space", "/srv/data"));
    EXPECT_FALSE(is_within("/srv/data-17", "/srv/data"));
    EXPECT_FALSE(is_within("/srv", "/srv/data"));
}

}  // namespace
}  // namespace pgcm
