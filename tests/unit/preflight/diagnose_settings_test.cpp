#include <gtest/gtest.h>

#include "healthy.hpp"

namespace pgcm::preflight {
namespace {

TEST(DiagnoseSettings, a_running_target_matters_on_a_primary_only_if_its_files_are_unreadable) {
    Healthy one;
    one.set(0, "recovery_target_xid") = "7";
    EXPECT_TRUE(one.found().starts_with("warning recovery_target_set a setting=recovery_target_xid value=7 "));
    one.exam(0).file_entries.emplace();
    EXPECT_EQ(one.found(), "");
}

TEST(DiagnoseSettings, a_recovery_action_without_a_target_is_harmless) {
    Healthy one;
    one.set(1, "recovery_target_action") = "promote";
    one.set(1, "recovery_target_time") = "";
    one.set(1, "recovery_target_timeline") = "current";
    EXPECT_EQ(one.found(), "");
}

TEST(DiagnoseSettings, track_activities_is_fixed_once_on_the_primary_and_on_each_witness) {
    Healthy one;
    for (std::size_t i = 1; i < 4; ++i) one.set(i, "track_activities") = "off";
    EXPECT_EQ(one.found(),
              "warning track_activities_off a role=pgcm database=pgcm\n"
              "warning track_activities_off w role=pgcm database=pgcm\n");
}

TEST(DiagnoseSettings, the_slot_timeout_matters_only_with_slots) {
    Healthy one;
    one.set(0, "idle_replication_slot_timeout") = "60";
    one.set(1, "idle_replication_slot_timeout") = "0";
    EXPECT_EQ(one.found(), "notice slot_timeout_set a value_ms=60000\n");
    one.policy.slot.clear();
    EXPECT_EQ(one.found().find("slot_timeout_set"), std::string::npos);
}

TEST(DiagnoseSettings, track_activities_must_be_on_server_wide_before_14) {
    Healthy one;
    one.grants().superuser = true;
    auto& entry = one.exam(1).file_entries.emplace()["track_activities"];
    entry = {"off", "/x"};
    EXPECT_EQ(one.found(), "");

    for (auto& node : one.view.nodes) node.server_version = 130010;
    for (const auto* value : {"off", "OF", "False", "n", "0"}) {
        entry.value = value;
        EXPECT_EQ(one.found(), "critical wait_events_off b file=/x\n") << value;
    }
    entry.value = "on";
    EXPECT_EQ(one.found(), "");
}

}  // namespace
}  // namespace pgcm::preflight
