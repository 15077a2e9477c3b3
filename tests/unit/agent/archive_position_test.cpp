#include "agent/archive_position.hpp"

#include <gtest/gtest.h>

namespace pgcm::agent {
namespace {

class ArchivePositionTest : public testing::Test {
  protected:
    ArchivePositionTest() {
        primary.archives = true;
        primary.system_identifier = 7;
        primary.unarchived = Lsn{900};
        primary.history = {{Timeline{1}, Lsn{800}}};
        primary.max_replication_slots = 10;
        policy.slot = "pgcm_{node}";
    }

    void add_slot(std::uint64_t at) { primary.slots.push_back({"archive_by_pgcm", true, false, Lsn{at}, {}, {}}); }

    Observation primary;
    Policy policy;
};

TEST_F(ArchivePositionTest, AStandbyRemembersTheBacklogOfANewPrimary) {
    add_slot(300);
    EXPECT_EQ(position_after({}, primary, false, {}).next, Lsn{300});
    EXPECT_EQ(position_after({}, primary, true, {}).next, Lsn{900});

    primary.slots.back().wal_status = "lost";
    EXPECT_EQ(position_after({}, primary, false, {}).next, Lsn{900});
    primary.unarchived.reset();
    EXPECT_EQ(position_after({7, Lsn{5}}, primary, false, {}).next, Lsn{5});
    EXPECT_FALSE(position_after({8, Lsn{5}}, primary, false, {}).next) << "after a major upgrade";
    primary.archives = false;
    EXPECT_FALSE(position_after({7, Lsn{5}}, primary, false, {}).next);
}

TEST_F(ArchivePositionTest, TheBacklogBeginsAtTheRememberedPositionOrElseAtTheSlot) {
    EXPECT_FALSE(backlog_begin({}, primary));
    add_slot(300);
    EXPECT_EQ(backlog_begin({}, primary), Lsn{300});
    EXPECT_EQ(backlog_begin({7, Lsn{100}}, primary), Lsn{100}) << "the copy of the slot began too late";
    EXPECT_FALSE(backlog_begin({7, Lsn{800}}, primary));
}

TEST_F(ArchivePositionTest, TheSlotLeavesRoomForOthersAndEndsWithArchiving) {
    EXPECT_NE(archive_slot_sql(primary, {}, policy).find("create"), std::string::npos);
    primary.max_replication_slots = 1;
    EXPECT_EQ(archive_slot_sql(primary, {}, policy), "");

    add_slot(300);
    EXPECT_EQ(archive_slot_sql(primary, Lsn{300}, policy), "");
    EXPECT_NE(archive_slot_sql(primary, Lsn{301}, policy).find("advance('archive_by_pgcm', '0/12D')"),
              std::string::npos);
    primary.archives = false;
    EXPECT_NE(archive_slot_sql(primary, Lsn{301}, policy).find("drop"), std::string::npos);
}

TEST_F(ArchivePositionTest, TheDocumentHoldsOnlyNamesOfSegments) {
    ArchivePosition position{7, Lsn{5}, WallTime{1s}, ArchiveGap{"0A", "0B", WallTime{2s}}};
    EXPECT_EQ(parse_archive_position(archive_position_document(position)), position);
    position.gap->last = "'; rm";
    EXPECT_FALSE(parse_archive_position(archive_position_document(position)).gap);
    EXPECT_EQ(parse_archive_position("{"), ArchivePosition{});
}

}  // namespace
}  // namespace pgcm::agent
