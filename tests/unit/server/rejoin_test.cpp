#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <atomic>
#include <boost/asio/bind_cancellation_slot.hpp>
#include <boost/asio/cancellation_signal.hpp>
#include <csignal>
#include <filesystem>
#include <thread>

#include "os/process.hpp"
#include "os/server_processes.hpp"
#include "stand_in.hpp"
#include "two_nodes.hpp"

namespace pgcm::server {
namespace {

using test::find;
using test::steps_of;
using test::TestServer;
using test::told;

class RejoinTest : public test::TwoNodes {};

TEST_F(RejoinTest, ClonesIntoAnEmptyPlace) {
    p1_alone();
    const auto report = rejoined(p2, to(p1));
    EXPECT_EQ(find(report, "pg_rewind")->state, StepState::skipped) << told(report);
    EXPECT_EQ(find(report, "pg_basebackup")->state, StepState::done) << told(report);
    EXPECT_GT(find(report, "pg_basebackup")->total_bytes.value_or(0), 1'000'000U);
    EXPECT_EQ(find(report, "prove_streaming")->state, StepState::done);
    EXPECT_TRUE(beside(p2).empty());
    p1.wait_for("SELECT application_name FROM pg_stat_replication", application_name(p2.node));
    EXPECT_EQ(p1.ask("SELECT active FROM pg_replication_slots WHERE slot_name = 'pgcm_slot'"), "t");
}

// The host's own services may start it in the very moment in which its agent says that another one may take over. What
// the standbys that are left would acknowledge then is not on the new primary.
TEST_F(RejoinTest, WhoeverStartsTheServerThatHandedOverGetsAStandby) {
    clone_p2();
    auto site = p1.site();
    std::string role;
    HandOverRequest request{p2.node, p2.conninfo(), "request", 10s, 1s, {}, {}, {}};
    request.release = [&] {
        p1.start();
        role = p1.ask("SELECT pg_is_in_recovery()");
    };
    const auto report = loop.wait(server::hand_over(site, request));
    EXPECT_FALSE(report) << "nobody promoted p2";
    EXPECT_EQ(role, "t");
}

// Its host stood after the stop, and the standby is another one's by now.
TEST_F(RejoinTest, NobodyIsToldToTakeOverOnceTheLeaseHasEnded) {
    clone_p2();
    auto site = p1.site();
    bool told = false;
    HandOverRequest request{p2.node, p2.conninfo(), "request", 10s, 1s, {}, {}, {}};
    request.release = [&] { told = true; };
    request.leads = [] { return false; };
    const auto report = loop.wait(server::hand_over(site, request));
    ASSERT_FALSE(report);
    EXPECT_EQ(report.error().code, ErrorCode::refused) << report.error().what;
    EXPECT_FALSE(told);
}

// Nobody took over: it is what it was.
TEST_F(RejoinTest, AServerWhoseSuccessorDoesNotTakeOverIsAPrimaryAgain) {
    clone_p2();
    auto site = p1.site();
    EXPECT_FALSE(loop.wait(server::hand_over(site, {p2.node, p2.conninfo(), "request", 10s, 1s, {}, {}, {}})));
    p1.start();
    EXPECT_EQ(p1.ask("SELECT pg_is_in_recovery()"), "f");
}

TEST_F(RejoinTest, ANewUpstreamIsAllThatAPrimaryNeedsThatWasShutDown) {
    hand_over();
    const auto planned = run_rejoin(p1, to(p2), true);
    ASSERT_TRUE(planned) << planned.error().what;
    const auto report = rejoined(p1, to(p2));
    EXPECT_EQ(steps_of(report), (std::vector<std::string>{"find", "slot", "stop", "ask_again", "standby", "start",
                                                          "prove_streaming", "drop_old"}))
        << told(report);
    EXPECT_EQ(steps_of(*planned), steps_of(report));
    expect_follows(p1, p2);
    EXPECT_EQ(p1.ask("SELECT count(*) FROM t WHERE x = 2"), "1");
}

TEST_F(RejoinTest, ACleanShutdownIsNotEnoughWhereTheHistoriesParted) {
    // It was started once more after the other one's promotion, and wrote no row at all.
    hand_over();
    p1.start();
    shut_down(p1);
    const auto report = rejoined(p1, to(p2));
    EXPECT_EQ(find(report, "pg_rewind")->state, StepState::done) << told(report);
    expect_follows(p1, p2);
}

TEST_F(RejoinTest, ACrashIsNeverTakenForACleanShutdown) {
    hand_over();
    p1.start();
    for (const int pid : server_processes(real_place(p1.data_dir))) ::kill(pid, SIGKILL);
    const auto report = rejoined(p1, to(p2));
    EXPECT_EQ(find(report, "pg_rewind")->state, StepState::done) << told(report);
    expect_follows(p1, p2);
}

TEST_F(RejoinTest, AnotherHistoryOfTheSameNumberIsSeenInItsLastRecord) {
    // Twins of timeline 2 that ended at the very same position, and p2 went on to timeline 3: by all numbers p1 is a
    // part of its history.
    clone_p2();
    shut_down(p1);
    shut_down(p2);
    ASSERT_TRUE(loop.wait(p1.data->prepare_standby(p1.data_dir, Upstream{})));
    ASSERT_TRUE(loop.wait(p2.data->prepare_standby(p2.data_dir, Upstream{})));
    for (auto* node : {&p1, &p2}) {
        node->start();
        promoted(*node);
        shut_down(*node);
    }
    ASSERT_TRUE(loop.wait(p2.data->prepare_standby(p2.data_dir, Upstream{})));
    p2.start();
    promoted(p2);
    const auto report = run_rejoin(p1, to(p2), true);
    ASSERT_TRUE(report) << report.error().what;
    EXPECT_NE(find(*report, "pg_rewind"), nullptr) << told(*report);
}

TEST_F(RejoinTest, RewindsAFormerPrimary) {
    diverge();
    auto request = to(p2);
    p1.ask("SELECT pg_create_physical_replication_slot('pgcm_p2', true)");
    request.peer_slots = {"pgcm_p2", "pgcm_nobody"};
    const auto report = rejoined(p1, request);
    EXPECT_EQ(find(report, "pg_rewind")->state, StepState::done) << told(report);
    EXPECT_EQ(find(report, "pg_basebackup"), nullptr);
    EXPECT_EQ(p1.ask("SELECT count(*) FROM t WHERE x = 1000"), "0") << "what diverged is gone";
    expect_follows(p1, p2);
    EXPECT_EQ(p1.ask("SELECT count(*) FROM pg_replication_slots WHERE slot_name = 'pgcm_p2'"), "0");
}

TEST_F(RejoinTest, RewindsAfterACrash) {
    diverge();
    p1.ask("SELECT pg_create_physical_replication_slot('of_another_standby', true)");
    for (const int pid : server_processes(real_place(p1.data_dir))) ::kill(pid, SIGKILL);
    const auto report = rejoined(p1, to(p2));
    // That standby may still point here. Without a slot it cannot go on with WAL of another history.
    EXPECT_EQ(p1.ask("SELECT count(*) FROM pg_replication_slots"), "0");
    EXPECT_EQ(find(report, "recover")->detail, "crash recovery completed") << told(report);
    EXPECT_EQ(find(report, "pg_rewind")->state, StepState::done);
    expect_follows(p1, p2);
}

TEST_F(RejoinTest, RewindsOnceAFailedCrashRecoveryWorks) {
    diverge();
    for (const int pid : server_processes(real_place(p1.data_dir))) ::kill(pid, SIGKILL);
    const auto file = p1.data_dir + "/postgresql.conf";
    const auto settings = test::get(file);
    test::put(file, settings + "shared_preload_libraries = 'missing'\n");
    const auto failed = run_rejoin(p1, to(p2, Method::rewind));
    ASSERT_FALSE(failed);
    EXPECT_NE(failed.error().what.find("missing"), std::string::npos) << failed.error().what;

    test::put(file, settings);
    const auto report = rejoined(p1, to(p2, Method::rewind));
    EXPECT_EQ(find(report, "pg_rewind")->state, StepState::done) << told(report);
    expect_follows(p1, p2);
}

TEST_F(RejoinTest, ADeadRewindIsNeverTrusted) {
    diverge();
    p1.stop();
    ASSERT_TRUE(loop.wait(p1.data->save_configuration()));
    ASSERT_TRUE(loop.wait(p1.data->mark_rewinding("a test")));
    test::put(p1.data_dir + "/postgresql.conf", "port = 4711\n");
    EXPECT_FALSE(loop.wait(p1.server->start(true, 5s)));
    const auto only_rewind = run_rejoin(p1, to(p2, Method::rewind));
    ASSERT_FALSE(only_rewind);
    EXPECT_EQ(only_rewind.error().code, ErrorCode::refused);
    const auto report = rejoined(p1, to(p2));
    EXPECT_EQ(find(report, "pg_rewind")->detail, "an earlier pg_rewind was interrupted") << told(report);
    expect_follows(p1, p2);
    EXPECT_TRUE(beside(p1).empty());
}

TEST_F(RejoinTest, OneTimelineTwoHistoriesIsCloned) {
    // Both were promoted from timeline 1 to 2: pg_rewind would say that nothing is to be done (FACTS.md 1).
    clone_p2();
    p1.stop();
    p2.stop();
    ASSERT_TRUE(loop.wait(p1.data->prepare_standby(p1.data_dir, Upstream{})));
    ASSERT_TRUE(loop.wait(p2.data->prepare_standby(p2.data_dir, Upstream{})));
    p1.start();
    p2.start();
    promoted(p1);
    promoted(p2);
    p1.ask("INSERT INTO t VALUES (1000)");
    const auto report = rejoined(p1, to(p2));
    EXPECT_NE(find(report, "pg_rewind")->detail.find("both have been on timeline 2"), std::string::npos)
        << told(report);
    EXPECT_EQ(find(report, "pg_basebackup")->state, StepState::done);
    EXPECT_EQ(p1.ask("SELECT count(*) FROM t WHERE x = 1000"), "0");
    expect_follows(p1, p2);
}

TEST_F(RejoinTest, ClonesWhereRewindIsNotPossible) {
    diverge();
    p1.stop();
    p1.settings.commands.rewind.argv = {"/bin/sh", "-c", "echo cannot rewind >&2; exit 1"};
    p1.rebuild();
    const auto report = rejoined(p1, to(p2));
    EXPECT_EQ(find(report, "pg_rewind")->state, StepState::failed) << told(report);
    EXPECT_EQ(find(report, "pg_rewind")->detail, "/bin/sh ended with status 1: cannot rewind");
    EXPECT_EQ(find(report, "pg_basebackup")->state, StepState::done);
    expect_follows(p1, p2);
}

// Such a server streams and replays, and pg_rewind copies nothing to one that has not diverged.
TEST_F(RejoinTest, ClonesAServerThatReplaysButFailsEveryLogin) {
    hand_over();
    ASSERT_TRUE(std::filesystem::remove(p1.data_dir + "/global/pg_filenode.map"));
    std::atomic<bool> still_writes = true;
    const std::jthread application{[&](const std::stop_token& stop) {
        const auto deadline = std::chrono::steady_clock::now() + 3min;
        while (!stop.stop_requested() && std::chrono::steady_clock::now() < deadline) {
            p2.ask("INSERT INTO t VALUES (3)");
            std::this_thread::sleep_for(100ms);
        }
        still_writes = false;
    }};

    const auto report = rejoined(p1, to(p2));
    EXPECT_TRUE(still_writes) << "the rejoin waited for as long as there was WAL to replay";
    EXPECT_EQ(p1.ask("SELECT pg_is_in_recovery()"), "t") << told(report);
}

TEST_F(RejoinTest, AMissingPgRewindIsKnownBeforeAnythingIsTouched) {
    diverge();
    const auto programs = directory / "programs without pg_rewind";
    std::filesystem::create_directory(programs);
    for (const auto& program : std::filesystem::directory_iterator(test::bin_dir()))
        if (const auto name = program.path().filename().string(); name != "pg_rewind")
            std::filesystem::create_symlink(program.path(), programs + "/" + name);
    p1.settings.bin_dir = programs;
    p1.rebuild();
    const auto why = "there is no pg_rewind in " + programs;
    const auto refused = run_rejoin(p1, to(p2, Method::rewind));
    ASSERT_FALSE(refused);
    EXPECT_EQ(refused.error().what, "no rejoin method is possible: pg_rewind: " + why);
    EXPECT_EQ(p1.ask("SELECT pg_is_in_recovery()"), "f");
    const auto report = rejoined(p1, to(p2));
    EXPECT_EQ(find(report, "pg_rewind")->state, StepState::skipped) << told(report);
    EXPECT_EQ(find(report, "pg_rewind")->detail, why);
    EXPECT_EQ(find(report, "pg_basebackup")->state, StepState::done);
    expect_follows(p1, p2);
}

TEST_F(RejoinTest, WhatItFoundIsToldBeforeAnythingIsDone) {
    diverge();
    const auto plan = run_rejoin(p1, to(p2), true);
    ASSERT_TRUE(plan) << plan.error().what;
    ASSERT_NE(find(*plan, "find"), nullptr) << told(*plan);
    const auto& found = find(*plan, "find")->detail;
    for (const auto* part : {"here: timeline 1, running", "there: timeline 2", "1 until 0/",
                             "its history forks off at 0/", "wal_log_hints or checksums: yes", "full_page_writes: yes",
                             "free for a clone: ", "a new upstream alone is not enough: the local server runs"})
        EXPECT_NE(found.find(part), std::string::npos) << part << "\n" << found;
}

TEST_F(RejoinTest, AttemptsThatFailAreCountedOnDiskAndEnd) {
    diverge();
    p1.stop();
    p1.settings.methods = {RejoinMethod::rewind};
    p1.settings.commands.rewind.argv = {"/bin/sh", "-c", "echo cannot rewind >&2; exit 1"};
    p1.rebuild();
    EXPECT_FALSE(run_rejoin(p1, to(p2)));
    auto left = read_operation(p1.state_dir);
    ASSERT_TRUE(left && *left);
    EXPECT_EQ((*left)->step, "failed");
    EXPECT_NE((*left)->why.find("cannot rewind"), std::string::npos) << (*left)->why;
    EXPECT_EQ((*left)->attempts, 1);
    (*left)->attempts = 9;
    ASSERT_TRUE(write_operation(p1.state_dir, **left));
    test::give_to_server_user(p1.state_dir);
    const auto tenth = run_rejoin(p1, to(p2, Method::basebackup));
    EXPECT_TRUE(tenth) << "the tenth may still be tried";
    ASSERT_TRUE(write_operation(p1.state_dir, [&] {
        auto file = **left;
        file.attempts = 10;
        return file;
    }()));
    const auto refused = run_rejoin(p1, to(p2, Method::basebackup));
    ASSERT_FALSE(refused);
    EXPECT_EQ(refused.error().code, ErrorCode::refused);
    EXPECT_NE(refused.error().what.find("giving up"), std::string::npos) << refused.error().what;
    EXPECT_EQ(p1.ask("SELECT pg_is_in_recovery()"), "t") << "nothing was touched";
    EXPECT_TRUE(run_rejoin(p1, to(p2, Method::basebackup), true)) << "a plan may always be asked for";
}

TEST_F(RejoinTest, ACopyThatFailsTwiceAlikeIsNotRepeated) {
    p1_alone();
    test::shell("cd " + shell_quoted(p1.data_dir) + " && touch base/1/unreadable && chmod 0 base/1/unreadable");
    for (int attempt = 0; attempt < 4; ++attempt) {
        p2.told.clear();
        const auto report = run_rejoin(p2, to(p1));
        ASSERT_FALSE(report);
        EXPECT_NE(report.error().what.find("unreadable"), std::string::npos) << report.error().what;
        EXPECT_EQ(std::ranges::count(p2.told, "pg_basebackup/failed"), attempt < 2 ? 1 : 0);
    }
}

TEST_F(RejoinTest, AFailedRebuildLeavesTheStandbyAsItWas) {
    clone_p2();
    test::shell("cd " + shell_quoted(p1.data_dir) + " && touch base/1/unreadable && chmod 0 base/1/unreadable");
    EXPECT_FALSE(run_rejoin(p2, to(p1, Method::clone)));
    expect_follows(p2, p1);
}

TEST_F(RejoinTest, ARebuildRetainsTheWalThatTheOldStandbyHasConsumed) {
    clone_p2();
    p1.ask("ALTER SYSTEM SET wal_keep_size = 0");
    p1.ask("SELECT pg_reload_conf()");
    auto site = p2.site();
    site.progress = [&](const Step& now) {
        if (now.name != "standby" || now.state != StepState::done) return;
        for (const std::string row : {"10", "11", "12", "13"}) {
            p1.ask("SELECT pg_switch_wal(); INSERT INTO t VALUES (" + row + ")");
            p2.wait_for("SELECT max(x) FROM t", row);
            p1.ask("CHECKPOINT");
        }
    };
    const auto report = loop.wait(rejoin(site, to(p1, Method::clone)));
    ASSERT_TRUE(report) << report.error().what;
    expect_follows(p2, p1);
}

TEST_F(RejoinTest, ClonesInPlace) {
    diverge();
    p1.settings.in_place = true;
    p1.rebuild();
    test::put(p1.data_dir + "/left-over", "x");
    const auto report = rejoined(p1, to(p2, Method::basebackup));
    EXPECT_NE(find(report, "remove"), nullptr) << told(report);
    EXPECT_FALSE(test::there(p1.data_dir + "/left-over"));
    expect_follows(p1, p2);
}

TEST_F(RejoinTest, GivesNothingUpForANameThatLeadsBackHere) {
    p1_alone();
    p1.settings.in_place = true;
    p1.rebuild();
    auto request = to(p1, Method::basebackup);
    request.to = p2.node;
    const auto refused = run_rejoin(p1, request);
    ASSERT_FALSE(refused);
    EXPECT_NE(refused.error().what.find("leads to the local server itself"), std::string::npos) << refused.error().what;
    EXPECT_EQ(p1.ask("SELECT pg_is_in_recovery()"), "f") << "it was not even stopped";

    // Where the local server cannot be asked, it shows once that server is down.
    auto site = p1.site();
    site.local.set("port", "1");
    const auto late = loop.wait(rejoin(site, request));
    ASSERT_FALSE(late);
    EXPECT_NE(late.error().what.find("is still running as a primary"), std::string::npos) << late.error().what;
    p1.start();
    EXPECT_EQ(p1.ask("SELECT count(*) FROM t"), "1");
}

TEST_F(RejoinTest, EmptiesNothingBeforeACloneIsKnownToBePossible) {
    diverge();
    p1.settings.in_place = true;
    p1.settings.commands.basebackup.argv = {"/bin/sh", "-c", "echo 'password authentication failed' >&2; exit 1"};
    p1.rebuild();
    const auto refused = run_rejoin(p1, to(p2, Method::basebackup));
    ASSERT_FALSE(refused);
    EXPECT_NE(refused.error().what.find("password authentication failed"), std::string::npos) << refused.error().what;
    p1.start();
    EXPECT_EQ(p1.ask("SELECT count(*) FROM t WHERE x = 1000"), "1");
}

TEST_F(RejoinTest, TouchesNothingBeforeTheSourceIsRight) {
    clone_p2();
    TestServer other{directory, "other", 5503};
    other.initdb(true);
    other.start();
    const auto foreign = run_rejoin(other, to(p1));
    ASSERT_FALSE(foreign);
    EXPECT_EQ(foreign.error().code, ErrorCode::refused);
    EXPECT_NE(foreign.error().what.find("belongs to another cluster"), std::string::npos);
    EXPECT_EQ(other.ask("SELECT pg_is_in_recovery()"), "f");

    const auto standby = run_rejoin(p1, to(p2));
    ASSERT_FALSE(standby);
    EXPECT_EQ(standby.error().what, "the primary p%ü'2\" is a standby itself");
    p2.stop();
    EXPECT_FALSE(run_rejoin(p1, to(p2)));
    EXPECT_EQ(p1.ask("SELECT pg_is_in_recovery()"), "f");
    EXPECT_TRUE(beside(p1).empty());

    p1.ask("CREATE TABLESPACE elsewhere LOCATION '" + [&] {
        ::mkdir((p1.socket_dir + "/ts").c_str(), 0700);
        test::give_to_server_user(p1.socket_dir + "/ts");
        return p1.socket_dir + "/ts";
    }() + "'");
    p2.start();
    p1.ask("CREATE TABLE far TABLESPACE elsewhere AS SELECT 7 AS row");
    for (int copies = 1; copies <= 2; ++copies) {
        rejoined(p2, to(p1, Method::basebackup));
        EXPECT_EQ(p2.ask("SELECT row FROM far"), "7");
        EXPECT_EQ(p1.ask("SELECT row FROM far"), "7") << "the place that they shared is the primary's, too";
        const auto places = names_in(p1.socket_dir + "/ts").value();
        EXPECT_EQ(std::ranges::count_if(places, [](const auto& name) { return name.starts_with("pgcm-"); }), 1);
    }
}

TEST_F(RejoinTest, ADryRunTellsTheSameAndDoesNothing) {
    diverge();
    const auto before = test::shell("cd " + shell_quoted(p1.data_dir) +
                                    " && find . -newermt '1970-01-02' -name '*.conf' -o -name '*.signal' | sort");
    const auto report = run_rejoin(p1, to(p2), true);
    ASSERT_TRUE(report) << report.error().what;
    EXPECT_TRUE(report->dry_run);
    std::vector<std::string> names;
    for (const auto& step : report->steps) {
        EXPECT_EQ(step.state, StepState::planned) << step.name;
        names.push_back(step.name);
    }
    EXPECT_EQ(p1.ask("SELECT pg_is_in_recovery()"), "f") << "it runs on";
    EXPECT_EQ(p2.ask("SELECT count(*) FROM pg_replication_slots"), "0");
    EXPECT_EQ(test::shell("cd " + shell_quoted(p1.data_dir) +
                          " && find . -newermt '1970-01-02' -name '*.conf' -o -name '*.signal' | sort"),
              before);
    EXPECT_EQ(steps_of(rejoined(p1, to(p2))), names);
}

std::optional<int> own_pg_basebackup() {
    for (const auto& entry : std::filesystem::directory_iterator{"/proc"}) {
        const int pid = std::atoi(entry.path().filename().c_str());
        if (pid > 0 && parent_process(pid) == ::getpid() && program_of(pid).ends_with("/pg_basebackup")) return pid;
    }
    return std::nullopt;
}

TEST_F(RejoinTest, ACancelledRejoinCanBeGoneOnWith) {
    diverge();
    p1.settings.max_rate = 512 * 1024;  // so that the copy does not end by itself
    p1.rebuild();
    asio::cancellation_signal cancel;
    std::optional<int> copier;
    auto site = p1.site();
    site.progress = [&](const Step& now) {
        if (now.name != "pg_basebackup" || !now.total_bytes || copier) return;
        copier = own_pg_basebackup();
        cancel.emit(asio::cancellation_type::terminal);
    };
    bool ended = false;
    asio::co_spawn(loop.context(), rejoin(site, to(p2, Method::basebackup)),
                   asio::bind_cancellation_slot(
                       cancel.slot(), [&](const std::exception_ptr& thrown, Result<OperationReport> report) {
                           ended = true;
                           EXPECT_TRUE(thrown || (!report && report.error().code == ErrorCode::interrupted));
                       }));
    loop.context().restart();
    loop.context().run();
    ASSERT_TRUE(ended);
    const auto file = read_operation(p1.state_dir);
    ASSERT_TRUE(file && *file);
    EXPECT_EQ((*file)->step, "pg_basebackup");
    EXPECT_EQ((*file)->attempts, 1);
    ASSERT_TRUE(copier);
    EXPECT_TRUE(test::ended(*copier));
    // The walsender ends only when it next uses the connection.
    p2.wait_for("SELECT count(*) FROM pg_stat_replication WHERE state = 'backup'", "0");

    p1.settings.max_rate.reset();
    p1.rebuild();
    rejoined(p1, to(p2, Method::basebackup));
    expect_follows(p1, p2);
    EXPECT_TRUE(beside(p1).empty());
}

}  // namespace
}  // namespace pgcm::server
