#include "agent/slot_plan.hpp"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <array>

#include "agent/patroni_slots.hpp"
#include "agent/slot_keeper.hpp"
#include "model/slot_copies.hpp"

namespace pgcm::agent {
namespace {

constexpr std::uint64_t segment_bytes = 16U << 20U;

Lsn in_segment(std::uint64_t number) {
    return Lsn{number * segment_bytes + 40};
}

Slot idle_slot(std::string name, std::uint64_t segment) {
    return {std::move(name), true, false, in_segment(segment), {}, "reserved"};
}

Slot active_slot(std::string name, std::uint64_t segment) {
    return {std::move(name), true, true, in_segment(segment), {}, "reserved"};
}

Slot& slot_of(Observation& node, const std::string& name) {
    return node.slots.at(
        static_cast<std::size_t>(std::ranges::find(node.slots, name, &Slot::name) - node.slots.begin()));
}

// The primary a and the standbys b and c, all in segment 10. The local node b has current slots for a and c.
class SlotPlanTest : public testing::Test {
  protected:
    SlotPlanTest() {
        for (const auto* name : {"a", "b", "c"}) {
            auto& node = view.nodes.emplace_back();
            node.node = NodeName::make(name).value();
            node.reach = Reach::accepting;
            node.role = Role::standby;
            node.written = node.replayed = in_segment(10);
            node.max_replication_slots = 10;
            policy.nodes.push_back({node.node, 100, false, {}});
        }
        view.local = b().node;
        a().role = Role::primary;
        a().slots = {active_slot("pgcm_b", 10), active_slot("pgcm_c", 10)};
        b().slots = {idle_slot("pgcm_a", 10), idle_slot("pgcm_c", 10)};
    }

    Observation& a() { return view.nodes.at(0); }
    Observation& b() { return view.nodes.at(1); }
    Observation& c() { return view.nodes.at(2); }

    std::string steps(SlotChanges allowed = SlotChanges::all) {
        constexpr std::array kinds{"create",   "unreserved", "advance",      "restartpoint",
                                   "recreate", "drop",       "drop_logical", "expire"};
        const auto plan = plan_slots(view, policy, ledger, allowed);
        ledger = plan.ledger;
        std::string text;
        for (const auto& step : plan.steps) {
            text += fmt::format("{}{} {}", text.empty() ? "" : ", ", kinds.at(static_cast<std::size_t>(step.kind)),
                                step.slot);
            if (step.to != Lsn{}) text += fmt::format(" {}", step.to.value / segment_bytes);
        }
        return text;
    }

    // The primary's slot "barman" and b's copy of it, both in that segment.
    void copy_barman(std::uint64_t segment) {
        a().slots.push_back(active_slot("barman", segment));
        ASSERT_EQ(steps(), "create barman");
        b().slots.push_back(idle_slot("barman", segment));
        ASSERT_EQ(steps(), "");
    }

    void promote_b() {
        std::swap(a().role, b().role);
        std::erase_if(a().slots, [](const Slot& slot) { return slot.name.starts_with("pgcm_"); });
    }

    View view;
    Policy policy;
    SlotLedger ledger;
};

TEST_F(SlotPlanTest, ignores_the_slot_that_postgresql_reserves) {
    a().slots.push_back({"pg_conflict_detection", true, true, {}, {}, {}});
    EXPECT_EQ(steps(), "");
    b().slots.push_back({"pg_conflict_detection", true, false, {}, {}, {}});
    EXPECT_EQ(steps(), "");
    EXPECT_FALSE(ledger.contains("pg_conflict_detection"));
}

TEST_F(SlotPlanTest, keeps_unarchived_wal_whatever_becomes_of_the_slot_of_the_primary) {
    a().archives = true;
    a().unarchived = in_segment(4);
    a().slots.push_back(idle_slot("archive_by_pgcm", 3));
    ASSERT_EQ(steps(), "create archive_by_pgcm");
    b().slots.push_back(idle_slot("archive_by_pgcm", 2));
    EXPECT_EQ(steps(), "advance archive_by_pgcm 3");

    a().slots.back().wal_status = "lost";
    EXPECT_EQ(steps(), "advance archive_by_pgcm 4");
    a().slots.back() = idle_slot("archive_by_pgcm", 9);
    EXPECT_EQ(steps(), "advance archive_by_pgcm 4");
    a().slots.pop_back();
    a().unarchived.reset();
    EXPECT_EQ(steps(), "");

    a().archives = false;
    EXPECT_EQ(steps(), "drop archive_by_pgcm");
}

TEST_F(SlotPlanTest, holds_its_copies_and_the_archive_slot_but_no_slot_of_a_consumer) {
    const auto held = [&](SlotChanges allowed) { return plan_slots(view, policy, ledger, allowed).held; };
    copy_barman(5);
    b().slots.push_back(idle_slot("of_the_site", 5));
    EXPECT_EQ(held(SlotChanges::advance), (std::vector<std::string>{"pgcm_a", "pgcm_c", "barman"}));
    EXPECT_TRUE(held(SlotChanges::none).empty());

    view.local = a().node;
    a().slots = {idle_slot("pgcm_b", 5), idle_slot("barman", 5), idle_slot("archive_by_pgcm", 5)};
    EXPECT_EQ(held(SlotChanges::all), std::vector<std::string>{"archive_by_pgcm"});
}

TEST_F(SlotPlanTest, advances_the_physical_copies_that_patroni_has_left) {
    a().slots.push_back(active_slot("barman", 9));
    b().slots.push_back(idle_slot("barman", 2));
    EXPECT_EQ(steps(), "");

    for (const auto* other : {"", "[1]", R"({"slots": 3})", R"({"slots": {"absent": null}})"}) {
        ledger = with_patroni_slots(ledger, other);
        EXPECT_EQ(steps(), "") << other;
    }
    ledger = with_patroni_slots(ledger, R"({"slots": {"barman": {"type": "physical"}}})");
    EXPECT_EQ(steps(), "advance barman 9");
}

TEST_F(SlotPlanTest, drops_a_logical_copy_of_patroni_only_while_the_primary_has_the_original) {
    const Slot feed{"feed", false, false, in_segment(2), {}, "reserved"};
    b().slots.push_back(feed);
    a().slots.push_back(feed);
    EXPECT_EQ(steps(), "") << "it may be the site's own";

    const auto named = with_patroni_slots(ledger, R"({"slots": {"feed": {"type": "logical"}}})");
    ledger = named;
    a().slots.pop_back();
    EXPECT_EQ(steps(), "");
    a().slots.push_back(feed);
    EXPECT_EQ(steps(SlotChanges::advance), "");
    EXPECT_EQ(steps(), "drop_logical feed");

    b().failover_slots.push_back({"feed", true, true});
    EXPECT_EQ(steps(), "") << "PostgreSQL advances it";
    b().failover_slots.clear();
    ledger = named;
    slot_of(b(), "feed").active = true;
    EXPECT_EQ(steps(), "");
    slot_of(b(), "feed").active = false;
    EXPECT_EQ(steps(), "") << "a consumer has used it here";
}

TEST_F(SlotPlanTest, a_standby_gets_a_slot_for_each_other_node) {
    EXPECT_EQ(steps(), "");
    b().slots.clear();
    EXPECT_EQ(steps(), "create pgcm_a, create pgcm_c");
    EXPECT_EQ(steps(SlotChanges::advance), "");
}

TEST_F(SlotPlanTest, a_slot_passes_neither_its_source_nor_replay) {
    b().slots = {idle_slot("pgcm_a", 2), idle_slot("pgcm_c", 2)};
    slot_of(a(), "pgcm_c") = idle_slot("pgcm_c", 5);
    EXPECT_EQ(steps(), "restartpoint pgcm_a 10, advance pgcm_c 5");
    b().replayed = in_segment(3);
    EXPECT_EQ(steps(SlotChanges::advance), "restartpoint pgcm_a 3, advance pgcm_c 3");
    EXPECT_EQ(steps(SlotChanges::none), "");
    slot_of(a(), "pgcm_c") = idle_slot("pgcm_c", 1);
    EXPECT_EQ(steps(), "restartpoint pgcm_a 3") << "never backwards";
}

TEST_F(SlotPlanTest, nothing_changes_without_exactly_one_primary) {
    b().slots = {idle_slot("pgcm_c", 2), idle_slot("pgcm_gone", 2)};
    c().role = Role::primary;
    EXPECT_EQ(steps(), "");
    a().role = c().role = Role::standby;
    EXPECT_EQ(steps(), "");
}

TEST_F(SlotPlanTest, an_active_slot_is_left_alone) {
    b().slots = {active_slot("pgcm_a", 2), active_slot("pgcm_c", 2), active_slot("pgcm_gone", 2)};
    EXPECT_EQ(steps(), "");
}

TEST_F(SlotPlanTest, a_standby_that_cannot_be_promoted_keeps_none) {
    policy.nodes.at(1).nofailover = true;
    a().slots.push_back(active_slot("barman", 10));
    EXPECT_EQ(steps(), "expire pgcm_a, expire pgcm_c");
}

TEST_F(SlotPlanTest, without_a_slot_pattern_nothing_is_created) {
    policy.slot.clear();
    b().slots.clear();
    EXPECT_EQ(steps(), "");
}

TEST_F(SlotPlanTest, the_slot_of_a_removed_node_expires_under_any_name_and_after_a_promotion) {
    policy.slot = "{node}";
    a().slots = {active_slot("c", 10)};
    b().slots = {idle_slot("a", 10), idle_slot("c", 10), idle_slot("d", 10)};
    EXPECT_EQ(steps(), "");
    policy.nodes.pop_back();
    a().slots.clear();
    EXPECT_EQ(steps(), "expire c");
    promote_b();
    EXPECT_EQ(steps(), "expire c");
}

TEST_F(SlotPlanTest, the_slot_of_a_removed_node_is_not_copied) {
    a().slots.push_back(idle_slot("pgcm_removed", 10));
    EXPECT_EQ(steps(), "");
}

TEST_F(SlotPlanTest, a_cascaded_node_is_followed_on_its_relay) {
    auto& cascaded = policy.copies.emplace_back(NodePolicy{NodeName::make("d").value(), 100, false, {}});
    cascaded.follows = c().node;
    c().slots = {active_slot("pgcm_d", 7)};
    EXPECT_EQ(steps(), "create pgcm_d");
    b().slots.push_back(idle_slot("pgcm_d", 2));
    EXPECT_EQ(steps(), "restartpoint pgcm_d 7");
    cascaded.follows = b().node;
    EXPECT_EQ(steps(), "") << "the relay's own slot";
    cascaded.follows = c().node;
    promote_b();
    EXPECT_EQ(steps(), "expire pgcm_d");
}

TEST_F(SlotPlanTest, an_invalidated_slot_is_replaced_unless_the_source_is_too) {
    slot_of(b(), "pgcm_c").wal_status = "lost";
    EXPECT_EQ(steps(), "recreate pgcm_c");
    slot_of(a(), "pgcm_c").wal_status = "lost";
    EXPECT_EQ(steps(), "expire pgcm_c");
    b().slots.pop_back();
    EXPECT_EQ(steps(), "");
}

TEST_F(SlotPlanTest, an_xmin_is_removed_once_the_consumer_streams) {
    slot_of(b(), "pgcm_c").holds_xmin = true;
    EXPECT_EQ(steps(), "recreate pgcm_c");
    slot_of(a(), "pgcm_c").active = false;
    EXPECT_EQ(steps(), "");
}

TEST_F(SlotPlanTest, a_copy_follows_the_primary_and_ends_with_it) {
    copy_barman(3);
    slot_of(a(), "barman").restart_lsn = in_segment(8);
    EXPECT_EQ(steps(), "advance barman 8");
    slot_of(b(), "barman").restart_lsn = Lsn{8 * segment_bytes};
    EXPECT_EQ(steps(), "");
    a().slots.pop_back();
    EXPECT_EQ(steps(SlotChanges::advance), "");
    EXPECT_EQ(steps(), "drop barman");
}

TEST_F(SlotPlanTest, only_permanent_physical_slots_are_copied) {
    a().slots.push_back(active_slot("basebackup", 3));
    a().slots.back().temporary = true;
    a().slots.push_back(active_slot("subscriber", 3));
    a().slots.back().physical = false;
    a().slots.push_back({"unused", true, false, {}, {}, {}});
    EXPECT_EQ(steps(), "unreserved unused");
    b().slots.push_back(a().slots.back());
    EXPECT_EQ(steps(), "");
    a().slots.back().restart_lsn = in_segment(9);
    EXPECT_EQ(steps(), "recreate unused");
}

TEST_F(SlotPlanTest, a_slot_of_the_site_is_never_changed) {
    a().slots.push_back(active_slot("barman", 9));
    b().slots.push_back(idle_slot("barman", 3));
    EXPECT_EQ(steps(), "");
    promote_b();
    EXPECT_EQ(steps(), "");
    std::swap(a().role, b().role);
    a().slots = {active_slot("pgcm_c", 10), active_slot("barman", 9)};
    EXPECT_EQ(steps(), "");
    a().slots.pop_back();
    EXPECT_EQ(steps(), "");
}

TEST_F(SlotPlanTest, a_copy_that_was_used_here_stays_until_its_consumer_returns_to_the_primary) {
    copy_barman(3);
    slot_of(b(), "barman").restart_lsn = in_segment(4);
    a().slots.pop_back();
    EXPECT_EQ(steps(), "");
    a().slots.push_back(idle_slot("barman", 9));
    EXPECT_EQ(steps(), "");
    a().slots.back().active = true;
    EXPECT_EQ(steps(), "advance barman 9");
}

TEST_F(SlotPlanTest, a_second_consumer_with_the_same_slot_name_keeps_its_wal) {
    copy_barman(3);
    slot_of(b(), "barman").active = true;
    EXPECT_EQ(steps(), "");
    slot_of(a(), "barman").restart_lsn = in_segment(9);
    slot_of(b(), "barman").restart_lsn = in_segment(4);
    EXPECT_EQ(steps(), "");
    slot_of(b(), "barman").active = false;
    EXPECT_EQ(steps(), "");
}

TEST_F(SlotPlanTest, a_dead_connection_on_either_node_is_no_second_consumer) {
    copy_barman(3);
    const auto overlap = [&](Observation& consumer_node, std::uint64_t segment) {
        slot_of(a(), "barman").active = slot_of(b(), "barman").active = true;
        EXPECT_EQ(steps(), "");
        slot_of(consumer_node, "barman").restart_lsn = in_segment(segment);
        EXPECT_EQ(steps(), "");
        slot_of(a(), "barman").active = slot_of(b(), "barman").active = false;
        EXPECT_EQ(steps(), "");
    };
    overlap(b(), 5);
    overlap(a(), 9);
    slot_of(a(), "barman").active = true;
    EXPECT_EQ(steps(), "advance barman 9");
}

TEST_F(SlotPlanTest, a_former_primary_follows_an_idle_copy_that_has_its_wal_and_the_archive_slot) {
    promote_b();
    b().slots.push_back(idle_slot("barman", 3));
    b().slots.push_back(idle_slot("archive_by_pgcm", 3));
    EXPECT_EQ(steps(), "");
    std::swap(a().role, b().role);
    a().slots = {active_slot("pgcm_c", 10), idle_slot("archive_by_pgcm", 4), idle_slot("barman", 3)};
    EXPECT_EQ(steps(), "advance archive_by_pgcm 4");
    slot_of(a(), "barman").restart_lsn = in_segment(5);
    EXPECT_EQ(steps(), "advance barman 5, advance archive_by_pgcm 4");
}

TEST_F(SlotPlanTest, a_former_primary_follows_a_later_copy_once_that_advances) {
    promote_b();
    b().slots.push_back(idle_slot("barman", 3));
    EXPECT_EQ(steps(), "");
    std::swap(a().role, b().role);
    a().slots = {active_slot("pgcm_c", 10), idle_slot("barman", 5)};
    a().timeline = Timeline{2};
    EXPECT_EQ(steps(), "");
    EXPECT_EQ(steps(), "");

    a().timeline = Timeline{4};
    slot_of(a(), "barman").restart_lsn = in_segment(6);
    EXPECT_EQ(steps(), "") << "the primary was rebuilt meanwhile";
    slot_of(a(), "barman").restart_lsn = in_segment(7);
    EXPECT_EQ(steps(), "advance barman 7");
}

TEST_F(SlotPlanTest, a_former_primary_keeps_a_slot_whose_wal_its_successor_lacks) {
    promote_b();
    b().slots.push_back(active_slot("barman", 3));
    EXPECT_EQ(steps(), "");
    std::swap(a().role, b().role);
    a().slots = {active_slot("pgcm_c", 10)};
    slot_of(b(), "barman").active = false;
    EXPECT_EQ(steps(), "");
    a().slots.push_back(idle_slot("barman", 5));
    EXPECT_EQ(steps(), "") << "a copy that was made while the consumer was down";
    a().slots.back().active = true;
    EXPECT_EQ(steps(), "advance barman 5");
}

TEST_F(SlotPlanTest, a_new_primary_follows_only_a_consumer_that_stayed_with_the_former_one) {
    copy_barman(3);
    promote_b();
    slot_of(a(), "barman") = idle_slot("barman", 5);
    c().slots = {active_slot("barman", 9)};
    EXPECT_EQ(steps(), "");
    slot_of(a(), "barman").active = true;
    EXPECT_EQ(steps(), "advance barman 5");
}

TEST_F(SlotPlanTest, a_new_primary_replaces_a_copy_only_if_it_was_invalidated_on_the_standby) {
    copy_barman(3);
    ledger = parse_slot_ledger(slot_ledger_document(ledger));
    promote_b();
    slot_of(b(), "barman").wal_status = "lost";
    EXPECT_EQ(steps(SlotChanges::advance), "");
    EXPECT_EQ(steps(), "recreate barman");
    slot_of(b(), "barman") = idle_slot("barman", 10);
    EXPECT_EQ(steps(), "");
    EXPECT_EQ(ledger.at("barman").origin, SlotOrigin::copy);

    slot_of(b(), "barman").wal_status = "lost";
    EXPECT_EQ(steps(), "");
}

TEST_F(SlotPlanTest, the_nodes_come_first_where_slots_are_scarce) {
    b().max_replication_slots = 3;
    copy_barman(10);
    a().slots.push_back(active_slot("second", 10));
    EXPECT_EQ(steps(), "");
    policy.nodes.push_back({NodeName::make("d").value(), 100, false, {}});
    a().slots.push_back(active_slot("pgcm_d", 10));
    EXPECT_EQ(steps(), "drop barman");
    b().slots.pop_back();
    EXPECT_EQ(steps(), "create pgcm_d");
}

TEST_F(SlotPlanTest, the_ledger_survives_a_restart_and_a_damaged_one_is_empty) {
    copy_barman(3);
    EXPECT_EQ(parse_slot_ledger(slot_ledger_document(ledger)), ledger);
    for (const auto* text : {"", "[]", R"({"schema":"pgcm.slots/1","slots":{"x":{"origin":"?"}}})"})
        EXPECT_TRUE(parse_slot_ledger(text).empty()) << text;
}

TEST_F(SlotPlanTest, a_ledger_of_release_0_2_0_opens_whole) {
    const auto stored = parse_slot_ledger(R"({"schema": "pgcm.slots/1", "slots": {
        "barman": {"consumer_node": "a", "left_at": "0/3000000", "origin": "copy"}}})");
    EXPECT_EQ(stored, (SlotLedger{{"barman", {SlotOrigin::copy, Lsn{0x3000000}, "a"}}}));
}

TEST_F(SlotPlanTest, only_a_copy_that_is_kept_current_is_left_out_of_alerts) {
    const auto is_current = [&](const std::string& name) {
        return is_current_slot_copy(slot_of(b(), name), b(), view, policy, 2 * segment_bytes);
    };
    copy_barman(3);
    EXPECT_TRUE(is_current("barman"));
    slot_of(a(), "barman").restart_lsn = in_segment(6);
    EXPECT_FALSE(is_current("barman"));
    a().slots.pop_back();
    EXPECT_FALSE(is_current("barman"));

    EXPECT_FALSE(is_current("pgcm_c")) << "no agent advances it";
    b().sessions = std::vector{agent_session(b().node)};
    EXPECT_TRUE(is_current("pgcm_c"));
}

}  // namespace
}  // namespace pgcm::agent
