#include "server/lost_node.hpp"

#include <csignal>

#include "two_nodes.hpp"

namespace pgcm::server {
namespace {

// p2 is a standby of p1. One of them stops answering in the middle of the other's operation.
class LostNodeTest : public test::TwoNodes {
  protected:
    void SetUp() override {
        TwoNodes::SetUp();
        clone_p2();
    }

    void TearDown() override {
        if (frozen_ != 0) ::kill(frozen_, SIGCONT);
    }

    // Makes a function of pg_catalog sleep first, on p1 alone.
    void slow_down(const std::string& name, const std::string& columns, const std::string& seconds) {
        const auto result =
            p1.ask("ALTER FUNCTION pg_catalog." + name + "() RENAME TO original;" + "CREATE FUNCTION pg_catalog." +
                   name + "() RETURNS TABLE (" + columns + ") LANGUAGE sql AS 'SELECT pg_sleep(" + seconds +
                   ") WHERE NOT pg_is_in_recovery();" + "SELECT " + columns.substr(0, columns.find(' ')) +
                   " FROM original()'");
        ASSERT_EQ(result, "");
    }

    bool p1_sleeps() { return p1.ask("SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'PgSleep'") == "1"; }

    // Its sessions go on, and new ones hang.
    void freeze_logins(const test::TestServer& node) {
        frozen_ = std::stoi(test::get(node.data_dir + "/postmaster.pid"));
        ::kill(frozen_, SIGSTOP);
    }

    bool is_frozen() const { return frozen_ != 0; }

    FollowRequest to_p1() { return {p1.node, p1.conninfo(), "pgcm_slot"}; }

    static void expect_abandoned(const Result<OperationReport>& report) {
        ASSERT_FALSE(report);
        EXPECT_EQ(report.error().code, ErrorCode::interrupted) << report.error().what;
        EXPECT_NE(report.error().what.find("has stopped answering"), std::string::npos) << report.error().what;
    }

  private:
    int frozen_ = 0;
};

TEST_F(LostNodeTest, FollowStopsAskingWhetherItNeedsTheArchive) {
    p2.ask("ALTER SYSTEM SET restore_command = 'false'");
    p2.ask("SELECT pg_reload_conf()");
    p2.wait_for("SHOW restore_command", "false");
    slow_down("pg_ls_waldir", "name text", "15");

    auto site = p2.site();
    site.is_lost = [this](const NodeName& node) { return node == p1.node && p1_sleeps(); };
    expect_abandoned(loop.wait(follow(site, to_p1())));
    EXPECT_TRUE(p1_sleeps()) << "it waited for the answer";
}

TEST_F(LostNodeTest, FollowStopsAskingForTheTimeline) {
    p2.ask("ALTER SYSTEM SET restore_command = 'false'");
    p2.stop();
    // The history of a foreign timeline makes the start pin the standby to its own.
    test::put(p2.data_dir + "/pg_wal/00000002.history", "1\t0/F000000\tforeign\n");
    p2.start();
    ASSERT_NE(p2.ask("SHOW recovery_target_timeline"), "latest");
    slow_down("pg_control_checkpoint", "timeline_id integer", "2");

    // p1 answers the first query, and then no login.
    auto site = p2.site();
    std::optional<BootTime> lost_at;
    site.is_lost = [&](const NodeName& /*node*/) {
        if (!is_frozen() && p1_sleeps()) {
            freeze_logins(p1);
            lost_at = p2.clock.now() + 4s;
        }
        return lost_at && p2.clock.now() >= *lost_at;
    };
    expect_abandoned(loop.wait(follow(site, to_p1())));
}

TEST_F(LostNodeTest, AStandbyStopsCreatingItsSlotOnTheCandidate) {
    freeze_logins(p1);
    auto site = p2.site();
    site.is_lost = [this](const NodeName& node) { return node == p1.node; };
    expect_abandoned(loop.wait(turn_to(site, to_p1())));
}

TEST_F(LostNodeTest, ACandidateStopsAdoptingAStandby) {
    freeze_logins(p2);
    auto site = p1.site();
    site.is_lost = [this](const NodeName& node) { return node == p2.node; };
    AdoptRequest request{p2.node, p2.conninfo(), p1.conninfo(), "pgcm_slot"};
    expect_abandoned(loop.wait(adopt(site, std::move(request))));
}

asio::awaitable<Result<void>> throw_error() {
    co_await pause_for(1ms);
    throw std::logic_error{"a bug"};
}

TEST_F(LostNodeTest, AnExceptionIsNotHiddenWhileTheNodeAnswers) {
    auto site = p2.site();
    site.is_lost = [until = p2.clock.now() + 10s, this](const NodeName& /*node*/) { return p2.clock.now() >= until; };
    EXPECT_THROW((void)loop.wait(unless_lost(site, p1.node, throw_error())), std::logic_error);
}

}  // namespace
}  // namespace pgcm::server
