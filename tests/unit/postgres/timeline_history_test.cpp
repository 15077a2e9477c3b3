#include "postgres/timeline_history.hpp"

#include <gtest/gtest.h>

namespace pgcm::postgres {
namespace {

TEST(TimelineHistory, LinesOfTheFile) {
    const auto history = read_history("1\t0/3000148\tno recovery target specified\n\n2\t0/5000000\tbefore 2024\nx\n");
    const std::vector<TimelineSwitch> expected = {{Timeline{1}, Lsn{0x3000148}}, {Timeline{2}, Lsn{0x5000000}}};
    EXPECT_EQ(history, expected);
    EXPECT_TRUE(read_history("").empty());
}

TEST(TimelineHistory, ARecoveryThatEndedBeforeItsTargetTimelineBegan) {
    const std::string file =
        "1\t0/50698B8\tfirst\n\n2\t0/B000060\tsecond\n\n3\t0/C000000\tthird\n\n"
        "4\t0/A000210\tbefore 2026\n\n5\t0/A000210\tat once\n";
    const std::vector<TimelineSwitch> expected = {
        {Timeline{1}, Lsn{0x50698B8}}, {Timeline{2}, Lsn{0xA000210}}, {Timeline{5}, Lsn{0xA000210}}};
    EXPECT_EQ(read_history(file), expected);
    EXPECT_EQ(without_unreached_timelines(file),
              "1\t0/50698B8\tfirst\n2\t0/A000210\tbefore 2026\n5\t0/A000210\tat once\n");
}

TEST(TimelineHistory, OnlyTheMarkedForkIsARestore) {
    const auto file = "1\t0/30\ttakeover\n2\t0/50\tbefore 2026" + std::string{departure_prefix} + "noon\n";
    EXPECT_TRUE(was_ended_by_restore(file, {Timeline{2}, Lsn{0x50}}));
    EXPECT_FALSE(was_ended_by_restore(file, {Timeline{1}, Lsn{0x30}}));
    EXPECT_FALSE(was_ended_by_restore(file, {Timeline{2}, Lsn{0x40}}));
}

}  // namespace
}  // namespace pgcm::postgres
