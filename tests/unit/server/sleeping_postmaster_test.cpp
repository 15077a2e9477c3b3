// Each wait for a new walreceiver, on a standby whose postmaster does not start it until somebody connects.
#include <filesystem>

#include "server/operations.hpp"
#include "two_nodes.hpp"

namespace pgcm::server {
namespace {

class SleepingPostmasterTest : public test::TwoNodes {
  protected:
    void SetUp() override {
        TwoNodes::SetUp();
        clone_p2();
        p2.stop();

        // The server's user may not be able to read the build directory.
        const std::string name = "libsleeping_postmaster.so", library = test::shared_directory() + "/" + name;
        std::filesystem::copy_file(std::filesystem::read_symlink("/proc/self/exe").replace_filename(name), library,
                                   std::filesystem::copy_options::skip_existing);
        ::setenv("LD_PRELOAD", library.c_str(), 1);
        p2.start();
        ::unsetenv("LD_PRELOAD");
        p2.wait_for("SELECT status FROM pg_stat_wal_receiver", "streaming");
    }

    // PostgreSQL repeats its request after 10 s.
    static Site impatient(test::TestServer& node) {
        auto site = node.site();
        site.command_timeout = site.follow_check_after = 8s;
        return site;
    }

    FollowRequest to_p1() const { return {p1.node, p1.conninfo(), "pgcm_slot", {}}; }
};

TEST_F(SleepingPostmasterTest, FollowsWithNewSettings) {
    p2.settings.replication_conninfo = "connect_timeout=7";
    p2.rebuild();
    auto site = impatient(p2);
    const auto report = loop.wait(follow(site, to_p1()));
    ASSERT_TRUE(report) << report.error().what;
    EXPECT_NE(test::find(*report, "prove_streaming"), nullptr) << test::told(*report);
    expect_follows(p2, p1);
}

TEST_F(SleepingPostmasterTest, Detaches) {
    auto site = impatient(p2);
    const auto report = loop.wait(detach(site));
    ASSERT_TRUE(report) << report.error().what;
    p1.wait_for("SELECT count(*) FROM pg_stat_replication", "0");
}

TEST_F(SleepingPostmasterTest, IsAdopted) {
    auto site = impatient(p1);
    auto other_path = p1.conninfo();
    other_path.set("host", p1.socket_dir + "/.");
    const auto report = loop.wait(adopt(site, {p2.node, p2.conninfo(), other_path, "pgcm_slot"}));
    ASSERT_TRUE(report) << report.error().what;
    EXPECT_EQ(p2.ask("SELECT sender_host FROM pg_stat_wal_receiver"), p1.socket_dir + "/.");
}

}  // namespace
}  // namespace pgcm::server
