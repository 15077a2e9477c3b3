#include "two_nodes.hpp"

namespace pgcm::server {
namespace {

class SavedWalTest : public test::TwoNodes {
  protected:
    std::vector<std::string> saved(const std::string& kind) const {
        const auto root = p1.data_dir + ".saved-wal/";
        std::vector<std::string> paths;
        for (const auto& name : names_in(root).value_or(std::vector<std::string>{}))
            if (name.starts_with(kind + "-")) paths.push_back(root + name);
        return paths;
    }
    // Commits a row on p1, and returns the segment that has it.
    std::string commit_row() const {
        p1.ask("CREATE TABLE orders AS SELECT 'an acknowledged row' AS x");
        return p1.ask("SELECT pg_walfile_name(pg_switch_wal() - 1)");
    }
    void expect_row_in(const std::string& kind, const std::string& segment) const {
        const auto paths = saved(kind);
        ASSERT_EQ(paths.size(), 1U);
        EXPECT_NE(test::get(paths[0] + "/" + segment).find("an acknowledged row"), std::string::npos);
        const auto listed = kind == "discarded" ? "" : kind + " " + paths[0] + "\n";
        EXPECT_EQ(test::get(p1.state_dir + "/saved-wal"), listed);
    }
    // p1 cannot archive the returned segment, which p2 has, and is stopped.
    std::string stop_with_backlog() {
        p1.ask("ALTER SYSTEM SET archive_mode = on");
        p1.stop();
        p1.start();
        auto segment = commit_row();
        p1.ask("INSERT INTO t VALUES (5)");
        p2.wait_for("SELECT max(x) FROM t", "5");
        p1.stop();
        return segment;
    }
    std::string fail_over_with_backlog() {
        clone_p2();
        auto segment = stop_with_backlog();
        promoted(p2);
        return segment;
    }
    void promote_p1_again() {
        ASSERT_TRUE(loop.wait(p1.data->prepare_standby(p1.data_dir, Upstream{})));
        p1.start();
        promoted(p1);
    }
    OperationReport rejoin_with_working_archive() {
        p1.stop();
        EXPECT_TRUE(loop.wait(p1.data->set_parameters({{"archive_command", "cp %p ../archived-%f"}})));
        return rejoined(p1, to(p2));
    }
    bool is_archived(const std::string& name) const { return exists(directory / ("archived-" + name)).value_or(false); }
};

TEST_F(SavedWalTest, AConflictIsRememberedUntilItsWalIsSaved) {
    diverge();
    const auto segment = commit_row();
    test::put(p1.data_dir + ".saved-wal", "no directory");
    auto request = to(p2);
    request.after_conflict = true;
    EXPECT_FALSE(run_rejoin(p1, request));
    EXPECT_FALSE(inspect(p1.place()).rewinding);

    ASSERT_TRUE(remove_file(p1.data_dir + ".saved-wal"));
    rejoined(p1, to(p2));
    expect_row_in("diverged", segment);
    rejoined(p1, to(p2, Method::basebackup));
    expect_row_in("diverged", segment);
}

TEST_F(SavedWalTest, OtherwiseOnlyTheLatestCopyStays) {
    diverge();
    const auto segment = commit_row();
    test::shell("mkdir -p " + shell_quoted(p1.data_dir + ".saved-wal/discarded-20200101T000000Z-000"));
    p1.settings.in_place = true;
    p1.rebuild();
    rejoined(p1, to(p2, Method::basebackup));
    expect_row_in("discarded", segment);
}

TEST_F(SavedWalTest, AlsoOfAStandbyThatRunsWhileItIsCloned) {
    diverge();
    const auto segment = commit_row();
    p1.stop();
    ASSERT_TRUE(loop.wait(p1.data->prepare_standby(p1.data_dir, Upstream{})));
    p1.start();
    rejoined(p1, to(p2, Method::basebackup));
    expect_row_in("discarded", segment);
}

TEST_F(SavedWalTest, WalThatCannotBeArchivedOutlivesAClone) {
    const auto segment = fail_over_with_backlog();
    ASSERT_TRUE(loop.wait(p1.data->set_parameters({{"archive_command", "exit 1"}})));
    ASSERT_TRUE(remove_file(p1.data_dir + "/pg_wal/archive_status/" + segment + ".ready"));  // as by a power loss
    rejoined(p1, to(p2, Method::basebackup));
    expect_row_in("unarchived", segment);
}

TEST_F(SavedWalTest, WalThatIsInTheArchiveAlreadyRaisesNoAlert) {
    const auto segment = fail_over_with_backlog();
    test::shell("cd " + shell_quoted(p1.data_dir) + " && mkdir ../archive && cp pg_wal/" + segment + " ../archive");
    ASSERT_TRUE(
        loop.wait(p1.data->set_parameters({{"archive_command", "test ! -e ../archive/%f && cp %p ../archive/%f"},
                                           {"restore_command", "cp ../archive/%f %p"}})));
    const auto report = rejoined(p1, to(p2));
    EXPECT_NE(test::find(report, "archive_wal"), nullptr) << test::told(report);
    EXPECT_TRUE(saved("unarchived").empty());
}

TEST_F(SavedWalTest, OfTwoPromotionsAtOnePositionOnlyTheCommonWalIsArchived) {
    const auto common = fail_over_with_backlog();
    promote_p1_again();
    ASSERT_EQ(test::get(p1.data_dir + "/pg_wal/00000002.history"), test::get(p2.data_dir + "/pg_wal/00000002.history"));
    const auto abandoned = p1.ask("SELECT pg_walfile_name(pg_switch_wal() - 1)");

    rejoin_with_working_archive();
    EXPECT_TRUE(is_archived(common));
    EXPECT_FALSE(is_archived(abandoned));
    EXPECT_FALSE(is_archived("00000002.history"));
    EXPECT_TRUE(saved("unarchived").empty());
}

TEST_F(SavedWalTest, WhereOneTimelineForksLaterNothingIsArchived) {
    clone_p2();
    p1.stop();
    promote_p1_again();
    const auto segment = stop_with_backlog();
    p2.stop();
    ASSERT_TRUE(remove_file(p2.data_dir + "/standby.signal"));
    p2.start();
    p1.start();
    p1.ask("INSERT INTO t VALUES (1000)");

    const auto report = rejoin_with_working_archive();
    EXPECT_FALSE(is_archived(segment)) << test::told(report);
    expect_row_in("unarchived", segment);
}

TEST_F(SavedWalTest, AFormerPrimaryThatOnlyFollowsArchivesToo) {
    const auto segment = fail_over_with_backlog();
    ASSERT_TRUE(loop.wait(p1.data->set_parameters({{"archive_command", "cp %p ../100%%-%f"}})));
    ASSERT_TRUE(loop.wait(p1.server->start(false, 20s)));
    p1.wait_for("SELECT pg_is_in_recovery()", "t");
    auto site = p1.site();
    ASSERT_TRUE(loop.wait(follow(site, {p2.node, p2.conninfo(), "pgcm_slot"})));
    EXPECT_NE(test::get(directory / ("100%-" + segment)).find("an acknowledged row"), std::string::npos);
}

}  // namespace
}  // namespace pgcm::server
