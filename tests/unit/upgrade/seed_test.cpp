// What a standby takes from the primary's seed, and what from its own files.
#include "upgrade/seed.hpp"

#include <gtest/gtest.h>

#include "../temporary_folder.hpp"
#include "upgrade/relation_files.hpp"

namespace pgcm::upgrade {
namespace {

// A page begins with its LSN.
std::string page(char lsn, char content = 'x') {
    return std::string(8, lsn) + std::string(8184, content);
}

struct Seeded : testing::Test {
    TemporaryFolder root;
    Copy primary_old = copy(15, "a15"), primary_new = copy(17, "a17");
    Copy standby_old = copy(15, "b15"), standby_new = copy(17, "b17");
    server::ControlData stopped;
    std::function<void()> during_pg_upgrade = [] {};
    LoggedRelations logged = std::set<std::string>{};
    ReadRemote read = [this](const std::string& path, std::uint64_t offset, std::size_t bytes) -> Result<std::string> {
        return root.read("a17/" + path).substr(offset, bytes);
    };

    Copy copy(int version, const std::string& name) const { return {version, {root / name, "", ""}}; }

    // The standby's pages differ from the primary's, as by hint bits.
    void add_table(const std::string& old_path, const std::string& new_path) const {
        root.write("a15/" + old_path, page('1'));
        root.write("a17/" + new_path, page('1'));
        root.write("b15/" + old_path, page('1', 'b'));
    }

    Seeded() {
        stopped.checkpoint = Lsn{77};
        stopped.cluster_state = "shut down in recovery";
        root.write("a17/PG_VERSION", "17\n");
        root.write("a17/global/pg_control", "control");
        root.write("a17/postgresql.conf", "the primary's own");
        root.write("a17/pg_wal/000000010000000000000003", "wal" + std::string(100, '\0'));
        root.write("b17/postgresql.conf", "the standby's own");
        add_table("base/5/16400", "base/5/16400");
    }

    Result<void> write() const {
        auto stamps = stamp_relations(primary_old).value();
        root.write("a17/postmaster.opts", "");
        during_pg_upgrade();
        return write_seed(primary_old, primary_new, stopped, {std::move(stamps), primary_new, logged});
    }

    bool is_reused() const { return write() && read_seed(read).value().relations.contains("base/5/16400"); }

    Result<std::string> fill(FileTransfer method = FileTransfer::link) const {
        return write().and_then([this] { return read_seed(read); }).and_then([&](const Seed& seed) {
            return fill_from_seed(seed, read, standby_old, standby_new, method);
        });
    }
    bool has(const std::string& path) const { return std::filesystem::exists(root / ("b17/" + path)); }
};

TEST_F(Seeded, has_the_servers_files_and_leaves_the_control_file_to_the_caller) {
    EXPECT_EQ(fill().value(), "control");
    EXPECT_FALSE(has("global/pg_control"));
    EXPECT_EQ(root.read("b17/PG_VERSION"), "17\n");
    EXPECT_EQ(root.read("b17/pg_wal/000000010000000000000003"), "wal" + std::string(100, '\0'));
    EXPECT_EQ(root.read("b17/postgresql.conf"), "the standby's own");
    EXPECT_EQ(read_seed(read).value().checkpoint, Lsn{77});
}

TEST_F(Seeded, fits_only_a_standby_that_stopped_at_the_same_checkpoint_with_the_same_checksums) {
    ASSERT_TRUE(write());
    const auto seed = read_seed(read).value();
    EXPECT_TRUE(check_fits_seed(seed, stopped));

    std::array others{stopped, stopped, stopped};
    others[0].checkpoint = Lsn{76};
    others[1].cluster_state = "in archive recovery";
    others[2].checksums = true;
    for (const auto& other : others) EXPECT_FALSE(check_fits_seed(seed, other));
}

TEST_F(Seeded, takes_all_forks_of_a_table_from_the_standby) {
    root.write("a17/base/5/16400_fsm", "only on the primary");
    root.write("b15/base/5/16400_vm", "visibility");
    add_table("pg_tblspc/9/PG_15_1/5/16500", "pg_tblspc/9/PG_17_2/5/16500");
    ASSERT_TRUE(fill());

    EXPECT_TRUE(std::filesystem::equivalent(root / "b17/base/5/16400", root / "b15/base/5/16400"));
    EXPECT_EQ(root.read("b17/base/5/16400_vm"), "visibility");
    EXPECT_FALSE(has("base/5/16400_fsm"));
    EXPECT_EQ(root.read("b17/pg_tblspc/9/PG_17_2/5/16500"), page('1', 'b'));
}

TEST_F(Seeded, takes_no_directory_or_stray_file_for_a_relation) {
    add_table("pg_tblspc/9/PG_15_1/16390/16500", "pg_tblspc/9/PG_17_2/16390/16500");
    root.write("a15/base/5/16400.bak", page('1'));
    root.write("b15/base/5/16400.bak", page('1'));
    ASSERT_TRUE(fill());
    EXPECT_EQ(root.read("b17/pg_tblspc/9/PG_17_2/16390/16500"), page('1', 'b'));
    EXPECT_EQ(root.read("b17/base/5/16400"), page('1', 'b'));
    EXPECT_FALSE(has("base/5/16400.bak"));
}

TEST_F(Seeded, reuses_no_relation_of_which_either_version_has_written_a_fork_or_segment) {
    for (const std::string file : {"/base/5/16400", "/base/5/16400.1", "/base/5/16400_vm"})
        for (const auto& writers : {Paths{"a15", "a17"}, Paths{"a17"}, Paths{}}) {
            for (const auto* copy : {"a15", "a17"}) root.write(copy + file, page('1') + page('1'));
            during_pg_upgrade = [&] {
                for (const auto& copy : writers) root.write(copy + file, page('1') + page('2'));
            };
            EXPECT_EQ(is_reused(), writers.empty()) << file << writers.size();
        }
}

TEST_F(Seeded, reuses_no_relation_that_has_gained_or_lost_a_file) {
    during_pg_upgrade = [this] { add_table("base/5/16400_vm", "base/5/16400_vm"); };
    EXPECT_FALSE(is_reused());
    during_pg_upgrade = [this] { root.write("a17/base/5/16400_vm", ""); };
    EXPECT_FALSE(is_reused());
}

TEST_F(Seeded, finds_a_write_before_the_last_start_by_the_wal_or_else_by_comparing) {
    add_table("base/5/16400.1", "base/5/16400.1");
    logged = std::nullopt;
    EXPECT_TRUE(is_reused());
    root.write("a17/base/5/16400.1", page('2'));
    EXPECT_FALSE(is_reused());
    logged = std::set<std::string>{"5/16400"};
    EXPECT_FALSE(is_reused());
}

TEST_F(Seeded, needs_a_proof_from_a_version_with_login_triggers) {
    ASSERT_TRUE(write());
    auto seed = read_seed(read).value();
    EXPECT_TRUE(std::exchange(seed.is_proven, false));
    EXPECT_FALSE(fill_from_seed(seed, read, copy(17, "b15"), standby_new, FileTransfer::link));
    EXPECT_TRUE(fill_from_seed(seed, read, standby_old, standby_new, FileTransfer::link));
}

TEST(WalDump, counts_only_if_it_is_whole) {
    const std::string reset = "rmgr: XLOG tx: 0, lsn: 0/03000028, prev 0/00000000, desc: CHECKPOINT_SHUTDOWN\n";
    const std::string change =
        "rmgr: Heap2 tx: 0, lsn: 0/030000A0, prev 0/03000028, desc: VISIBLE, "
        "blkref #0: rel 1663/5/16400 fork vm blk 0, blkref #1: rel 9/7/16500 blk 3\n";
    const std::string last = "rmgr: XLOG tx: 0, lsn: 0/03000100, prev 0/030000A0, desc: CHECKPOINT_SHUTDOWN\n";
    const Lsn checkpoint{0x3000100};
    EXPECT_EQ(relations_in_wal_dump(reset + change + last, checkpoint), (std::set<std::string>{"5/16400", "7/16500"}));
    for (const auto& part : {change + last, reset + last, reset + change, std::string{}})
        EXPECT_FALSE(relations_in_wal_dump(part, checkpoint)) << part;
}

TEST_F(Seeded, shares_no_file_if_it_copies) {
    ASSERT_TRUE(fill(FileTransfer::copy));
    EXPECT_EQ(std::filesystem::hard_link_count(root / "b17/base/5/16400"), 1U);
    EXPECT_EQ(root.read("b17/base/5/16400"), page('1', 'b'));
}

TEST_F(Seeded, takes_catalogs_and_sequences_from_the_primary) {
    add_table("base/5/1259", "base/5/1259");
    add_table("base/5/16401", "base/5/16401");
    root.write("a17/base/5/16401", page('2'));
    ASSERT_TRUE(fill());
    EXPECT_EQ(root.read("b17/base/5/1259"), page('1'));
    EXPECT_EQ(root.read("b17/base/5/16401"), page('2'));
}

TEST_F(Seeded, has_only_the_init_fork_of_an_unlogged_table_and_no_slot) {
    root.write("a15/base/5/16402", page('\0'));
    root.write("a17/base/5/16402", page('\0'));
    root.write("a17/base/5/16402_init", "");
    root.write("a17/pg_replslot/feed/state", "slot");
    ASSERT_TRUE(fill());
    EXPECT_TRUE(has("base/5/16402_init") && has("pg_replslot"));
    EXPECT_FALSE(has("base/5/16402") || has("pg_replslot/feed"));
}

TEST_F(Seeded, allows_only_for_unlogged_pages_at_the_end) {
    root.write("b15/base/5/16400", page('1') + page('\0'));
    root.write("b15/base/5/16400.1", page('\0', '\0'));
    EXPECT_EQ(logged_size(root / "b15/base/5/16400"), 8192U);

    root.write("b15/base/5/16400.1", page('3'));
    EXPECT_EQ(fill().error().what, root / "b15/base/5/16400" + " has 24576 bytes, but 8192 on the primary");
    std::filesystem::remove(root / "b15/base/5/16400");
    EXPECT_EQ(fill().error().what, root / "b15/base/5/16400" + " is missing");
}

TEST_F(Seeded, is_rejected_if_it_names_other_files_or_is_cut_short) {
    ASSERT_TRUE(write());
    const auto directory = "a17/" + std::string{seed_directory};
    const auto seed = read_seed(read).value();
    root.write(directory + "/contents", "17");
    EXPECT_EQ(fill_from_seed(seed, read, standby_old, standby_new, FileTransfer::link).error().what,
              "the seed ends before PG_VERSION");

    for (const std::string path : {"postgresql.auto.conf", "base/../../outside", "/etc/passwd"}) {
        root.write(directory + "/manifest.json",
                   R"({"checkpoint": 1, "checksums": true, "directories": [], "relations": {},
            "files": [{"size": 0, "stored": 0, "path": ")" +
                       path + "\"}]}");
        EXPECT_EQ(read_seed(read).error().what, "the seed names a file that is not the server's") << path;
    }
}

}  // namespace
}  // namespace pgcm::upgrade
