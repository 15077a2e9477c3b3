#include "os/sync.hpp"

#include <gtest/gtest.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <set>

#include "../temporary_folder.hpp"
#include "os/file_transfer.hpp"
#include "os/files.hpp"
#include "os/removal.hpp"

namespace {

std::set<std::string> synced_paths;
bool is_disk_broken = false;

}  // namespace

// Takes the place of the C library's function in this program.
extern "C" int fsync(int fd) {
    synced_paths.insert(std::filesystem::read_symlink("/proc/self/fd/" + std::to_string(fd)));
    if (!is_disk_broken) return static_cast<int>(::syscall(SYS_fsync, fd));
    errno = EIO;
    return -1;
}

namespace pgcm {
namespace {

class SyncTest : public testing::Test {
  protected:
    void SetUp() override {
        folder.write("a/file", "x");
        folder.write("b/sub/file", "y");
        synced_paths.clear();
    }
    void TearDown() override { is_disk_broken = false; }

    // What the call has synced in the folder, sorted.
    template <class T>
    Paths synced_by(const Result<T>& result) const {
        EXPECT_TRUE(result) << result.error().what;
        const auto root = resolved_path(folder / "");
        Paths names;
        for (const auto& path : synced_paths)
            if (is_within(path, root)) names.push_back(std::filesystem::path{path}.lexically_relative(root));
        synced_paths.clear();
        return names;
    }

    TemporaryFolder folder;
};

TEST_F(SyncTest, EachChangeSyncsTheFileAndItsDirectory) {
    EXPECT_EQ(synced_by(write_file(folder / "a/new", "")), (Paths{"a", "a/new.pgcm-tmp"}));
    EXPECT_EQ(synced_by(append_line(folder / "a/log", "")), (Paths{"a", "a/log"}));
    EXPECT_EQ(synced_by(rename_durably(folder / "a/log", folder / "b/log")), (Paths{"a", "a/log", "b"}));
    EXPECT_EQ(synced_by(make_directories(folder / "a/x/y")), (Paths{"a", "a/x", "a/x/y"}));
    EXPECT_EQ(synced_by(make_symlink("../a/file", folder / "b/link")), Paths{"b"});
    EXPECT_EQ(synced_by(set_mode(folder / "b/link", 0400)), Paths{"a/file"});
    EXPECT_EQ(synced_by(transfer_file(folder / "a/file", folder / "b/2", FileTransfer::link)), (Paths{"b", "b/2"}));
    EXPECT_EQ(synced_by(copy_durably(folder / "b/sub", folder / "c")), (Paths{".", "c", "c/file"}));
    EXPECT_EQ(synced_by(remove_file(folder / "a/new")), Paths{"a"});
    EXPECT_EQ(synced_by(remove_unused(folder / "b", {folder / "b/sub"})), Paths{"b"});
    EXPECT_EQ(synced_by(remove_tree(folder / "b")), Paths{"."});
}

// The agent calls these periodically, or before it starts the server.
TEST_F(SyncTest, NoChangeCostsNoSync) {
    EXPECT_EQ(synced_by(make_directory(folder / "a")), Paths{});
    EXPECT_EQ(synced_by(remove_file(folder / "missing")), Paths{});
    EXPECT_EQ(synced_by(remove_tree(folder / "missing")), Paths{});
}

TEST_F(SyncTest, UnsyncedFormsSyncNothing) {
    EXPECT_EQ(synced_by(make_directory_unsynced(folder / "c")), Paths{});
    EXPECT_EQ(synced_by(write_unsynced(folder / "c/1", "a")), Paths{});
    EXPECT_EQ(synced_by(append_line_unsynced(folder / "c/1", "b")), Paths{});
    EXPECT_EQ(synced_by(append_unsynced(folder / "c/1", "c", 0640)), Paths{});
    EXPECT_EQ(synced_by(rename_unsynced(folder / "c/1", folder / "c/2")), Paths{});
    EXPECT_EQ(synced_by(transfer_file_unsynced(folder / "c/2", folder / "c/3", FileTransfer::copy)), Paths{});
    EXPECT_EQ(synced_by(remove_file_unsynced(folder / "c/2")), Paths{});
    EXPECT_EQ(synced_by(make_symlink_unsynced("3", folder / "c/2")), Paths{});
    EXPECT_EQ(folder.read("c/2"), "a\nb\nc");
    EXPECT_EQ(facts_of(folder / "c/2")->ownership.mode, 0640U);
}

TEST_F(SyncTest, ATreeIsSyncedWithoutItsLinksAndPipes) {
    ASSERT_TRUE(make_symlink_unsynced("b", folder / "top"));
    ASSERT_TRUE(make_symlink_unsynced("../a", folder / "b/link"));
    ASSERT_EQ(::mkfifo((folder / "b/pipe").c_str(), 0600), 0);
    EXPECT_EQ(synced_by(sync_tree(folder / "top")), (Paths{".", "b", "b/sub", "b/sub/file"}));
    EXPECT_TRUE(sync_tree(folder / "out/of/sight"));
}

TEST_F(SyncTest, AFailedSyncFailsTheChange) {
    is_disk_broken = true;
    EXPECT_FALSE(sync_tree(folder / "b"));
    EXPECT_FALSE(append_line(folder / "a/log", ""));
    EXPECT_FALSE(make_directory(folder / "c"));
    EXPECT_FALSE(remove_tree(folder / "b"));
    EXPECT_FALSE(rename_durably(folder / "a/file", folder / "a/other"));
    EXPECT_EQ(folder.read("a/file"), "x");
}

}  // namespace
}  // namespace pgcm
