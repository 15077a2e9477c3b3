// The rules of backups and restores that need no server.
#include <gtest/gtest.h>

#include "backup/restore_rules.hpp"
#include "backup/schedule.hpp"
#include "backup/side_copy.hpp"
#include "backup/wal_reader.hpp"
#include "model/backup_window.hpp"

namespace pgcm::backup {
namespace {

constexpr std::uint64_t segment = 16U << 20U;
const WallTime noon = parse_time("2026-05-01T12:00:00Z").value();

Backup backup_at(const std::string& type, std::uint32_t timeline, std::uint64_t number, WallTime ended) {
    return {type + std::to_string(number), type,  7,  15, Timeline{timeline}, Lsn{number * segment + 40},
            Lsn{number * segment + 256},   ended, 100};
}

// Timeline 3 left timeline 1 in the middle of segment 5.
const Lineage third{Timeline{3}, {{Timeline{1}, Lsn{5 * segment + 100}}}};

std::set<std::string> segments(std::uint32_t timeline, std::uint64_t first, std::uint64_t last,
                               std::set<std::string> names = {}) {
    for (auto number = first; number <= last; ++number)
        names.insert(segment_name(Timeline{timeline}, Lsn{number * segment}, segment));
    return names;
}

TEST(WalNames, ASegmentWithAForkHasTheNewTimeline) {
    EXPECT_EQ(third.segment_at(Lsn{5 * segment - 1}, segment), "000000010000000000000004");
    EXPECT_EQ(third.segment_at(Lsn{5 * segment}, segment), "000000030000000000000005");
    EXPECT_EQ((Lineage{Timeline{2}, {{Timeline{1}, Lsn{5 * segment}}}}.segment_at(Lsn{4 * segment}, segment)),
              "000000010000000000000004");
    EXPECT_EQ(segment_name(Timeline{10}, parse_lsn("1F/C4000000").value(), 4 * segment), "0000000A0000001F00000031");
    EXPECT_EQ(segment_begin("0000000A0000001F00000031", 4 * segment), parse_lsn("1F/C4000000"));
    EXPECT_FALSE(segment_begin("0000000A0000001F00000031.partial", segment));
}

TEST(Catalog, WalEndsAtTheFirstMissingSegmentOfTheLineage) {
    auto archived = segments(3, 5, 7, segments(1, 2, 9));
    auto range = contiguous_wal(archived, third, Lsn{2 * segment + 40}, segment);
    EXPECT_EQ(range.end, Lsn{8 * segment});
    EXPECT_EQ(range.missing, "") << "the rest of timeline 1 is another branch";

    archived.erase("000000030000000000000005");
    range = contiguous_wal(archived, third, Lsn{2 * segment + 40}, segment);
    EXPECT_EQ(range.segments.size(), 3U);
    EXPECT_EQ(range.missing, "000000030000000000000005");

    const Backups backups{backup_at("full", 1, 2, noon), backup_at("incr", 3, 6, noon + 1h)};
    EXPECT_EQ(oldest_complete(backups, archived, third, segment).value().label, "incr6");
    EXPECT_FALSE(oldest_complete({backups.front()}, archived, third, segment));
}

TEST(Catalog, ChoosesTheNewestBackupBeforeTheTargetOnItsBranch) {
    const auto usable = backups_on(
        {backup_at("full", 1, 2, noon), backup_at("incr", 1, 4, noon + 1h), backup_at("incr", 1, 8, noon + 2h)}, third);
    EXPECT_EQ(choose_backup(usable, {}).value().label, "incr4");
    EXPECT_EQ(choose_backup(usable, {noon + 59min, {}, {}, {}}).value().label, "full2");
    EXPECT_EQ(choose_backup(usable, {{}, Lsn{4 * segment + 255}, {}, {}}).value().label, "full2");
    EXPECT_EQ(choose_backup(usable, {noon - 1ms, {}, {}, {}}).error().code, ErrorCode::refused);
    EXPECT_FALSE(choose_backup({}, {}));
}

TEST(Catalog, TheHistoryShowsWhichTimelineWasInUse) {
    // A restore left 1 for 2, which failed over to 3; a second restore left that for 4, a child of 1.
    std::map<std::uint32_t, std::string> files{
        {2, with_departure("1\t0/3000000\tbefore X\n\n", {noon, Timeline{1}})},
        {4, with_departure("1\t0/4000000\tbefore Y\n", {noon + 1h, Timeline{3}})}};
    files[3] = files[2] + "\n2\t0/5000000\tno recovery target specified\n";
    EXPECT_TRUE(begins_with_restore(files[2]));
    EXPECT_FALSE(begins_with_restore(files[3]));
    EXPECT_EQ(with_departure(files[2], {noon, Timeline{1}}), files[2]) << "a repeated step";

    const auto in_use = [&](WallTime time) {
        return timelines_in_use(Timeline{4}, time, [&](Timeline timeline) { return files[timeline.value]; })
            .value()
            .back()
            .value;
    };
    EXPECT_EQ(in_use(noon - 1us), 1U);
    EXPECT_EQ(in_use(noon), 3U);
    EXPECT_EQ(in_use(noon + 1h), 4U);
}

TEST(Schedule, ABackupIsDueByItsAgeOrAfterAChange) {
    const Settings settings{"main", {}, "/program"};
    ScheduleFacts facts{{backup_at("full", 1, 2, noon)}, third, false, false, false, noon + 23h};
    EXPECT_FALSE(due_backup(settings, facts));
    for (const auto cause :
         {&ScheduleFacts::begins_with_restore, &ScheduleFacts::has_lasting_gap, &ScheduleFacts::has_new_tablespace}) {
        auto changed = facts;
        changed.*cause = true;
        EXPECT_EQ(due_backup(settings, changed), BackupKind::incremental);
        EXPECT_FALSE(due_backup({"main", {}, "/program", 0ms}, changed));
    }

    facts.now = noon + 24h;
    EXPECT_EQ(due_backup(settings, facts), BackupKind::incremental);
    facts.backups.push_back(backup_at("incr", 1, 8, noon + 23h));
    EXPECT_EQ(due_backup(settings, facts), BackupKind::full) << "the newest one is on a branch that was left";
    facts.backups.pop_back();
    facts.now = noon + 7 * 24h;
    EXPECT_EQ(due_backup(settings, facts), BackupKind::full);
}

TEST(Options, TheStanzaOverridesGlobalOnesAndHostsAreLeftOut) {
    const auto options = parse_options(
        "# a comment\r\nrepo-path = "
        "/old\n[global:archive-push]\ncompress-level=1\n[main]\nrepo1-path=/new\npg1-path=/x\n"
        "db-port=1\nretention-full=4\n[other]\nprocess-max=9\n",
        "file", "main");
    EXPECT_EQ(options.value(), (std::vector<Option>{{"archive-push", "compress-level", "1"},
                                                    {"", "repo1-path", "/new"},
                                                    {"", "repo1-retention-full", "4"}}));

    const auto text = pgbackrest_conf(completed({"main", *options}).value(), "/state");
    EXPECT_TRUE(text.ends_with("log-level-file=off\n[global:archive-push]\ncompress-level=1\n")) << text;
    EXPECT_EQ(text.find("retention-full=2"), std::string::npos);
}

TEST(Options, ErrorsNameTheLineAndNoValue) {
    EXPECT_EQ(parse_options("[global]\nRepo1 Key: secret\n", "file", "main").error().what,
              "file:2: expected NAME=VALUE, as in pgbackrest.conf");
    const std::vector<Option> path{{"", "repo1-path", "/backup"}};
    EXPECT_FALSE(completed({"a;b", path}));
    EXPECT_FALSE(completed({"main", {{"", "repo1-path", "/a\ncmd=x"}}}));
    EXPECT_FALSE(completed({"main", path, "/program"}));
    EXPECT_FALSE(completed({"main", {{"", "repo1-host", "vault"}}}));
    EXPECT_TRUE(completed({"main", {{"", "repo1-host", "vault"}}, "", 0ms}));
    EXPECT_EQ(command_word("/a b/100%"), "'/a b/100%%'");
}

TEST(WalRecords, AreReadFromPgWaldump) {
    const auto record = parse_wal_record(
        "rmgr: Transaction len (rec/tot):     66/    66, tx:          0, lsn: 0/01500AB0, prev 0/01500A80, desc: "
        "COMMIT_PREPARED 724: 2026-05-01 12:00:00.000001 UTC; inval msgs: catcache 67");
    EXPECT_EQ(record.value().lsn, Lsn{0x1500AB0});
    EXPECT_EQ(record.value().end_of_transaction(), noon + 1us);
    EXPECT_FALSE((WalRecord{{}, "PREPARE gid x: 2026-05-01 12:00:00.000001 UTC"}.end_of_transaction()));
    EXPECT_FALSE(parse_wal_record("first record is after 0/3000000, at 0/3000028, skipping over 40 bytes"));
    EXPECT_EQ(recovery_failure("LOG:  redo done\nFATAL:  recovery ended\nLOG:  shutting down\n"), "recovery ended");
}

TEST(Window, TravelsInTheStatusMessage) {
    const BackupWindow window{noon, std::nullopt, noon + 1h};
    EXPECT_EQ(parse_backup_window(to_string(window)), window);
    EXPECT_EQ(parse_backup_window(",,"), BackupWindow{});
    EXPECT_FALSE(parse_backup_window(""));
}

TEST(RestoreSteps, AFailureGoesBackUntilThePrimaryHasStopped) {
    RestoreRecord record;
    record.coordinator = NodeName::make("a").value();
    record.operation.steps = restore_steps(record);
    while (task_of(*record.operation.current_step()) != CoordinatorTask::stop_server) end_step(record, "", noon);
    EXPECT_FALSE(can_be_cancelled(record));

    auto failed = record;
    EXPECT_EQ(end_step(failed, fail("no"), noon), StepEnd::next);
    EXPECT_EQ(task_of(*failed.operation.current_step()), CoordinatorTask::start_old);
    EXPECT_EQ(failed.operation.error.value().what, "no; the cluster keeps its data");

    end_step(record, "", noon);
    EXPECT_EQ(end_step(record, fail("no"), noon), StepEnd::repeat);
    EXPECT_EQ(task_of(*record.operation.current_step()), CoordinatorTask::promote);
}

}  // namespace
}  // namespace pgcm::backup
