#include <csignal>

#include "os/server_processes.hpp"
#include "server/operations.hpp"
#include "server/server_connection.hpp"
#include "server/slow_archive.hpp"
#include "two_nodes.hpp"

namespace pgcm::server {
namespace {

using test::find;
using test::told;

class PromotionTest : public test::TwoNodes {};

TEST_F(PromotionTest, PromotesAStandbyWithPausedReplay) {
    clone_p2();
    p2.ask("SELECT pg_wal_replay_pause()");
    const auto report = promoted(p2, {"pgcm_p1", "pgcm_p3"});
    EXPECT_EQ(find(report, "resume_replay")->detail, "resumed") << told(report);
    EXPECT_EQ(find(report, "promote")->detail, "by pg_promote()");
    EXPECT_EQ(find(report, "checkpoint")->state, StepState::done);
    EXPECT_EQ(p2.ask("SELECT count(*) FROM pg_replication_slots WHERE slot_name IN ('pgcm_p1', 'pgcm_p3')"), "2");
    EXPECT_EQ(p2.ask("SELECT timeline_id FROM pg_control_checkpoint()"), "2");
    EXPECT_FALSE(*read_operation(p2.state_dir));
    const auto again = promoted(p2);
    EXPECT_EQ(find(again, "promote")->state, StepState::skipped);
}

// On a standby for reports a query may run for hours, and nobody can write meanwhile.
TEST_F(PromotionTest, PromotesThoughAQueryHoldsTheReplayUp) {
    clone_p2();
    p1.ask("CREATE ROLE reporter LOGIN");
    p1.ask("GRANT SELECT ON t TO reporter");
    p1.ask("CREATE ROLE pgcm LOGIN REPLICATION");
    p1.ask("GRANT pg_monitor, pg_signal_backend TO pgcm");
    p2.wait_for("SELECT pg_has_role('pgcm', 'pg_signal_backend', 'MEMBER')", "t");
    p2.ask("ALTER SYSTEM SET max_standby_streaming_delay = -1");
    p2.ask("SELECT pg_reload_conf()");
    auto site = p2.site();
    auto as_reporter = p2.conninfo().set("user", "reporter");
    ServerConnection reader{loop.context().get_executor(), site.resolver, as_reporter, "p2", 10s};
    ServerConnection maintainer{loop.context().get_executor(), site.resolver, p2.conninfo(), "p2", 10s};
    ASSERT_TRUE(loop.wait(maintainer.ask("BEGIN")));
    ASSERT_TRUE(loop.wait(maintainer.ask("SELECT 1")));
    ASSERT_TRUE(loop.wait(reader.ask("BEGIN")));
    ASSERT_TRUE(loop.wait(reader.ask("SELECT count(*) FROM public.t")));
    p1.ask("TRUNCATE t");
    p2.wait_for("SELECT wait_event_type FROM pg_stat_activity WHERE backend_type = 'startup'", "Lock");
    shut_down(p1);
    site.local.set("user", "pgcm");  // with the rights that examples/least-privilege.sql gives
    const auto report = loop.wait(promote(site, {}));
    ASSERT_TRUE(report) << report.error().what;
    EXPECT_NE(find(*report, "wait")->detail.find("blocking replay: 1"), std::string::npos) << told(*report);
    EXPECT_EQ(p2.ask("SELECT count(*) FROM t"), "0");
}

// PostgreSQL calls the command at least three times before it is primary.
TEST_F(PromotionTest, WaitsForRestoreCommandsThatTogetherExceedTheTimeout) {
    clone_p2();
    p2.ask("ALTER SYSTEM SET restore_command = 'sleep 2; exit 1'");
    p2.ask("SELECT pg_reload_conf()");
    p2.wait_for("SHOW restore_command", "sleep 2; exit 1");
    shut_down(p1);
    auto site = p2.site();
    site.command_timeout = 4s;
    PromoteRequest without_lease;
    without_lease.allowed = [] { return true; };
    const auto report = loop.wait(promote(site, without_lease));
    ASSERT_TRUE(report) << report.error().what;
    EXPECT_EQ(p2.ask("SELECT pg_is_in_recovery()"), "f");
}

TEST_F(PromotionTest, ResumesARestoreCommandThatAKilledAgentLeftSuspended) {
    const std::string command = R"(sleep 1; test -e 'a "b" \ %f' || exit 1; exit 1)";
    clone_p2();
    p2.ask("ALTER SYSTEM SET restore_command = " + postgres::Session::quote_literal(command));
    p2.ask("SELECT pg_reload_conf()");
    p2.wait_for("SHOW restore_command", command);
    shut_down(p1);
    p2.wait_for("SELECT wait_event FROM pg_stat_activity WHERE backend_type = 'startup'", "RestoreCommand");
    auto site = p2.site();
    site.command_timeout = 3s;
    ServerConnection local{loop.context().get_executor(), site};
    ASSERT_TRUE(loop.wait(bypass_slow_archive(site, local)));
    ASSERT_NE(p2.ask("SHOW restore_command"), command);

    ASSERT_TRUE(loop.wait(promote(site, {})));
    EXPECT_EQ(p2.ask("SHOW restore_command"), command);
}

TEST_F(PromotionTest, ACheckpointWithoutProgressTimesOut) {
    p1_alone();
    const auto checkpointer = std::stoi(p1.ask("SELECT pid FROM pg_stat_activity WHERE backend_type = 'checkpointer'"));
    auto site = p1.site();
    site.command_timeout = 2s;
    ServerConnection local{loop.context().get_executor(), site};
    ::kill(checkpointer, SIGSTOP);
    const auto stalled = loop.wait(checkpoint(local));
    ::kill(checkpointer, SIGCONT);
    ASSERT_FALSE(stalled);
    EXPECT_EQ(stalled.error().code, ErrorCode::timeout);
    EXPECT_TRUE(loop.wait(checkpoint(local)));
}

TEST_F(PromotionTest, MarksItWhereClientsMayNotWrite) {
    clone_p2();
    p2.ask("ALTER SYSTEM SET default_transaction_read_only = on");
    p2.ask("SELECT pg_reload_conf()");
    p2.wait_for("SHOW default_transaction_read_only", "on");
    auto site = p2.site();
    PromoteRequest request;
    request.mark_id = "0b5e";
    const auto report = loop.wait(promote(site, request));
    ASSERT_TRUE(report) << report.error().what;
    EXPECT_EQ(find(*report, "mark")->state, StepState::done) << told(*report);
}

TEST_F(PromotionTest, APromotionThatComesToNothingIsTakenBack) {
    clone_p2();
    const auto startup = std::stoi(p2.ask("SELECT pid FROM pg_stat_activity WHERE backend_type = 'startup'"));
    ::kill(startup, SIGSTOP);
    auto site = p2.site();
    site.command_timeout = 6s;  // an immediate stop kills after 5 s what does not hear it
    PromoteRequest request;
    request.allowed = [] { return true; };
    const auto refused = loop.wait(promote(site, request));
    ASSERT_FALSE(refused);
    EXPECT_EQ(refused.error().code, ErrorCode::timeout);
    EXPECT_NE(refused.error().what.find("no progress"), std::string::npos) << refused.error().what;
    EXPECT_TRUE(server_is_gone(real_place(p2.data_dir))) << "it would promote itself";
    p2.start();
    EXPECT_EQ(p2.ask("SELECT pg_is_in_recovery()"), "t");
}

}  // namespace
}  // namespace pgcm::server
