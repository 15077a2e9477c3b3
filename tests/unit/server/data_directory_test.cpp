#include "server/data_directory/data_directory.hpp"

#include <fmt/format.h>
#include <gtest/gtest.h>
#include <sys/stat.h>
#include <unistd.h>

#include <filesystem>

#include "os/files.hpp"
#include "server/data_directory/auto_conf.hpp"
#include "server/data_directory/clone_directory.hpp"
#include "server/data_directory/control_data.hpp"
#include "server/data_directory/used_places.hpp"
#include "server/data_directory/wal_records.hpp"
#include "support.hpp"

namespace pgcm::server {
namespace {

namespace fs = std::filesystem;
using test::get;
using test::put;
using test::there;

const std::string own_1 = "pgcm-20240501T120000Z", own_2 = "pgcm-20240502T120000Z-007";
const std::string wal_name = "00000001000000000000000A";

// A directory that looks like a server's, with a name that a careless program would trip over.
class DataDirectoryTest : public ::testing::Test {
  protected:
    DataDirectoryTest() {
        place.data_dir = directory / "it's \"main\" ü";
        place.state_dir = directory / "state";
        ::mkdir(place.data_dir.c_str(), 0700);
        ::mkdir(place.state_dir.c_str(), 0700);
        put(in("PG_VERSION"), "15\n");
        put(in("postgresql.conf"), "port = 1111\n");
        put(in("postgresql.auto.conf"), "# header\nwork_mem = '4MB'\nprimary_conninfo = 'old'\n");
    }
    std::string in(const std::string& name) const { return place.data_dir + "/" + name; }
    std::string beside(const std::string& suffix) const { return place.data_dir + suffix; }
    void make_clone(const std::string& content) {
        ::mkdir(clone_path(place).c_str(), 0700);
        put(clone_path(place) + "/PG_VERSION", content);
    }

    test::TemporaryDirectory directory{"a dir with 'quotes' ö"};
    ServerFiles place;
};

TEST_F(DataDirectoryTest, TellsALineupFromItsSignals) {
    EXPECT_EQ(inspect(place).directory_role, DataDirectoryRole::primary);
    put(in("standby.signal"), "");
    EXPECT_EQ(inspect(place).directory_role, DataDirectoryRole::standby);
    ::unlink(in("standby.signal").c_str());
    put(in("recovery.signal"), "");
    EXPECT_EQ(inspect(place).directory_role, DataDirectoryRole::standby);
    ::unlink(in("PG_VERSION").c_str());
    EXPECT_EQ(inspect(place).directory_role, DataDirectoryRole::empty);
    place.data_dir += "/nowhere";
    EXPECT_EQ(inspect(place).directory_role, DataDirectoryRole::empty);
    EXPECT_EQ(inspect(place).process, Process::stopped);
}

TEST_F(DataDirectoryTest, ALivingProcessOfThatNumberIsNoPostmaster) {
    // kill(pid, 0) would call our own test a server (FACTS.md 24).
    put(in("postmaster.pid"),
        std::to_string(::getpid()) + "\n" + place.data_dir + "\n1700000000\n5432\n/tmp\n\n1 2\nready   \n");
    const auto host = inspect(place);
    EXPECT_EQ(host.process, Process::stopped);
    EXPECT_FALSE(host.postmaster_pid);
    const auto file = read_postmaster_file(place.data_dir);
    ASSERT_TRUE(file && *file);
    EXPECT_EQ((*file)->pid, ::getpid());
    EXPECT_EQ((*file)->status, "ready");
    EXPECT_EQ((*file)->started, 1700000000);
}

TEST_F(DataDirectoryTest, RemovesALockFileWhosePidTheNextProcessCouldGet) {
    constexpr int above_pid_max = 5'000'000;
    put(in("postmaster.pid"), std::to_string(above_pid_max) + "\n" + place.data_dir + "\n1700000000\n");
    ASSERT_TRUE(prepare_start(place));
    EXPECT_FALSE(there(in("postmaster.pid")));
}

TEST_F(DataDirectoryTest, ReadsAPostmasterFileThatIsHalfWritten) {
    put(in("postmaster.pid"), "");
    EXPECT_FALSE(*read_postmaster_file(place.data_dir));
    put(in("postmaster.pid"), "-4711\n");
    const auto file = read_postmaster_file(place.data_dir);
    ASSERT_TRUE(file && *file);
    EXPECT_EQ((*file)->pid, 4711);
    EXPECT_EQ((*file)->status, "");
}

TEST(WalRecords, PageHeadersMoveTheEndOfARecord) {
    const auto end_of = [](std::uint64_t begin, std::uint64_t bytes) {
        return record_end(Lsn{begin}, bytes, 0x2000, 0x1000000).value;
    };
    EXPECT_EQ(end_of(0x1001F00, 0x100), 0x1002000U);
    EXPECT_EQ(end_of(0x1001F00, 0x101), 0x1002001U + 24);
    EXPECT_EQ(end_of(0x1001F00, 0x2100), 0x1004000U + 2 * 24);
    EXPECT_EQ(end_of(0x1FFFF00, 0x101), 0x2000001U + 40);
}

TEST_F(DataDirectoryTest, PreparesAStandby) {
    for (const auto* name : {"recovery.signal", "promote", "promote.signal"}) put(in(name), "");
    ::chmod(in("postgresql.auto.conf").c_str(), 0640);
    const std::string conninfo = "host='a b' password='it''s \\\\ ü'";
    ASSERT_TRUE(prepare_standby(place.data_dir, Upstream{conninfo, "slot_1"}));
    EXPECT_TRUE(there(in("standby.signal")));
    for (const auto* name : {"recovery.signal", "promote", "promote.signal"}) EXPECT_FALSE(there(in(name))) << name;
    const auto text = get(in("postgresql.auto.conf"));
    EXPECT_EQ(parameter_in(text, "primary_conninfo"), conninfo);
    EXPECT_EQ(parameter_in(text, "primary_slot_name"), "slot_1");
    EXPECT_EQ(parameter_in(text, "recovery_target_timeline"), "latest");
    EXPECT_EQ(parameter_in(text, "wal_retrieve_retry_interval"), "100ms");
    EXPECT_EQ(parameter_in(text, "work_mem"), "4MB");
    EXPECT_EQ(text.find("'old'"), std::string::npos);
    struct stat facts {};
    ASSERT_EQ(::stat(in("postgresql.auto.conf").c_str(), &facts), 0);
    EXPECT_EQ(facts.st_mode & 07777U, 0640U);
}

TEST_F(DataDirectoryTest, WithoutUpstreamTheConninfoStays) {
    ASSERT_TRUE(prepare_standby(place.data_dir, std::nullopt));
    EXPECT_EQ(parameter_in(get(in("postgresql.auto.conf")), "primary_conninfo"), "old");
    EXPECT_TRUE(there(in("standby.signal")));
}

TEST_F(DataDirectoryTest, ReplacesWhatALinkPointsTo) {
    put(directory / "elsewhere", "primary_conninfo = 'old'\n");
    ::unlink(in("postgresql.auto.conf").c_str());
    ASSERT_EQ(::symlink((directory / "elsewhere").c_str(), in("postgresql.auto.conf").c_str()), 0);
    ASSERT_TRUE(prepare_standby(place.data_dir, Upstream{"host=new", ""}));
    struct stat facts {};
    ASSERT_EQ(::lstat(in("postgresql.auto.conf").c_str(), &facts), 0);
    EXPECT_TRUE(S_ISLNK(facts.st_mode));
    EXPECT_EQ(parameter_in(get(directory / "elsewhere"), "primary_conninfo"), "host=new");
}

TEST_F(DataDirectoryTest, AStartClearsPromoteFiles) {
    put(in("promote"), "");
    put(in("promote.signal"), "");
    ASSERT_TRUE(prepare_start(place));
    EXPECT_FALSE(there(in("promote")));
    EXPECT_FALSE(there(in("promote.signal")));
}

TEST_F(DataDirectoryTest, NeverStartsWhileTheMarkStands) {
    ASSERT_TRUE(mark_rewinding(place, "test"));
    EXPECT_TRUE(inspect(place).rewinding);
    const auto refused = prepare_start(place);
    ASSERT_FALSE(refused);
    EXPECT_EQ(refused.error().code, ErrorCode::refused);
    // Either of the two marks is enough.
    ::unlink(beside(".pgcm-rewinding").c_str());
    EXPECT_FALSE(prepare_start(place));
    ASSERT_TRUE(mark_rewinding(place, "test"));
    ::unlink((place.state_dir + "/rewinding").c_str());
    EXPECT_FALSE(prepare_start(place));
    ASSERT_TRUE(clear_rewinding(place));
    EXPECT_TRUE(prepare_start(place));
    EXPECT_FALSE(inspect(place).rewinding);
    EXPECT_TRUE(clear_rewinding(place));
}

TEST_F(DataDirectoryTest, AMarkThatCannotBeReadStopsTheStart) {
    place.state_dir = in("PG_VERSION") + "/" + std::string(300, 'x');  // ENOTDIR: surely no mark
    EXPECT_TRUE(prepare_start(place));
    place.state_dir = directory / std::string(300, 'x');  // ENAMETOOLONG: who knows
    EXPECT_FALSE(prepare_start(place));
}

TEST_F(DataDirectoryTest, SavesAndRestoresTheConfiguration) {
    ::chmod(in("postgresql.conf").c_str(), 0640);
    ::mkdir(in("conf.d").c_str(), 0700);
    put(in("conf.d/own.conf"), "a = 1\n");
    put(in("server.key"), "secret");
    ::chmod(in("server.key").c_str(), 0600);
    put(in("notes.txt"), "not ours");
    ASSERT_TRUE(save_configuration(place));
    put(in("postgresql.conf"), "port = 2222\n");
    put(in("postgresql.auto.conf"), "theirs\n");
    put(in("conf.d/own.conf"), "theirs\n");
    put(in("server.key"), "theirs");
    put(in("notes.txt"), "theirs");
    ASSERT_TRUE(restore_configuration(place, place.data_dir));
    EXPECT_EQ(get(in("postgresql.conf")), "port = 1111\n");
    EXPECT_EQ(get(in("conf.d/own.conf")), "a = 1\n");
    EXPECT_EQ(get(in("server.key")), "secret");
    EXPECT_EQ(get(in("notes.txt")), "theirs");
    struct stat facts {};
    ASSERT_EQ(::stat(in("postgresql.conf").c_str(), &facts), 0);
    EXPECT_EQ(facts.st_mode & 07777U, 0640U);
}

TEST_F(DataDirectoryTest, ASavedSetOutlivesAKilledRewind) {
    ASSERT_TRUE(save_configuration(place));
    ASSERT_TRUE(mark_rewinding(place, "pg_rewind"));
    put(in("postgresql.conf"), "port = 2222\n");  // pg_rewind got this far
    ASSERT_TRUE(save_configuration(place));       // the next attempt
    ASSERT_TRUE(restore_configuration(place, place.data_dir));
    EXPECT_EQ(get(in("postgresql.conf")), "port = 1111\n");
    ASSERT_TRUE(clear_rewinding(place));
    put(in("postgresql.conf"), "port = 3333\n");  // the operator's change, later
    ASSERT_TRUE(save_configuration(place));
    put(in("postgresql.conf"), "port = 2222\n");
    ASSERT_TRUE(restore_configuration(place, place.data_dir));
    EXPECT_EQ(get(in("postgresql.conf")), "port = 3333\n");
}

TEST_F(DataDirectoryTest, WalThatPgRewindRemovesIsPutBack) {
    const std::string before = "pg_wal/000000010000000000000004", after = "pg_wal/000000010000000000000005";
    const std::string later = "pg_wal/000000020000000000000004";
    const TimelineSwitch fork{Timeline{1}, Lsn{0x5000ED0}};
    constexpr std::uint64_t segment = 16U << 20U;
    ::mkdir(in("pg_wal").c_str(), 0700);
    for (const auto& file : {before, after, later}) put(in(file), "ours");
    ASSERT_TRUE(keep_wal(place, fork, segment, false));
    for (const auto& file : {before, after, later}) ::unlink(in(file).c_str());  // pg_rewind, which is killed then
    ASSERT_TRUE(keep_wal(place, fork, segment, true));
    ASSERT_TRUE(restore_wal(place));
    EXPECT_EQ(get(in(before)), "ours");
    EXPECT_FALSE(there(in(after))) << "it may go on differently";
    EXPECT_FALSE(there(in(later)));
    EXPECT_FALSE(there(beside(".pgcm-wal")));

    ASSERT_TRUE(keep_wal(place, fork, segment, false));
    ::unlink(in(before).c_str());
    put(in(before), "theirs");
    ASSERT_TRUE(restore_wal(place));
    EXPECT_EQ(get(in(before)), "theirs") << "it is no older one";

    ASSERT_TRUE(keep_wal(place, fork, segment, false));
    ::unlink(in(before).c_str());
    ASSERT_TRUE(keep_wal(place, fork, segment, false)) << "what was kept long ago may be another file by now";
    ASSERT_TRUE(restore_wal(place));
    EXPECT_FALSE(there(in(before)));
    ASSERT_TRUE(keep_wal(place, fork, segment, false));
    ASSERT_TRUE(discard_configuration(place));
    EXPECT_FALSE(there(beside(".pgcm-wal")));
}

TEST_F(DataDirectoryTest, ACloneGetsTheConfigurationOfTheNode) {
    make_clone("15\n");
    put(clone_path(place) + "/postgresql.conf", "port = 2222\n");
    ASSERT_TRUE(adopt_configuration(place, clone_path(place)));
    EXPECT_EQ(get(clone_path(place) + "/postgresql.conf"), "port = 1111\n");
    // With the mark standing, what is in the data directory may be the primary's.
    ASSERT_TRUE(save_configuration(place));
    ASSERT_TRUE(mark_rewinding(place, "pg_rewind"));
    put(in("postgresql.conf"), "port = 2222\n");
    ASSERT_TRUE(adopt_configuration(place, clone_path(place)));
    EXPECT_EQ(get(clone_path(place) + "/postgresql.conf"), "port = 1111\n");
}

TEST_F(DataDirectoryTest, KnowsARestoreThatCanGoOn) {
    make_clone("15\n");
    EXPECT_FALSE(is_restored_in_part(place));
    put(clone_path(place) + "/backup.manifest", "");
    EXPECT_TRUE(is_restored_in_part(place));
    ::mkdir((clone_path(place) + "/pg_tblspc").c_str(), 0700);
    EXPECT_TRUE(is_restored_in_part(place));
    put(clone_path(place) + "/pg_tblspc/16384", "");
    EXPECT_FALSE(is_restored_in_part(place)) << "the tablespace has another place in the next copy";
}

TEST_F(DataDirectoryTest, SwapsACloneIn) {
    make_clone("new\n");
    ASSERT_FALSE(swap_in(place, "20260101T000000Z")) << "a clone that nobody declared complete";
    ASSERT_TRUE(accept_clone(place));
    ASSERT_TRUE(swap_in(place, "20260101T000000Z"));
    EXPECT_EQ(get(in("PG_VERSION")), "new\n");
    EXPECT_EQ(get(beside(".pgcm-old-20260101T000000Z/PG_VERSION")), "15\n");
    EXPECT_FALSE(there(beside(".pgcm-new")));
    EXPECT_FALSE(there(beside(".pgcm-ready")));
    make_clone("newer\n");
    ASSERT_TRUE(accept_clone(place));
    ASSERT_TRUE(swap_in(place, "20260101T000000Z")) << "the same second";
    const auto removed = discard_old(place, true);
    ASSERT_TRUE(removed);
    EXPECT_EQ(*removed, 1);
    EXPECT_EQ(get(beside(".pgcm-old-20260101T000000Z/PG_VERSION")), "15\n");
    EXPECT_EQ(*discard_old(place, false), 1);
    EXPECT_EQ(get(in("PG_VERSION")), "newer\n");
}

TEST_F(DataDirectoryTest, KeepsTheOldCopyAfterAKillBehindTheSwap) {
    for (const bool keeps_old : {true, false}) {
        make_clone("new\n");
        ASSERT_TRUE(accept_clone(place));
        ASSERT_TRUE(swap_in(place, "20260101T000000Z", keeps_old));
        EXPECT_EQ(discard_old(place, false), keeps_old ? 0 : 1);
        EXPECT_EQ(get(beside(".pgcm-suspect/PG_VERSION")), "15\n");
    }
}

TEST_F(DataDirectoryTest, WhereNoneIsInSightNothingOldIs) {
    place.data_dir = beside("/nowhere/data");
    EXPECT_EQ(discard_old(place, false), 0);
}

TEST_F(DataDirectoryTest, AHalfSwapIsFinished) {
    make_clone("new\n");
    ASSERT_TRUE(accept_clone(place));
    EXPECT_EQ(finish_swap(place), false) << "the data directory stands: nothing was begun";
    ASSERT_EQ(::rename(place.data_dir.c_str(), beside(".pgcm-old-20260101T000000Z").c_str()), 0);  // and killed here
    ASSERT_TRUE(discard_clone(place));
    ASSERT_TRUE(prepare_start(place));
    EXPECT_EQ(get(in("PG_VERSION")), "new\n");
    EXPECT_EQ(finish_swap(place), false);
}

TEST_F(DataDirectoryTest, HalfClonesAreThrownAway) {
    make_clone("half\n");
    ASSERT_TRUE(discard_clone(place));
    EXPECT_FALSE(there(clone_path(place)));
    make_clone("whole\n");
    ASSERT_TRUE(accept_clone(place));
    ASSERT_TRUE(discard_clone(place));
    EXPECT_FALSE(there(beside(".pgcm-ready")));
    EXPECT_TRUE(there(in("PG_VERSION")));
}

TEST_F(DataDirectoryTest, DiscardsOnlyItsOwn) {
    for (const auto* suffix : {".pgcm-old-20260101T000000Z", ".pgcm-old-mine", ".old", "2.pgcm-old-20260101T000000Z"})
        ::mkdir(beside(suffix).c_str(), 0700);
    EXPECT_EQ(*discard_old(place, false), 1);
    EXPECT_TRUE(there(beside(".pgcm-old-mine")));
    EXPECT_TRUE(there(beside(".old")));
    EXPECT_TRUE(there(beside("2.pgcm-old-20260101T000000Z")));
}

TEST_F(DataDirectoryTest, WorksBesideTheRealPlaceOfALink) {
    ::mkdir((directory / "disk").c_str(), 0700);
    const auto real = directory / "disk/main";
    ASSERT_EQ(::rename(place.data_dir.c_str(), real.c_str()), 0);
    ASSERT_EQ(::symlink("disk/main", (directory / "link").c_str()), 0);
    place.data_dir = directory / "link";
    EXPECT_EQ(clone_path(place), real_place(real) + ".pgcm-new");
    make_clone("new\n");
    ASSERT_TRUE(accept_clone(place));
    ASSERT_EQ(::rename(real.c_str(), (real + ".pgcm-old-20260101T000000Z").c_str()), 0);  // the link dangles
    EXPECT_EQ(finish_swap(place), true);
    EXPECT_EQ(get(real + "/PG_VERSION"), "new\n");
}

TEST_F(DataDirectoryTest, EmptiesInPlace) {
    ::mkdir((directory / "wal").c_str(), 0700);
    put(directory / ("wal/" + wal_name), "x");
    put(directory / "precious", "x");
    ASSERT_EQ(::symlink((directory / "wal").c_str(), in("pg_wal").c_str()), 0);
    ASSERT_EQ(::symlink((directory / "precious").c_str(), in("link").c_str()), 0);
    EXPECT_EQ(clone_obstacle(place), "");
    ASSERT_TRUE(empty_in_place(place));
    EXPECT_TRUE(names_in(place.data_dir)->empty());
    EXPECT_TRUE(names_in(directory / "wal")->empty());
    EXPECT_TRUE(there(directory / "precious"));
}

// The first attempt was killed after it had removed PG_VERSION.
TEST_F(DataDirectoryTest, KeepsTheTablespaceOfAnotherVersionWhenARemovalIsRepeated) {
    const auto old = place.data_dir + ".pgcm-old-20240501T120000Z";
    for (const std::string name : {"PG_13_202007201", "PG_15_202209061"})
        fs::create_directories(directory / fmt::format("space/{}/{}", own_1, name));
    fs::create_directories(old + "/pg_tblspc");
    fs::create_directory_symlink(directory / ("space/" + own_1), old + "/pg_tblspc/1");
    EXPECT_EQ(discard_old(place, false), 1);
    EXPECT_EQ(names_in(directory / ("space/" + own_1)), (std::vector<std::string>{"PG_13_202007201"}));
}

TEST_F(DataDirectoryTest, RemovesOnlyWhatBelongsToOneCopy) {
    const auto old = place.data_dir + ".pgcm-old-20240501T120000Z";
    for (const auto& name : Paths{"shared/PG_15", "shared/" + own_1, "wal/" + own_2, "wal/archive_status", "pgcm-fast"})
        fs::create_directories(directory / name);
    for (const auto& name :
         Paths{wal_name, wal_name + ".partial", wal_name + ".00000028.backup", "00000002.history", "xlogtemp.7",
               "00000003.history.pgcm-tmp", own_2 + "/" + wal_name, wal_name + ".gz", "ballast"})
        put(directory / ("wal/" + name), "x");
    put(directory / "pgcm-fast/notes", "x");
    fs::create_directories(old + "/pg_tblspc");
    fs::create_directory_symlink(directory / "shared", old + "/pg_tblspc/1");
    fs::create_directory_symlink(directory / ("shared/" + own_1), old + "/pg_tblspc/2");
    fs::create_directory_symlink(directory / "pgcm-fast", old + "/pg_tblspc/3");
    fs::create_directory_symlink(directory / "wal", old + "/pg_wal");
    EXPECT_EQ(discard_old(place, false), 1);
    EXPECT_EQ(names_in(directory / "shared"), (Paths{"PG_15"}));
    EXPECT_EQ(names_in(directory / "wal"), (Paths{wal_name + ".gz", "ballast", own_2}));
    EXPECT_TRUE(there(directory / "pgcm-fast/notes"));
    EXPECT_EQ(own_place("/fast/", "2"), "/fast/pgcm-2");
    EXPECT_EQ(own_place("/fast/" + own_1, "2"), "/fast/pgcm-2");
    EXPECT_EQ(own_place("/pgcm-fast", "2"), "/pgcm-fast/pgcm-2");
}

// A data directory that is a mount point has them inside.
TEST_F(DataDirectoryTest, NeitherRewindsNorEmptiesAKeptCopyAway) {
    for (const std::string name : {"suspect", "suspect-2", "before-20240501T120000Z"}) {
        const auto copy = in("pgsql_tmp.pgcm-" + name);
        fs::create_directories(copy + "/base");
        EXPECT_TRUE(rewind_hazard(place).starts_with(copy)) << name;
        EXPECT_FALSE(empty_in_place(place)) << name;
        EXPECT_TRUE(there(copy + "/base")) << name;
        fs::remove_all(copy);
    }
    EXPECT_EQ(rewind_hazard(place), "");
}

TEST_F(DataDirectoryTest, FindsAStoppedServerInADirectoryWithoutAVersion) {
    fs::remove(in("PG_VERSION"));
    fs::create_directories(in("space/PG_15_202209061"));
    EXPECT_EQ(replacement_hazard(place), "");
    fs::create_directories(in("data/global"));
    put(in("data/global/pg_control"), "x");
    EXPECT_NE(replacement_hazard(place).find("holds the data of another server"), std::string::npos);
}

TEST_F(DataDirectoryTest, KnowsWhereNoCloneCanBeMade) {
    EXPECT_EQ(clone_obstacle(place), "");
    place.data_dir = "/dev";  // with /dev/shm inside
    EXPECT_NE(clone_obstacle(place).find("mount point"), std::string::npos);
}

TEST(ControlData, ParsesWhatPgControldataPrints) {
    const auto data = parse_control_data(
        "pg_control version number:            1300\n"
        "Database system identifier:           7300000000000000001\n"
        "Database cluster state:               shut down in recovery\n"
        "Latest checkpoint location:           0/3000098\n"
        "Latest checkpoint's TimeLineID:       2\n"
        "Latest checkpoint's full_page_writes: on\n"
        "Min recovery ending loc's timeline:   3\n"
        "wal_log_hints setting:                off\n"
        "Data page checksum version:           1\n");
    EXPECT_EQ(data.system_identifier, 7300000000000000001U);
    EXPECT_EQ(data.timeline, Timeline{2});
    EXPECT_EQ(data.recovery_timeline, Timeline{3});
    EXPECT_EQ(data.checkpoint, (Lsn{0x3000098}));
    EXPECT_TRUE(data.shut_down());
    EXPECT_TRUE(data.full_page_writes);
    EXPECT_TRUE(data.checksums);
    EXPECT_FALSE(data.wal_log_hints);
    EXPECT_FALSE(parse_control_data("garbage\n: \n").system_identifier);
}

TEST(ControlData, TellsADestroyedFileFromOneOfAnotherVersion) {
    const auto with_catalog = [](const std::string& version) {
        return parse_control_data("Catalog version number:               " + version + "\n");
    };
    for (const auto* warning :
         {"WARNING: Calculated CRC checksum does not match value stored in file.",
          "pg_controldata: warning: calculated CRC checksum does not match value stored in control file"}) {
        EXPECT_TRUE(is_destroyed(with_catalog("0"), warning));
        EXPECT_TRUE(is_destroyed(with_catalog("4294967295"), warning));
        EXPECT_FALSE(is_destroyed(with_catalog("202506291"), warning));
    }
    EXPECT_FALSE(is_destroyed(with_catalog("302307241"), ""));  // forks number their catalogs in their own way
}

TEST_F(DataDirectoryTest, ZeroedControlFileHasNoSystemIdentifier) {
    place.bin_dir = test::bin_dir();
    ::mkdir(in("global").c_str(), 0700);
    put(in("global/pg_control"), std::string(8192, '\0'));
    const auto host = inspect(place);
    EXPECT_EQ(host.system_identifier, std::nullopt);
    EXPECT_NE(host.message.find("pg_control is damaged"), std::string::npos) << host.message;
}

TEST(ControlData, KnowsAnUnfinishedCopyInEitherNotation) {
    const auto copied_from = [](const std::string& lsn) {
        return parse_control_data("Backup start location:                " + lsn + "\n").copied_from;
    };
    EXPECT_EQ(copied_from("0/0"), std::nullopt);
    EXPECT_EQ(copied_from("0/00000000"), std::nullopt);  // PostgreSQL 19
    EXPECT_EQ(copied_from("0/02000028"), (Lsn{0x2000028}));
}

TEST(Files, PathsArePutTogetherRight) {
    EXPECT_EQ(parent_of("/a/b/"), "/a");
    EXPECT_EQ(parent_of("/a"), "/");
    EXPECT_EQ(parent_of("a"), ".");
    EXPECT_EQ(base_name("/a/b/"), "b");
    EXPECT_EQ(base_name("/a"), "a");
    EXPECT_EQ(base_name("a"), "a");
}

}  // namespace
}  // namespace pgcm::server
