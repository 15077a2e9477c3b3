// The record of a planned operation, and the plans as far as they need no server (tests/live/planned_test.py).
#include <fmt/format.h>
#include <gtest/gtest.h>

#include "../temporary_folder.hpp"
#include "commands/planned/plans.hpp"
#include "config/load.hpp"
#include "postgres/role_settings.hpp"

namespace pgcm::commands {
namespace {

const WallTime noon = parse_time("2026-03-01T12:00:00Z").value();

NodeName named(std::string_view text) {
    return NodeName::make(text).value();
}

struct Record : testing::Test {
    operation::PlannedOperation operation{
        .kind = operation::OperationKind::rolling_restart,
        .title = "rolling restart",
        .steps = {{operation::PlannedStepKind::restart, "restart b", named("b")},
                  {operation::PlannedStepKind::switchover, "switch over", named("a"), "b"}},
        .id = "id",
        .by = "alice"};

    operation::PlannedStep& first() { return operation.steps[0]; }
    std::optional<PlannedSummary> summary() const {
        return postgres::parse_planned(operation::operation_text(operation));
    }
};

TEST_F(Record, goes_through_its_steps) {
    EXPECT_FALSE(operation.has_begun());
    EXPECT_EQ(operation.current_step(), &first());

    first().begin(noon);
    EXPECT_TRUE(operation.has_begun());
    EXPECT_EQ(operation.current_step(), &first());

    first().end("it streams", noon + 2s);
    EXPECT_EQ(first().state, StepState::done);
    EXPECT_EQ(first().detail, "it streams");
    ASSERT_EQ(operation.current_step(), &operation.steps[1]);

    operation.steps[1].end(fail("no standby"), noon);
    EXPECT_EQ(operation.steps[1].state, StepState::failed);
    EXPECT_EQ(operation.steps[1].detail, "no standby");
    EXPECT_EQ(operation.current_step(), nullptr);
}

TEST_F(Record, times_a_repeated_step_from_its_first_beginning) {
    first().begin(noon);
    first().begin(noon + 1s);
    first().end("", noon + 3s);
    EXPECT_EQ(first().took, 3s);

    first().end("", noon - 1s);
    EXPECT_EQ(first().took, 0s) << "the clock of another host";
}

TEST_F(Record, reports_its_steps_by_name) {
    const auto report = operation.report(true);
    EXPECT_EQ(report.operation, "rolling_restart");
    EXPECT_TRUE(report.dry_run);
    ASSERT_EQ(report.steps.size(), 2U);
    EXPECT_EQ(report.steps[1].name, "switchover");
}

TEST_F(Record, reads_and_writes_the_first_schema) {
    const std::string text =
        R"({"state":"failed","schema":"pgcm.planned_operation/1","id":"id","kind":"switchover","title":"t","by":"bob",)"
        R"("not_before":null,"cancelled":true,"error":{"code":"timeout","what":"late","hint":"retry"},"steps":[)"
        R"({"name":"switchover","what":"w","node":"a","argument":"b","state":"running","began":null,"took_ms":7,)"
        R"("detail":"d","before":"x"}]})";
    const auto read = operation::parse_operation(text).value();
    EXPECT_EQ(read.state, operation::OperationState::failed);
    EXPECT_TRUE(read.is_cancelled);
    EXPECT_EQ(read.error.value().code, ErrorCode::timeout);
    EXPECT_EQ(read.steps.at(0).argument, "b");
    EXPECT_EQ(read.steps.at(0).took, 7ms);
    EXPECT_EQ(read.steps.at(0).before, "x");
    EXPECT_EQ(operation::operation_text(read), text);
}

TEST_F(Record, keeps_its_times_and_any_text_in_ascii) {
    operation.not_before = noon;
    operation.title = "'\"\\\n k\xC3\xB6ln";
    operation.by = "bad \xFF";
    first().node = {};
    first().begin(noon + 1s);
    const auto text = operation::operation_text(operation);
    EXPECT_TRUE(std::ranges::all_of(text, [](char c) { return c >= ' ' && c <= '~'; })) << text;

    const auto read = operation::parse_operation(text).value();
    EXPECT_EQ(read.title, operation.title);
    EXPECT_EQ(read.by, "bad \xEF\xBF\xBD");
    EXPECT_EQ(read.not_before, noon);
    EXPECT_EQ(read.steps.at(0).began, noon + 1s);
    EXPECT_EQ(read.steps.at(0).node, NodeName{});
}

TEST_F(Record, that_is_cut_short_or_has_unknown_words_is_none) {
    const auto text = operation::operation_text(operation);
    for (std::size_t size = 0; size < text.size(); ++size) {
        EXPECT_FALSE(operation::parse_operation(text.substr(0, size))) << size;
        EXPECT_FALSE(postgres::parse_planned(text.substr(0, size))) << size;
    }
    for (const std::string word : {"active", "rolling_restart", "restart", "planned", "steps", "cancelled"})
        EXPECT_FALSE(operation::parse_operation(std::string{text}.insert(text.find('"' + word + '"') + 1, "x")))
            << word;
    for (const auto* other : {"null", "[]", "{}", "7"}) EXPECT_FALSE(operation::parse_operation(other)) << other;
}

// Without its time, a scheduled switchover would begin at once.
TEST_F(Record, with_an_unreadable_time_is_none) {
    operation.not_before = noon;
    auto text = operation::operation_text(operation);
    EXPECT_FALSE(operation::parse_operation(text.replace(text.find("2026"), 4, "soon")));
}

TEST_F(Record, is_shown_by_probes_while_it_is_active) {
    operation.not_before = noon;
    EXPECT_EQ(summary(), (PlannedSummary{"id", "rolling restart", "alice", noon, "", "rolling_restart"}));
    first().begin(noon);
    EXPECT_EQ(summary().value().step, "restart");
    first().end("", noon);
    operation.steps[1].begin(noon);
    EXPECT_EQ(summary().value().step, "switchover");

    operation.fail_with({ErrorCode::refused, "no", {}});
    EXPECT_FALSE(operation.is_active());
    EXPECT_FALSE(summary());
}

TEST(NewOperation, is_active_and_has_an_id_of_its_own) {
    const auto operation = operation::new_operation(operation::OperationKind::maintenance, "pause b");
    EXPECT_TRUE(operation.is_active());
    EXPECT_FALSE(operation.has_begun());
    EXPECT_FALSE(operation.is_of_upgrade());
    EXPECT_FALSE(operation.by.empty());
    EXPECT_NE(operation.id, operation::new_operation(operation::OperationKind::maintenance, "pause b").id);
    for (const auto kind : {operation::OperationKind::upgrade, operation::OperationKind::rollback,
                            operation::OperationKind::finish_upgrade})
        EXPECT_TRUE(operation::new_operation(kind, "").is_of_upgrade());
}

// No server listens in the socket directory, and b is in maintenance.
struct PlansOfAStoppedCluster : testing::Test {
    TemporaryFolder sockets;
    operation::BlockingCluster cluster{
        config::parse("[cluster]\nname = 'x'\n" + node("a", 1) + node("b", 2) + "maintenance = 'disk'\n", "f").value()};

    std::string node(const std::string& name, int port) const {
        return fmt::format("[[node]]\nname = '{}'\nconninfo = 'host={} port={}'\n", name, sockets.path(), port);
    }
};

TEST_F(PlansOfAStoppedCluster, are_refused) {
    for (const auto& plan : {plan_rolling_restart(cluster, false), plan_scheduled_switchover(cluster, {}, noon),
                             plan_maintenance(cluster, named("a"), "")}) {
        ASSERT_FALSE(plan);
        EXPECT_EQ(plan.error().code, ErrorCode::refused) << plan.error().what;
    }
}

TEST_F(PlansOfAStoppedCluster, have_no_step_for_a_node_that_is_paused_already) {
    EXPECT_TRUE(plan_maintenance(cluster, named("b"), "again").value().steps.empty());
}

}  // namespace
}  // namespace pgcm::commands
