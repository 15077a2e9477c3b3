#include "bootstrap/unfinished_server.hpp"

#include <gtest/gtest.h>

#include <filesystem>

#include "../temporary_folder.hpp"

namespace pgcm::bootstrap {
namespace {

class UnfinishedServer : public testing::Test {
  protected:
    UnfinishedServer() {
        server.data_dir = folder / "data";
        server.owner = user_name();
    }

    void add_file(const std::string& name) const {
        const auto path = server.data_dir + "/" + name;
        ASSERT_TRUE(make_directories(parent_of(path)));
        ASSERT_TRUE(write_file(path, ""));
    }

    void interrupt_creation() const {
        ASSERT_TRUE(begin_creation(server));
        add_file("PG_VERSION");
        add_file("base/5/1259_fsm");
        ASSERT_TRUE(is_unfinished_server(server.data_dir));
    }

    void expect_left_alone() const {
        EXPECT_FALSE(is_unfinished_server(server.data_dir));
        const auto before = names_in(server.data_dir).value();
        ASSERT_TRUE(begin_creation(server));
        EXPECT_EQ(names_in(server.data_dir).value(), before);
        EXPECT_FALSE(is_unfinished_server(server.data_dir));
    }

    TemporaryFolder folder;
    HostServer server;
};

TEST_F(UnfinishedServer, IsKeptAsideAndALinkStaysValid) {
    ASSERT_TRUE(make_directory(folder / "volume"));
    ASSERT_TRUE(make_symlink(folder / "volume", server.data_dir));
    interrupt_creation();

    ASSERT_TRUE(begin_creation(server));
    EXPECT_TRUE(is_link(server.data_dir));
    EXPECT_TRUE(names_in(server.data_dir).value().empty());
    EXPECT_TRUE(std::filesystem::exists(folder / "volume.before-pgcm/base/5/1259_fsm"));
}

TEST_F(UnfinishedServer, IsNoDirectoryThatHadFilesBefore) {
    add_file("notes.txt");
    expect_left_alone();
}

TEST_F(UnfinishedServer, IsNoFinishedOne) {
    interrupt_creation();
    ASSERT_TRUE(end_creation(server));
    expect_left_alone();
}

TEST_F(UnfinishedServer, HasNoObjectOfAUser) {
    interrupt_creation();
    for (const std::string name : {"base/16384", "base/5/4000000000.1", "pg_tblspc/16400"}) {
        add_file(name);
        expect_left_alone();
        ASSERT_TRUE(remove_file(server.data_dir + "/" + name));
    }
}

TEST_F(UnfinishedServer, IsNoServerOfAnotherTime) {
    interrupt_creation();
    for (const int minutes : {-1, 1}) {
        std::filesystem::last_write_time(server.data_dir + "/PG_VERSION",
                                         std::chrono::file_clock::now() + std::chrono::minutes{minutes});
        expect_left_alone();
    }
}

}  // namespace
}  // namespace pgcm::bootstrap
