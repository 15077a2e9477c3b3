#include "upgrade/record.hpp"

#include <gtest/gtest.h>

#include <nlohmann/json.hpp>

#include "../temporary_folder.hpp"
#include "operation/worker_host.hpp"

namespace pgcm::upgrade {
namespace {

using nlohmann::json;

struct StoredUpgrade : testing::Test {
    TemporaryFolder state;
    json first_schema = json::parse(R"({
        "schema": "pgcm.upgrade/1",
        "old": {"version": 15, "data_dir": "/d/15", "bin_dir": "/b/15", "config_file": "/e/15/postgresql.conf"},
        "new": {"version": 17, "data_dir": "/d/17", "bin_dir": "/b/17", "config_file": ""},
        "settings": [["archive_command", "cp '%p' \"/k\u00f6ln\""]],
        "upgraded_primary": "a", "coordinator": "b", "term": 9, "stopped_at": "", "outage_began": "",
        "has_new_data": false, "committed": false, "released": false, "goes_back": false, "cloned": false,
        "ended": false, "bin_dir": "/opt", "initdb_options": ["--data-checksums"], "superuser": "postgres",
        "operation": {"state": "active", "schema": "pgcm.planned_operation/1", "id": "id", "kind": "upgrade",
                      "title": "upgrade", "by": "alice", "not_before": null, "cancelled": false, "error": null,
                      "steps": []}})");

    Result<std::optional<UpgradeRecord>> load(const json& document) const {
        state.write("upgrade.json", document.dump());
        return load_record(state.path());
    }
    json stored(const UpgradeRecord& record) const {
        EXPECT_TRUE(store_record(state.path(), record));
        return json::parse(state.read("upgrade.json"));
    }
};

TEST_F(StoredUpgrade, reads_and_writes_the_first_schema) {
    const auto record = load(first_schema).value().value();
    EXPECT_EQ(record.old_copy.paths, (config::ServerPaths{"/d/15", "/b/15", "/e/15/postgresql.conf"}));
    EXPECT_EQ(record.new_copy.version, 17);
    EXPECT_EQ(record.upgraded_primary.str(), "a");
    EXPECT_EQ(record.coordinator.str(), "b");
    EXPECT_EQ(record.term, 9U);
    EXPECT_FALSE(record.stopped_at);
    EXPECT_EQ(stored(record), first_schema);
}

TEST_F(StoredUpgrade, keeps_each_flag_apart) {
    using R = UpgradeRecord;
    for (const auto& [key, flag] : {std::pair{"has_new_data", &R::has_new_data},
                                    {"committed", &R::is_committed},
                                    {"released", &R::is_released},
                                    {"goes_back", &R::goes_back},
                                    {"cloned", &R::is_cloned},
                                    {"ended", &R::has_ended}}) {
        auto document = first_schema;
        document[key] = true;
        const auto record = load(document).value().value();
        EXPECT_TRUE(record.*flag) << key;
        EXPECT_EQ(stored(record), document) << key;
    }
}

TEST_F(StoredUpgrade, keeps_the_methods_and_without_them_copies) {
    const auto node = NodeName::make("a").value();
    auto record = load(first_schema).value().value();
    EXPECT_EQ(record.method_of(node), FileTransfer::copy);
    EXPECT_FALSE(record.is_old_copy_spent);

    record.methods["a"] = FileTransfer::link;
    record.keeper = NodeName::make("b").value();
    record.is_old_copy_spent = true;
    record.new_copy.wal_dir = "/wal/17";
    const auto read = load(stored(record)).value().value();
    EXPECT_EQ(read.method_of(node), FileTransfer::link);
    EXPECT_EQ(read.keeper, record.keeper);
    EXPECT_TRUE(read.is_old_copy_spent);
    EXPECT_EQ(read.new_copy.wal_dir, "/wal/17");
}

TEST_F(StoredUpgrade, keeps_its_times_and_settings) {
    auto record = load(first_schema).value().value();
    record.stopped_at = WallTime{1000h};
    record.outage_began = WallTime{999h};
    record.settings = {{"a", "1"}, {"b", ""}};
    const auto read = load(stored(record)).value().value();
    EXPECT_EQ(read.stopped_at, record.stopped_at);
    EXPECT_EQ(read.outage_began, record.outage_began);
    EXPECT_EQ(read.settings, record.settings);
}

TEST_F(StoredUpgrade, is_none_once_it_is_removed) {
    ASSERT_TRUE(load(first_schema));
    EXPECT_TRUE(remove_record(state.path()));
    EXPECT_FALSE(load_record(state.path()).value());
    EXPECT_TRUE(remove_record(state.path()));
}

TEST_F(StoredUpgrade, leaves_no_files_of_an_abandoned_rollback_to_the_next_upgrade) {
    const auto saved = site_files_path(state.path());
    ASSERT_TRUE(make_directories(saved, 0700U));
    ASSERT_TRUE(write_file(saved + "/server.crt", "expired"));
    EXPECT_TRUE(remove_record(state.path()));
    EXPECT_FALSE(exists(saved).value());
}

TEST_F(StoredUpgrade, that_is_damaged_is_an_error_and_not_the_absence_of_an_upgrade) {
    for (const auto& [key, value] : first_schema.items()) {
        if (key == "schema") continue;
        auto document = first_schema;
        document[key] = nullptr;
        EXPECT_FALSE(load(document)) << key;
        document.erase(key);
        EXPECT_FALSE(load(document)) << key;
    }
    state.write("upgrade.json", "");
    EXPECT_TRUE(load_record(state.path()).error().what.starts_with("could not parse " + state / "upgrade.json"));
}

TEST_F(StoredUpgrade, has_at_most_one_request) {
    const PlannedOperation upgrade{OperationKind::upgrade, ""};
    EXPECT_FALSE(read_request(state.path(), upgrade));
    for (const auto request : {LocalRequest::rollback, LocalRequest::abandon_to_old, LocalRequest::abandon}) {
        ASSERT_TRUE(write_request(state.path(), upgrade, request));
        EXPECT_EQ(read_request(state.path(), upgrade), request);
    }
    ASSERT_TRUE(write_request(state.path(), upgrade, std::nullopt));
    EXPECT_FALSE(read_request(state.path(), upgrade));

    state.write("upgrade.request", "roll");
    EXPECT_FALSE(read_request(state.path(), upgrade));
}

TEST(UpgradeTarget, travels_as_json) {
    const Target target{17, "/opt/17", {{"work_mem", "8MB"}}};
    const auto read = json::parse(json(target).dump()).get<Target>();
    EXPECT_EQ(read.version, 17);
    EXPECT_EQ(read.bin_dir, target.bin_dir);
    EXPECT_EQ(read.settings, target.settings);
}

}  // namespace
}  // namespace pgcm::upgrade
