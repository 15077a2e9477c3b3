// What `pgcm status` says of an operation that has not ended.
#include "../../unit/temporary_folder.hpp"
#include "backup/restore_steps.hpp"
#include "model/unfinished_operation.hpp"
#include "output/words.hpp"
#include "postgres/role_settings.hpp"
#include "script.hpp"
#include "server/operation_files.hpp"
#include "upgrade/steps.hpp"

namespace pgcm::scripted {
namespace {

struct Unfinished : testing::Test, Script {
    Unfinished() : Script("b") {
        state.write("upgrade.running", "");
        restore.coordinator = upgrade.coordinator = upgrade.upgraded_primary = named("a");
        restore.operation = {.kind = OperationKind::restore, .title = "restore", .id = "id", .by = "root"};
        upgrade.operation = {.kind = OperationKind::upgrade, .title = "upgrade to 17", .id = "id"};
    }
    std::optional<Alert> alert() {
        seen.planned = server::read_recorded_operation(state.path()).summary;
        return unfinished_operation(seen);
    }
    std::string fact(const std::string& key) {
        const auto facts = alert().value().facts;
        const auto found = std::ranges::find(facts, key, &Fact::key);
        return found == facts.end() ? "" : std::get<std::string>(found->value);
    }

    TemporaryFolder state;
    backup::RestoreRecord restore;
    upgrade::UpgradeRecord upgrade;
};

TEST_F(Unfinished, IsNamedWhileAllServersAreDown) {
    EXPECT_FALSE(alert());
    EXPECT_TRUE(store_restore_record(state.path(), restore));
    for (const auto* name : {"a", "b", "c"}) down(name);
    EXPECT_EQ(output::words(alert().value()),
              "restore, requested by root, is in progress; it goes on while the agent of a runs; if it cannot go on, "
              "as when that host is lost, run `pgcm restore --abandon` on each host; `pgcm operation --wait` follows "
              "it; `pgcm operation` shows it");
}

TEST_F(Unfinished, ARestoreCanBeCancelledUntilItsHold) {
    EXPECT_TRUE(store_restore_record(state.path(), restore));
    auto& steps = restore.operation.steps = restore_steps(restore);
    for (const std::size_t index : {0U, 1U, 2U}) {
        steps[index].begin(wall());
        node("a").planned = postgres::parse_planned(operation_text(restore.operation));
        EXPECT_EQ(fact("cancel"), index < 2 ? "pgcm operation --cancel" : "");
    }
}

TEST_F(Unfinished, AMonitoringHostReadsItFromAStandby) {
    upgrade.operation.steps = upgrade::upgrade_steps(named("a"), 15, 17);
    node("c").planned = postgres::parse_planned(operation_text(upgrade.operation));
    EXPECT_FALSE(alert());
    down("a");
    EXPECT_EQ(fact("coordinator"), "a");
    EXPECT_EQ(fact("rollback"), "pgcm upgrade --rollback");
}

TEST_F(Unfinished, AnUpgradeIsAbandonedWithTheSameVersionEverywhere) {
    EXPECT_TRUE(store_record(state.path(), upgrade));
    down("a");
    up("b", Role::standby, 17);
    EXPECT_EQ(fact("abandon"), "pgcm upgrade --rollback --abandon");
    EXPECT_EQ(fact("loses"), "any writes on the new version");
    up("c", Role::standby, 17);
    EXPECT_EQ(fact("abandon"), "pgcm upgrade --abandon");
    down("b");
    up("c", Role::primary, 17);
    EXPECT_EQ(fact("abandon"), "pgcm upgrade --abandon");
}

TEST_F(Unfinished, ADamagedRecordIsNamed) {
    for (const auto* text : {"", "[]", "{}", R"({"operation":7})", R"({"operation":"{"})"}) {
        state.write("restore.json", text);
        EXPECT_EQ(fact("message"), "could not parse " + state / "restore.json") << text;
    }
}

}  // namespace

}  // namespace pgcm::scripted
