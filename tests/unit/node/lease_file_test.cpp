#include "node/state_store.hpp"

#include <gtest/gtest.h>
#include <sys/stat.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>

#include "os/server_processes.hpp"

namespace pgcm::node {
namespace {

NodeName called(std::string_view text) {
    return NodeName::make(text).value();
}

class RunFiles : public ::testing::Test {
  protected:
    RunFiles() {
        auto pattern = (std::filesystem::temp_directory_path() / "pgcm-run-XXXXXX").string();
        directory = mkdtemp(pattern.data());
    }
    ~RunFiles() override { std::filesystem::remove_all(directory); }

    std::string directory;
};

TEST_F(RunFiles, come_back_as_they_were) {
    LeaseFileContent file{{4, 77, {{called("a"), BootTime{6s}}, {called("b"), BootTime{7s}}}}, 12, 345};
    file.record.votes[1].heard =
        failover::LeaseRecord::Heard{WallTime{std::chrono::microseconds{1700000000000001}}, BootTime{5s}};
    file.record.ttl = 4s;
    file.record.unleased_since = BootTime{3s};
    file.record.unripe = {{called("c"), BootTime{8s}}};
    ASSERT_TRUE(store_lease_file(directory, lease_document(file, "this boot")));
    const auto read = load_lease_file(directory, "this boot");
    EXPECT_EQ(read.record, file.record);
    EXPECT_EQ(read.guard_pid, 12);
    EXPECT_EQ(read.guard_start_ticks, 345U);
}

TEST_F(RunFiles, of_another_boot_tell_the_ttl_alone) {
    ASSERT_TRUE(store_lease_file(directory,
                                 lease_document({{4, 77, {{called("a"), BootTime{6s}}}, 5s}, 12, 345}, "that boot")));
    const auto read = load_lease_file(directory, "this boot");
    EXPECT_TRUE(read.record.votes.empty());
    EXPECT_EQ(read.record.ttl, 5s) << "whoever led then may do so still";
    EXPECT_EQ(read.guard_pid, 0);
}

TEST_F(RunFiles, of_a_release_that_ignored_time_namespaces_count_while_its_guard_runs) {
    const auto votes = [&](const std::string& written_in, std::uint64_t guard_ticks) {
        const LeaseFileContent file{{4, 77, {{called("a"), BootTime{6s}}}}, getpid(), guard_ticks};
        EXPECT_TRUE(store_lease_file(directory, lease_document(file, written_in)));
        return load_lease_file(directory, "this boot/-8842").record.votes.size();
    };
    const auto ticks = start_ticks(getpid()).value();
    EXPECT_EQ(votes("this boot", ticks), 1U);
    EXPECT_EQ(votes("this boot", ticks + 1), 0U);
    EXPECT_EQ(votes("this boot/-17", ticks), 0U);
    EXPECT_EQ(votes("that boot", ticks), 0U);
}

TEST_F(RunFiles, are_written_over_while_they_fit_into_a_page) {
    const auto path = directory + "/lease.json";
    const auto node = [&] {
        struct stat facts {};
        EXPECT_EQ(::stat(path.c_str(), &facts), 0);
        return facts.st_ino;
    };
    const auto store = [&](int voters) {
        LeaseFileContent file{{4, 77, {}}, 12, 345};
        for (int i = 0; i < voters; ++i) file.record.votes.push_back({called("v" + std::to_string(i)), BootTime{6s}});
        ASSERT_TRUE(store_lease_file(directory, lease_document(file, "this boot")));
        EXPECT_EQ(load_lease_file(directory, "this boot").record, file.record);
    };
    std::ofstream(path) << "of an older agent";
    store(3);
    const auto first = node();
    store(5);
    store(1);
    EXPECT_EQ(node(), first);
    store(200);
    EXPECT_NE(node(), first) << "more than a page can be torn";
    store(3);
}

TEST_F(RunFiles, that_make_no_sense_mean_nothing) {
    const auto whole = lease_document({{4, 77, {{called("a"), BootTime{6s}}}}, 12, 345}, "this boot");
    for (const std::size_t length : {std::size_t{0}, whole.size() / 2}) {
        ASSERT_TRUE(store_lease_file(directory, whole.substr(0, length)));
        EXPECT_TRUE(load_lease_file(directory, "this boot").record.votes.empty());
    }
}

}  // namespace
}  // namespace pgcm::node
