#include "server/operations.hpp"

#include <algorithm>
#include <csignal>

#include "model/view.hpp"
#include "os/server_processes.hpp"
#include "server/server_connection.hpp"
#include "two_nodes.hpp"

namespace pgcm::server {
namespace {

using test::find;
using test::told;

class OperationsTest : public test::TwoNodes {
  protected:
    const std::string lost =
        "SELECT coalesce(string_agg(slot_name, ' ' ORDER BY slot_name), '') FROM pg_replication_slots"
        " WHERE wal_status = 'lost'";
    // Writes WAL until pgcm_slot has lost some.
    void lose(test::TestServer& node) {
        for (int i = 0; i < 20 && node.ask(lost).find("pgcm_slot") == std::string::npos; ++i) {
            node.ask("SELECT pg_switch_wal()");
            node.ask("INSERT INTO t VALUES (7)");
            node.ask("CHECKPOINT");
        }
        EXPECT_NE(node.ask(lost).find("pgcm_slot"), std::string::npos);
    }
};

// The agent stands in no election until this ends.
TEST_F(OperationsTest, DoesNotWaitForAStandbyThatHasLessWal) {
    clone_p2();
    p2.ask("ALTER SYSTEM SET primary_conninfo = ''");
    p2.ask("SELECT pg_reload_conf()");
    p1.wait_for("SELECT count(*) FROM pg_stat_replication", "0");
    p1.ask("INSERT INTO t VALUES (2)");
    shut_down(p1);
    ASSERT_TRUE(write_file(p1.data_dir + "/standby.signal", ""));
    p1.start();

    FollowRequest request{p2.node, p2.conninfo(), ""};
    request.of_candidate = true;
    auto site = p1.site();
    site.command_timeout = 1h;
    const auto report = loop.wait(follow(site, request));
    ASSERT_FALSE(report);
    EXPECT_EQ(report.error().code, ErrorCode::timeout);
    EXPECT_TRUE(report.error().what.ends_with("has less WAL than the local server")) << report.error().what;
}

TEST_F(OperationsTest, FollowsAPrimaryThatIsFull) {
    clone_p2();
    p2.ask("ALTER SYSTEM SET primary_conninfo = ''");
    p2.ask("SELECT pg_reload_conf()");
    p1.ask("CREATE ROLE agent LOGIN REPLICATION");
    p1.ask("GRANT pg_monitor TO agent");
    p1.ask("ALTER SYSTEM SET max_connections = 5");
    p1.ask("ALTER SYSTEM SET superuser_reserved_connections = 4");
    p1.stop();
    p1.start();
    FollowRequest request;
    request.to = p1.node;
    request.upstream = p1.conninfo();
    request.upstream.set("user", "agent");
    request.slot = "pgcm_slot";
    auto site = p2.site();
    ServerConnection client{loop.context().get_executor(), site.resolver, request.upstream, "p1", 10s};
    ASSERT_TRUE(loop.wait(client.ask("SELECT 1")));  // the only slot for those who are no superusers
    const auto report = loop.wait(follow(site, request));
    ASSERT_TRUE(report) << report.error().what;
    p2.wait_for("SELECT status FROM pg_stat_wal_receiver", "streaming");
}

// The name of the session by which the old primary lets this one promote itself stands in the catalog for all to read.
TEST_F(OperationsTest, TheWordOfAStrangerMakesNoPrimary) {
    clone_p2();
    p1.ask("CREATE ROLE stranger LOGIN");
    p2.wait_for("SELECT count(*) FROM pg_roles WHERE rolname = 'stranger'", "1");
    auto site = p2.site();
    postgres::Session word{loop.context().get_executor(), site.resolver};
    const auto give_word = [&](const std::string& user) {
        auto conninfo = p2.conninfo();
        conninfo.set("user", user).set("application_name", handover_session("x"));
        return loop.wait(word.connect(std::move(conninfo), 5s)).has_value();
    };
    PromoteRequest request;
    request.only_while = handover_session("x");
    ASSERT_TRUE(give_word("stranger"));
    const auto refused = loop.wait(promote(site, request));
    ASSERT_FALSE(refused);
    EXPECT_EQ(refused.error().code, ErrorCode::refused);
    EXPECT_EQ(p2.ask("SELECT pg_is_in_recovery()"), "t");
    ASSERT_TRUE(give_word("postgres"));
    const auto report = loop.wait(promote(site, request));
    EXPECT_TRUE(report) << report.error().what;
}

TEST_F(OperationsTest, PromotesWithoutThePrivilege) {
    clone_p2();
    p1.ask("CREATE ROLE weak LOGIN");
    p2.wait_for("SELECT count(*) FROM pg_roles WHERE rolname = 'weak'", "1");
    auto site = p2.site();
    site.local.set("user", "weak");
    PromoteRequest request;
    request.slots = {"pgcm_p1"};
    const auto report = loop.wait(promote(site, request));
    ASSERT_TRUE(report) << report.error().what;
    EXPECT_EQ(p2.ask("SELECT pg_is_in_recovery()"), "f");
    EXPECT_NE(find(*report, "promote")->detail.find("pg_ctl"), std::string::npos) << told(*report);
    EXPECT_EQ(find(*report, "slot")->state, StepState::skipped);
    EXPECT_EQ(find(*report, "checkpoint")->state, StepState::skipped);
}

TEST_F(OperationsTest, FollowsAndKeepsWhatTheUserSet) {
    clone_p2();
    const auto told_before = p2.ask("SHOW primary_conninfo");
    FollowRequest request;
    request.to = p1.node;
    request.upstream = p1.conninfo();
    request.slot = "pgcm_slot";
    auto site = p2.site();
    auto report = loop.wait(follow(site, request));
    ASSERT_TRUE(report) << report.error().what;
    EXPECT_EQ(find(*report, "primary_conninfo")->state, StepState::skipped) << told(*report);
    EXPECT_EQ(p2.ask("SHOW primary_conninfo"), told_before);

    p2.ask(
        "ALTER SYSTEM SET primary_conninfo = 'host=/nowhere password=''it\\''s \\\\ %'' user=postgres "
        "connect_timeout=7'");
    p2.ask("SELECT pg_reload_conf()");
    p2.wait_for("SELECT current_setting('primary_conninfo') LIKE '%nowhere%'", "t");
    auto dry = p2.site(true);
    const auto planned = loop.wait(follow(dry, request));
    ASSERT_TRUE(planned);
    EXPECT_EQ(find(*planned, "primary_conninfo")->state, StepState::planned);
    EXPECT_EQ(p2.ask("SELECT current_setting('primary_conninfo') LIKE '%nowhere%'"), "t");
    report = loop.wait(follow(site, request));
    ASSERT_TRUE(report) << report.error().what;
    EXPECT_EQ(find(*report, "primary_conninfo")->detail.find("it's"), std::string::npos) << "a password in a report";
    const auto now = Conninfo::parse(p2.ask("SHOW primary_conninfo"));
    ASSERT_TRUE(now);
    EXPECT_EQ(now->get("password"), "it's \\ %");
    EXPECT_EQ(now->get("connect_timeout"), "7");
    EXPECT_EQ(now->get("host"), p1.socket_dir);
    EXPECT_EQ(now->get("application_name"), application_name(p2.node));
    expect_follows(p2, p1);
    const auto wrong = loop.wait(follow(site, FollowRequest{p2.node, p2.conninfo(), ""}));
    ASSERT_FALSE(wrong);
    EXPECT_EQ(wrong.error().code, ErrorCode::refused);
}

// The slot is made anew where it is lost or gone, and stale ones of a former primary go; the others stay.
TEST_F(OperationsTest, FollowsWithItsSlotAndWithoutThoseOfOthers) {
    clone_p2();
    const auto slots = [](const test::TestServer& node) {
        return node.ask("SELECT coalesce(string_agg(slot_name, ' ' ORDER BY slot_name), '') FROM pg_replication_slots");
    };
    p2.ask("SELECT pg_create_physical_replication_slot(s) FROM unnest(ARRAY['backup_x', 'pgcm_p1', 'pgcm_p3']) s");
    p2.stop();
    p1.ask("SELECT pg_drop_replication_slot('pgcm_slot')");
    p1.ask("SELECT pg_create_physical_replication_slot('backup_x')");
    p2.start();
    auto site = p2.site();
    FollowRequest request{p1.node, p1.conninfo(), "pgcm_slot", {"pgcm_p1", "pgcm_p3"}};
    auto report = loop.wait(follow(site, request));
    ASSERT_TRUE(report) << report.error().what;
    EXPECT_EQ(find(*report, "slot")->detail, "created") << told(*report);
    EXPECT_EQ(find(*report, "drop_slots")->detail, "2 dropped") << told(*report);
    EXPECT_EQ(slots(p2), "backup_x");
    EXPECT_EQ(slots(p1), "backup_x pgcm_slot");
    expect_follows(p2, p1);

    // Lost while it streams without it: made anew.
    p2.ask("ALTER SYSTEM SET primary_slot_name = ''");
    p2.ask("SELECT pg_reload_conf()");
    p1.wait_for("SELECT active FROM pg_replication_slots WHERE slot_name = 'pgcm_slot'", "f");
    p1.ask("ALTER SYSTEM SET max_slot_wal_keep_size = '1MB'");
    p1.ask("ALTER SYSTEM SET wal_keep_size = 0");
    p1.ask("SELECT pg_reload_conf()");
    p1.ask("SELECT pg_create_physical_replication_slot('backup_y', true)");
    lose(p1);
    report = loop.wait(follow(site, request));
    ASSERT_TRUE(report) << report.error().what;
    EXPECT_EQ(find(*report, "slot")->detail, "recreated, because it was invalidated") << told(*report);
    EXPECT_EQ(p1.ask(lost), "backup_y") << "not ours";
    expect_follows(p2, p1);

    // Lost while it was away: it can never go on, and only a clone has the slot made anew.
    p2.stop();
    lose(p1);
    p2.start();
    report = loop.wait(follow(site, request));
    ASSERT_FALSE(report) << told(*report);
    EXPECT_EQ(report.error().code, ErrorCode::refused);
    EXPECT_NE(report.error().what.find("has lost WAL"), std::string::npos) << report.error().what;
    EXPECT_EQ(p1.ask(lost), "backup_y pgcm_slot");
    rejoined(p2, to(p1));
    EXPECT_EQ(p1.ask(lost), "backup_y");
    expect_follows(p2, p1);
}

// p2 has what its primary has. A walreceiver that still connects has no row in pg_stat_wal_receiver, and would go on to
// acknowledge commits.
class DetachTest : public test::TwoNodes {
  protected:
    const std::string walreceivers = "SELECT count(*) FROM pg_stat_activity WHERE backend_type = 'walreceiver'";
    void signal_p1(int signal) {
        for (const int pid : server_processes(real_place(p1.data_dir))) ::kill(pid, signal);
    }
    void expect_detached() {
        auto site = p2.site();
        const auto report = loop.wait(detach(site));
        ASSERT_TRUE(report) << report.error().what;
        EXPECT_EQ(p2.ask(walreceivers), "0") << told(*report);
        EXPECT_EQ(p2.ask("SHOW primary_conninfo"), "");
    }
};

TEST_F(DetachTest, EndsAWalreceiverThatConnectsWhileTheReplayIsPaused) {
    clone_p2();
    signal_p1(SIGSTOP);
    const auto first = p2.ask("SELECT pid FROM pg_stat_wal_receiver");
    ::kill(std::stoi(first), SIGTERM);
    p2.wait_for("SELECT count(*) FROM pg_stat_activity WHERE backend_type = 'walreceiver' AND pid <> " + first, "1");
    EXPECT_EQ(p2.ask("SELECT count(*) FROM pg_stat_wal_receiver"), "0") << "it connects to a server that is frozen";
    p2.ask("SELECT pg_wal_replay_pause()");
    p2.wait_for("SELECT pg_get_wal_replay_pause_state()", "paused");
    expect_detached();
    signal_p1(SIGCONT);
    EXPECT_EQ(p2.ask("SELECT pg_get_wal_replay_pause_state()"), "paused") << "that is for whoever paused it";
}

TEST_F(DetachTest, EndsAStreamWhileTheReplayIsBusyOrDelayed) {
    clone_p2();
    p2.ask("SELECT pg_wal_replay_pause()");
    p1.ask("INSERT INTO t SELECT generate_series(1, 500000)");
    const auto written = p1.ask("SELECT pg_current_wal_lsn()");
    p2.wait_for("SELECT pg_last_wal_receive_lsn() >= '" + written + "'", "t");
    p2.ask("SELECT pg_wal_replay_resume()");
    expect_detached();
    p2.wait_for("SELECT count(*) FROM t", p1.ask("SELECT count(*) FROM t"));

    auto site = p2.site();
    ASSERT_TRUE(loop.wait(follow(site, FollowRequest{p1.node, p1.conninfo(), "pgcm_slot", {}})));
    expect_follows(p2, p1);
    p2.ask("ALTER SYSTEM SET recovery_min_apply_delay = '1h'");
    p2.ask("SELECT pg_reload_conf()");
    p2.wait_for("SHOW recovery_min_apply_delay", "1h");
    p2.ask("SELECT 1");  // the postmaster accepts it only after it has signalled the startup process, too
    p1.ask("INSERT INTO t VALUES (8)");
    p2.wait_for("SELECT wait_event FROM pg_stat_activity WHERE backend_type = 'startup'", "RecoveryApplyDelay");
    expect_detached();
}

// As on a busy host, where each attempt to connect takes longer than the time between two.
TEST_F(DetachTest, EndsAStreamWhileTheStartupProcessNeverRests) {
    clone_p2();
    p2.ask("ALTER SYSTEM SET wal_retrieve_retry_interval = '1ms'");
    p2.ask("SELECT pg_reload_conf()");
    auto site = p2.site();
    const auto report = loop.wait(detach(site));
    ASSERT_TRUE(report) << report.error().what;
    EXPECT_EQ(p2.ask("SHOW primary_conninfo"), "");
    p2.wait_for(walreceivers, "0");  // the last one that looked for nobody
    p1.wait_for("SELECT count(*) FROM pg_stat_replication", "0");
}

// Twins of timeline 2, promoted without a mark at the same position; p2 went on to timeline 3. By all numbers p1 could
// follow it, and would hold its own row for p2's.
TEST_F(OperationsTest, NobodyFollowsAnotherHistoryOfItsTimeline) {
    clone_p2();
    shut_down(p1);
    shut_down(p2);
    for (auto* node : {&p1, &p2}) {
        ASSERT_TRUE(loop.wait(node->data->prepare_standby(node->data_dir, Upstream{})));
        node->start();
        promoted(*node);
        node->ask("INSERT INTO t VALUES (" + std::to_string(node->port) + ")");
        shut_down(*node);
        ASSERT_TRUE(loop.wait(node->data->prepare_standby(node->data_dir, Upstream{})));
        node->start();
    }
    promoted(p2);
    auto site = p1.site();
    const auto refused = loop.wait(follow(site, FollowRequest{p2.node, p2.conninfo(), "", {}}));
    ASSERT_FALSE(refused) << told(*refused);
    EXPECT_EQ(refused.error().code, ErrorCode::parted) << refused.error().what;
    EXPECT_EQ(p1.ask("SHOW primary_conninfo"), "");
    const auto report = rejoined(p1, to(p2));
    EXPECT_EQ(find(report, "pg_rewind")->state, StepState::skipped) << told(report);
    EXPECT_EQ(p1.ask("SELECT count(*) FROM t WHERE x = 5501"), "0");
    EXPECT_EQ(p1.ask("SELECT count(*) FROM t WHERE x = 5502"), "1");
    expect_follows(p1, p2);
}

// The password of one role is not that of another, and a stream is not given up for one that is not let in.
TEST_F(OperationsTest, FollowsAsARoleThatIsLetIn) {
    clone_p2();
    p1.ask("CREATE ROLE old REPLICATION LOGIN PASSWORD 'its own'");
    p1.ask("CREATE ROLE fresh REPLICATION LOGIN PASSWORD 'another'");
    test::put(p1.data_dir + "/pg_hba.conf",
              "local replication old,fresh scram-sha-256\nlocal all all trust\nlocal replication all trust\n");
    p1.ask("SELECT pg_reload_conf()");
    p2.wait_for("SELECT count(*) FROM pg_roles WHERE rolname = 'fresh'", "1");
    const auto set = [&](const std::string& rest) {
        p2.ask("ALTER SYSTEM SET primary_conninfo = 'host=''" + p1.socket_dir + "'' port=" + std::to_string(p1.port) +
               " " + rest + "'");
        p2.ask("SELECT pg_reload_conf()");
    };
    set("user=old password=''its own''");
    p1.wait_for("SELECT usename || application_name || state FROM pg_stat_replication", "oldwalreceiverstreaming");

    p2.settings.replication_conninfo = "user=fresh";
    p2.rebuild();
    FollowRequest request{p1.node, p1.conninfo(), "pgcm_slot", {}};
    auto site = p2.site();
    auto report = loop.wait(follow(site, request));
    ASSERT_TRUE(report) << report.error().what;
    EXPECT_EQ(p1.ask("SELECT usename FROM pg_stat_replication"), "old") << told(*report);
    expect_follows(p2, p1);

    p2.settings.replication_conninfo = "user=fresh password=another";
    p2.rebuild();
    auto second = p2.site();
    report = loop.wait(follow(second, request));
    ASSERT_TRUE(report) << report.error().what;
    EXPECT_EQ(p1.ask("SELECT usename FROM pg_stat_replication"), "fresh") << told(*report);

    // After a failover, say, all that detach() took out is there again.
    ASSERT_TRUE(loop.wait(detach(second)));
    p2.settings.replication_conninfo = "";
    p2.rebuild();
    auto third = p2.site();
    report = loop.wait(follow(third, request));
    ASSERT_TRUE(report) << report.error().what;
    p1.wait_for("SELECT usename FROM pg_stat_replication WHERE state = 'streaming'", "fresh");

    p1.ask("ALTER ROLE fresh NOREPLICATION");
    const auto before = p2.ask("SHOW primary_conninfo");
    set("user=fresh password=another application_name=x");
    const auto refused = loop.wait(follow(third, request));
    ASSERT_FALSE(refused) << told(*refused);
    EXPECT_NE(refused.error().what.find("rejects replication connections of fresh"), std::string::npos)
        << refused.error().what;
}

// PostgreSQL pauses the replay then, and a promotion that resumes it ends in a server that does not start any more.
TEST_F(OperationsTest, PromotesAStandbyWithLowerSettingsThanItsPrimary) {
    clone_p2();
    p1.ask("ALTER SYSTEM SET max_connections = 150");
    p1.stop();
    p1.start();
    p2.wait_for("SELECT pg_get_wal_replay_pause_state()", "paused");
    p1.ask("INSERT INTO t VALUES (9)");
    const auto written = p1.ask("SELECT pg_current_wal_lsn()");
    p2.wait_for("SELECT pg_last_wal_receive_lsn() >= '" + written + "'", "t");
    shut_down(p1);
    const auto report = promoted(p2);
    ASSERT_NE(find(report, "settings"), nullptr) << told(report);
    EXPECT_NE(find(report, "settings")->detail.find("max_connections = 100, and 150 are needed"), std::string::npos)
        << told(report);
    EXPECT_EQ(p2.ask("SHOW max_connections"), "150");
    EXPECT_EQ(p2.ask("SELECT count(*) FROM t WHERE x = 9"), "1");
}

TEST_F(OperationsTest, SetsSynchronousStandbyNames) {
    p1_alone();
    const auto set = [&](const std::string& user, const std::string& value) -> Result<void> {
        return loop.wait([&]() -> asio::awaitable<Result<void>> {
            postgres::Resolver resolver;
            postgres::Session session{co_await asio::this_coro::executor, resolver};
            auto conninfo = p1.conninfo();
            conninfo.set("user", user);
            const auto opened = co_await session.connect(conninfo, 5s);
            EXPECT_TRUE(opened);
            co_return co_await set_synchronous_standby_names(session, value, 5s);
        }());
    };
    const std::string value = "ANY 1 (\"it's \\ %41\", \"b\"\"c\")";
    ASSERT_TRUE(set("postgres", value));
    EXPECT_EQ(p1.ask("SHOW synchronous_standby_names"), value);
    ASSERT_TRUE(set("postgres", ""));
    p1.ask("CREATE ROLE weak LOGIN");
    const auto denied = set("weak", "*");
    ASSERT_FALSE(denied);
    EXPECT_EQ(denied.error().hint, "GRANT ALTER SYSTEM ON PARAMETER synchronous_standby_names TO pgcm");
}

TEST(ReplicationConninfo, DropsOnlyAPromiseTag) {
    const auto fallback_name_after = [](const std::string& name) {
        const auto current = *Conninfo::parse("host=p2 fallback_application_name=" + name);
        return replication_conninfo(current, *Conninfo::parse("host=p1"), "", *NodeName::make("p3"))
            .get("fallback_application_name");
    };
    EXPECT_EQ(fallback_name_after("pgcm-promise:p2:6"), std::nullopt);
    EXPECT_EQ(fallback_name_after("standby"), "standby");
}

TEST(ReplicationConninfo, KeepsTheUsersSettings) {
    const auto node = *NodeName::make("p ü");
    const auto parse = [](const char* text) { return *Conninfo::parse(text); };
    const auto upstream = parse("host=p1 port=5433 user=pgcm password=x dbname=postgres sslmode=require options=-cx=1");
    const auto sorted = [](const Conninfo& conninfo) {
        auto pairs = conninfo.pairs();
        std::sort(pairs.begin(), pairs.end());
        return pairs;
    };
    const auto plain = replication_conninfo({}, upstream, "", node);
    EXPECT_EQ(
        sorted(plain),
        sorted(parse(
            "host=p1 port=5433 user=pgcm password=x sslmode=require dbname=postgres application_name='p %C3%BC'")));
    const auto given = replication_conninfo({}, upstream, "user=replicator", node);
    EXPECT_EQ(sorted(given),
              sorted(parse("host=p1 port=5433 user=replicator dbname=postgres application_name='p %C3%BC'")));
    const auto kept = replication_conninfo(parse("host=p9 hostaddr=1.2.3.4 user=u sslmode=verify-full"), upstream,
                                           "sslmode=disable", node);
    EXPECT_EQ(kept.get("host"), "p1");
    EXPECT_EQ(kept.get("hostaddr"), std::nullopt);
    EXPECT_EQ(kept.get("user"), "u");
    EXPECT_EQ(kept.get("sslmode"), "disable");
}

}  // namespace
}  // namespace pgcm::server
