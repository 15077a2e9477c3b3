// The rules of backups and restores that need no server.
#include <gtest/gtest.h>

#include "backup/branches.hpp"
#include "backup/options_file.hpp"
#include "backup/retention.hpp"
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

Result<std::vector<Option>> parse_options(const std::string& text, const std::string& name, const std::string& stanza) {
    return read_options({{name, text}}, stanza, "main").transform([](const SiteOptions& site) { return site.options; });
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

TEST(Options, NoCipherIsLeftOut) {
    const std::string prod = "[prod]\nrepo1-cipher-type=aes-256-cbc\n";
    const auto stanza = [](const std::string& text, const std::string& given) {
        return read_options({{"file", text}}, given, "main").value_or(SiteOptions{"refused"}).stanza;
    };
    EXPECT_EQ(stanza(prod, ""), "prod");
    EXPECT_EQ(stanza(prod, "prd"), "refused");
    EXPECT_EQ(stanza(prod + "[test]\n", ""), "refused");
    EXPECT_EQ(stanza(prod + "[test]\n", "test"), "test");
    EXPECT_EQ(stanza("[prod]\npg1-path=/data\n", ""), "main") << "as in 0.2.0";
    EXPECT_FALSE(completed({"main", {{"", "repo1-path", "/backup"}, {"", "repo1-cipher-pass", "secret"}}}));
}

TEST(Retention, IsNotInventedForExistingBackups) {
    const Option path{"", "repo1-path", "/backup"}, ten{"", "repo1-retention-full", "10"},
        days{"", "repo1-retention-full-type", "time"};
    const Settings plain{"main", {path}};
    EXPECT_EQ(implied_retention(plain, 1, {}, true).at(0).value, "2");
    EXPECT_TRUE(implied_retention(plain, 1, {}, false).empty());
    EXPECT_TRUE(implied_retention({"main", {path, days}}, 1, {}, true).empty());
    EXPECT_EQ(implied_retention(plain, 1, {"main", {path, ten, days}}, false), (std::vector{ten, days}));
    EXPECT_TRUE(implied_retention(plain, 1, {"other", {path, ten}}, false).empty());
    EXPECT_FALSE(retention_of({"main", {path, ten, {"backup", "expire-auto", "n"}}}, 1).expires());
}

TEST(Retention, ListsWhatTheNextFullBackupExpires) {
    using Labels = std::vector<std::string>;
    Backups all{backup_at("full", 1, 1, noon), backup_at("diff", 1, 2, noon), backup_at("incr", 1, 3, noon),
                backup_at("full", 1, 4, noon + 48h)};
    const auto now = noon + 96h;
    EXPECT_EQ(expiring_backups(all, {.full = 2}, now), (Labels{"full1", "diff2", "incr3"}));
    EXPECT_EQ(expiring_backups(all, {.full = 3, .differential = 2}, now), (Labels{"diff2", "incr3"}));
    EXPECT_EQ(expiring_backups(all, {.full = 3, .is_in_days = true}, now), Labels{});
    EXPECT_EQ(expiring_backups(all, {.full = 1, .is_in_days = true}, now).size(), 3U);

    all.back().is_damaged = true;
    EXPECT_EQ(expiring_backups(all, {.full = 2}, now), Labels{});
    EXPECT_EQ(full_backups_to_keep(all, 1, [](const Backup& backup) { return !backup.is_damaged; }), 2);
}

TEST(Catalog, ThePrimaryAndTheHistoryShowThatTheLastSegmentsAreMissing) {
    const auto missing = [](const std::set<std::string>& archived, const std::string& last_archived) {
        return contiguous_wal(archived, third, Lsn{2 * segment}, segment, last_archived).missing;
    };
    EXPECT_EQ(missing(segments(1, 2, 4), "000000010000000000000004"), "");
    EXPECT_EQ(missing(segments(1, 2, 4), "000000030000000000000005"), "000000030000000000000005");
    EXPECT_EQ(missing(segments(1, 2, 3), ""), "000000010000000000000004");
}

// Timeline 2 began in segment 5, and its history file was archived a minute after noon.
bool is_ambiguous(const std::string& history, std::uint64_t last_of_first, WallTime stored_at,
                  Target target = {{}, {}, {}, Timeline{2}}) {
    ArchiveListing listing{segments(2, 5, 6, segments(1, 2, last_of_first)), {{"00000002.history", noon + 1min}}};
    for (const auto& name : listing.names) listing.stored_at[name] = stored_at;
    return !rival_timelines(listing, {{Timeline{2}, history}}, target, segment).empty();
}

TEST(Branches, AFailoverIsNoChoiceUnlessTheOldTimelineWentOn) {
    const std::string promotion = "1\t0/5000100\tno recovery target specified\n";
    EXPECT_FALSE(is_ambiguous(promotion, 4, noon + 1h));
    EXPECT_FALSE(is_ambiguous(promotion, 5, noon));
    EXPECT_TRUE(is_ambiguous(promotion, 5, noon + 1h));
    EXPECT_TRUE(is_ambiguous(promotion, 6, noon));
}

TEST(Branches, OnlyARestoreInPlaceEndsTheOldTimeline) {
    const std::string by_hand = "1\t0/5000100\tbefore X";
    const auto trial = with_departure(by_hand, {noon, Timeline{1}, Departure::Kind::new_cluster});
    EXPECT_TRUE(is_ambiguous(by_hand + "\n", 5, noon));
    EXPECT_TRUE(is_ambiguous(trial, 9, noon));
    EXPECT_FALSE(is_ambiguous(trial, 9, noon, {noon - 1s, {}, {}, Timeline{1}}));
    EXPECT_FALSE(is_ambiguous(with_departure(by_hand, {noon, Timeline{1}, Departure::Kind::in_place}), 9, noon));

    const auto released = by_hand + "; pgcm restore at 2026-05-01T12:00:00.500000Z left timeline 1\n";
    EXPECT_FALSE(is_ambiguous(released, 9, noon));
    EXPECT_TRUE(is_ambiguous(released, 9, noon - 1h));
    EXPECT_TRUE(is_ambiguous(released, 9, noon + 1h));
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

}  // namespace
}  // namespace pgcm::backup
