#include "monitor/status_query.hpp"

#include <gtest/gtest.h>

namespace pgcm::monitor {
namespace {

constexpr WallTime noon{std::chrono::seconds{1'700'000'000}};

// Role and database are of pgcm's own session.
ServerSettings settings(const std::string& more = "") {
    const auto read = read_settings(R"({"loaded": "noon", "role": "16385", "database": "5")" + more + "}");
    EXPECT_TRUE(read) << (read ? "" : read.error().what);
    return read.value_or(ServerSettings{});
}

Observation read(const std::string& answer, const ServerSettings& known = settings()) {
    Observation node;
    const auto read = read_status(answer, known, noon, node);
    EXPECT_TRUE(read) << (read ? "" : read.error().what);
    return node;
}

TEST(Vitals, AStandbysAnswer) {
    const auto node = read(R"({"in_recovery": true, "now": 1700000001.25, "wal_file": null, "written": null,
        "received": "0/5000", "replayed": "0/4F00", "replay_paused": true, "replay_age_ms": 1500,
        "wal_receiver": {"status": "streaming", "sender_host": "p1", "sender_port": 5433, "slot_name": "pgcm_p2",
                         "received_tli": 3, "message_age_ms": 20}, "replicas": null, "clients": 3,
        "role_settings": ["search_path=x", "pgcm.promotion=0b5e/3/0/4000000/7", "pgcm.promotions=9"]})",
                           settings(R"(, "system_identifier": "7301234567890123456", "started": 17.5,
        "synchronous_standby_names": "*", "read_only": true, "connections": 97,
        "primary_conninfo": "host=p1 port=5433 user=u password='ge heim'", "primary_slot_name": "pgcm_p2",
        "wal_retrieve_retry_interval": "5s", "reads_stats": true, "replay_settings": {"max_connections": 100})"));
    EXPECT_EQ(node.role, Role::standby);
    EXPECT_EQ(node.system_identifier, 7301234567890123456u);
    EXPECT_EQ(node.received, Lsn{0x5000});
    EXPECT_EQ(node.replayed, Lsn{0x4F00});
    EXPECT_EQ(node.replay_paused, true);
    EXPECT_EQ(node.replay_age, 1500ms);
    EXPECT_EQ(node.clock_skew, 1250ms);
    EXPECT_EQ(node.upstream, (Address{"p1", 5433}));
    EXPECT_EQ(node.primary_conninfo->find("heim"), std::string::npos);
    EXPECT_EQ(node.synchronous_standby_names, "*");
    EXPECT_EQ(node.primary_slot_name, "pgcm_p2");
    EXPECT_EQ(node.wal_retrieve_retry_interval, "5s");
    EXPECT_EQ(node.replay_settings.at("max_connections"), 100);
    EXPECT_EQ(node.read_only, true);
    ASSERT_TRUE(node.wal_receiver);
    EXPECT_EQ(node.wal_receiver->timeline, Timeline{3});
    EXPECT_EQ(node.wal_receiver->message_age, 20ms);
    EXPECT_EQ(node.mark, (PromotionMark{"0b5e", Timeline{3}, 7}));
    EXPECT_TRUE(node.missing.empty());
    EXPECT_EQ(node.sqlstate, "");
}

// A standby with a partial record asks the next timeline for the segment in which that record breaks off.
TEST(Vitals, WalThatWasOnlyRequestedIsOfNoNewTimeline) {
    const auto timeline = [](const std::string& received, const std::string& has_message) {
        const auto node = read(R"({"in_recovery": true, "replayed": "0/501DBD0", "received": ")" + received +
                               R"(", "wal_receiver": {"status": "streaming", "received_tli": 2, "has_message": )" +
                               has_message + "}}");
        return node.wal_receiver.value_or(WalReceiver{}).timeline;
    };
    EXPECT_EQ(timeline("0/8000000", "false"), std::nullopt);
    EXPECT_EQ(timeline("0/5100000", "false"), std::nullopt) << "with segments of 1 MB";
    EXPECT_EQ(timeline("0/8000000", "true"), Timeline{2});
    EXPECT_EQ(timeline("0/5000000", "false"), std::nullopt) << "the history file may be all that exists of it";
    EXPECT_EQ(timeline("0/5020850", "false"), Timeline{2}) << "the first message came during the query";
}

// What the startup process waits for, by version (xlogrecovery.c; before 13 the same waits have other names).
TEST(Vitals, AStandbyThatWasStartedShowsLessThanItHas) {
    struct Case {
        const char* received;
        const char* waits;
        bool replays;
    };
    for (const auto& [received, waits, replays] :
         {Case{"null", "null", true}, Case{"null", "\"RecoveryPause\"", true},
          Case{"null", "\"RecoveryRetrieveRetryInterval\"", false}, Case{"\"0/5000\"", "null", false},
          Case{"null", "\"RecoveryWalStream\"", false}, Case{"null", "\"RecoveryWalAll\"", false}}) {
        const auto node = read(std::string(R"({"in_recovery": true, "replayed": "0/4F00", "received": )") + received +
                               ", \"startup_waits\": " + waits + "}");
        EXPECT_EQ(node.replays_own_wal, replays) << received << " " << waits;
        EXPECT_EQ(position(node).has_value(), !replays);
    }
}

TEST(Vitals, AStandbyIsDetachedOnceItHasNeitherUpstreamNorWalreceiver) {
    const auto detached = [](const std::string& conninfo, const std::string& receiver) {
        return read(R"({"in_recovery": true, "wal_receiver": )" + receiver + "}",
                    settings(R"(, "primary_conninfo": )" + conninfo))
            .detached;
    };
    EXPECT_TRUE(detached("\"\"", "null"));
    EXPECT_TRUE(detached("\"\"", R"({"status": "waiting"})")) << "at the end of a timeline, for an upstream";
    EXPECT_FALSE(detached("\"\"", R"({"status": "streaming"})"));
    EXPECT_FALSE(detached("\"host=p1\"", "null"));
    EXPECT_FALSE(detached("null", "null")) << "the role may not read it";
}

TEST(Vitals, WhatANewClientMeets) {
    const auto sqlstate = [](const std::string& clients) {
        return read(R"({"in_recovery": false, "clients": )" + clients + "}", settings(R"(, "connections": 97)"))
            .sqlstate;
    };
    EXPECT_EQ(sqlstate("96"), "");
    EXPECT_EQ(sqlstate("null"), "");
    EXPECT_EQ(sqlstate("97"), "53300");
    EXPECT_EQ(sqlstate("100"), "53300");
}

TEST(Vitals, APrimarysAnswer) {
    const auto node = read(R"({"in_recovery": false, "now": 1700000000, "wal_file": "0000000A00000001000000FF",
        "written": "1/FF000028", "replicas": [[7, "streaming", "quorum", "1/FF000028", "1/FF000000", null],
                                              [8, "streaming", "async", null, null, null]],
        "sessions": [[9, "16385", "pgcm-agent/p2", "10.0.0.2", "/* a=1 b=2 "], [7, "10", "p2", "10.0.0.2", null],
                     [10, "16385", "pgcm-agent/p3", null, ""], [11, "16385", "pgcm-agent/p2", null, null],
                     [12, "10", "pgcm-agent/p4", null, "/* of another role "]],
        "commit_wait_ms": 7000, "wal_receiver": null})",
                           settings(R"(, "reads_stats": true, "primary_conninfo": "")"));
    EXPECT_EQ(node.role, Role::primary);
    EXPECT_EQ(node.timeline, Timeline{10});
    EXPECT_EQ(node.written, (Lsn{0x1FF000028}));
    ASSERT_EQ(node.replicas->size(), 1u) << "the other has ended meanwhile";
    EXPECT_EQ(node.replicas->front(),
              (Replica{"p2", "10.0.0.2", "streaming", "quorum", Lsn{0x1FF000028}, Lsn{0x1FF000000}, std::nullopt}));
    EXPECT_EQ(node.wal_receiver, std::nullopt);
    EXPECT_EQ(node.commit_wait, 7s);
    EXPECT_EQ(node.sessions, (std::vector<std::string>{"pgcm-agent/p2", "pgcm-agent/p3"}));
    EXPECT_EQ(node.rules, (std::map<std::string, std::string>{{"pgcm-agent/p2", "a=1 b=2"}}));
    EXPECT_EQ(node.mark, std::nullopt);
    EXPECT_TRUE(node.missing.empty());
    for (const auto* kept : {R"(["pgcm.promotion=nonsense"])", R"(["x=pgcm.promotion=0b5e/3/0/4000000/7"])", "null"})
        EXPECT_EQ(read(std::string(R"({"in_recovery": false, "role_settings": )") + kept + "}").mark, std::nullopt)
            << kept;
    const auto nonsense =
        read(R"({"in_recovery": false, "role_settings": ["pgcm.pause={}", "pgcm.switchover=no JSON"]})");
    EXPECT_EQ(nonsense.pause, std::nullopt);
    EXPECT_EQ(nonsense.switchover, std::nullopt);
}

TEST(Vitals, WhatMayNotBeReadIsMissingByName) {
    const auto node = read(R"({"in_recovery": true, "wal_receiver": {"status": null},
        "replicas": [[7, null, null, null, null, null]], "sessions": [[7, "10", "x", null, null]]})",
                           settings(R"(, "reads_stats": false, "primary_conninfo": null)"));
    const std::vector<Missing> expected = {
        {"primary_conninfo", "pg_monitor"}, {"wal_receiver", "pg_monitor"}, {"replicas", "pg_monitor"}};
    EXPECT_EQ(node.missing, expected);
}

TEST(Vitals, NonsenseIsAnError) {
    Observation node;
    for (const auto* text : {"", "[]", "{}", R"({"in_recovery": "yes"})", R"({"in_recovery": true, "now": "x"})",
                             R"({"in_recovery": true, "replicas": 5})"})
        EXPECT_FALSE(read_status(text, settings(), noon, node)) << text;
    for (const auto* text : {"", "[]", "{}", R"({"loaded": "noon", "role": 5, "database": "5"})"})
        EXPECT_FALSE(read_settings(text)) << text;
}

TEST(Inventory, FiguresAndSlots) {
    const auto inventory = read_inventory(R"({"database_bytes": 123456789012, "wal": {"bytes": 33554432, "files": 2},
        "slots": [{"slot_name": "pgcm_p2", "physical": true, "active": true, "restart_lsn": "0/3000000",
                   "retained_bytes": -5, "wal_status": "reserved"},
                  {"slot_name": "l", "physical": false, "active": false, "restart_lsn": null,
                   "retained_bytes": null, "wal_status": "lost"}]})",
                                          BootTime{1s});
    ASSERT_TRUE(inventory);
    EXPECT_EQ(inventory->database_bytes, 123456789012u);
    EXPECT_EQ(inventory->wal_files, 2u);
    ASSERT_EQ(inventory->slots->size(), 2u);
    EXPECT_EQ(inventory->slots->front().retained_bytes, 0u);  // a slot ahead of the position retains nothing
    EXPECT_EQ(inventory->slots->back().wal_status, "lost");
    EXPECT_FALSE(inventory->slots->back().physical);
    EXPECT_FALSE(read_inventory("nothing", BootTime{}));
}

TEST(Sql, AsksOnlyWhatTheServerKnows) {
    EXPECT_NE(inventory_sql(120000).find("NULL::text AS wal_status"), std::string::npos);
    EXPECT_EQ(inventory_sql(130000).find("NULL::text AS wal_status"), std::string::npos);
}

}  // namespace
}  // namespace pgcm::monitor
