#include "http/patroni.hpp"

#include <nlohmann/json.hpp>

#include "fixtures.hpp"

namespace pgcm::http {
namespace {

using nlohmann::json;
using test::published;
using test::sample;
using test::standby_sample;

constexpr BootTime soon{102s};

int check(std::string_view target, const TurnSnapshot& seen, BootTime now = soon) {
    const Published snapshot(seen);
    return health_status(target.substr(0, target.find('?')), target, LocalStatus(&snapshot, now));
}

TEST(Health, of_a_primary) {
    for (const auto* const path :
         {"/primary", "/read-write", "/master", "/leader", "/read-only", "/read-only-sync", "/read-only-synchronous",
          "/read-only-quorum", "/health", "/liveness", "/readiness", "/readiness?lag=0"})
        EXPECT_EQ(check(path, sample()), 200) << path;
    for (const auto* const path :
         {"/replica", "/standby", "/synchronous", "/sync", "/quorum", "/asynchronous", "/async", "/standby-leader"})
        EXPECT_EQ(check(path, sample()), 503) << path;
    for (const auto* const path : {"/", "/status", "/patroni", "/primary/", "/Primary"})
        EXPECT_EQ(check(path, sample()), 0);
}

TEST(Health, of_an_asynchronous_standby) {
    for (const auto* const path : {"/replica", "/standby", "/read-only", "/asynchronous", "/async", "/health",
                                   "/liveness", "/readiness", "/replica?replication_state=streaming"})
        EXPECT_EQ(check(path, standby_sample()), 200) << path;
    for (const auto* const path : {"/primary", "/read-write", "/master", "/leader", "/synchronous", "/sync",
                                   "/read-only-sync", "/replica?replication_state=in%20archive%20recovery"})
        EXPECT_EQ(check(path, standby_sample()), 503) << path;
}

// Patroni 4 tells one that is named from one of a quorum.
TEST(Health, of_a_synchronous_standby) {
    const std::vector<std::string> named{"/synchronous", "/sync", "/read-only-sync", "/read-only-synchronous"};
    const std::vector<std::string> of_quorum{"/quorum", "/read-only-quorum"};
    for (const std::string sync : {"sync", "quorum"}) {
        TurnSnapshot seen = standby_sample();
        test::set_sync_state(seen, sync);
        const auto expect = [&](const std::vector<std::string>& paths, int status) {
            for (const auto& path : paths) EXPECT_EQ(check(path, seen), status) << path << sync;
        };
        expect({"/replica"}, 200);
        expect(named, sync == "sync" ? 200 : 503);
        expect(of_quorum, sync == "quorum" ? 200 : 503);
        expect({"/asynchronous", "/async", "/primary", "/standby-leader"}, 503);
    }
}

TEST(Health, no_node_has_the_tags_that_a_filter_wants) {
    for (const auto* const path : {"/replica", "/read-only", "/async", "/health"}) {
        EXPECT_EQ(check(std::string(path) + "?tag_zone=a", standby_sample()), 503) << path;
        EXPECT_EQ(check(std::string(path) + "?tags=1", standby_sample()), 200) << path;
    }
    for (const auto* const path : {"/primary", "/leader"})
        EXPECT_EQ(check(std::string(path) + "?tag_zone=a", sample()), 200) << path;
}

TEST(Health, every_tag_of_a_filter_must_match) {
    TurnSnapshot seen = standby_sample();
    seen.tags[*seen.view.local] = {{"dc", "a b"}, {"rack", "2"}};
    EXPECT_EQ(check("/replica?tag_dc=a+b", seen), 200);
    EXPECT_EQ(check("/replica?tag_dc=a%20b&lag=1TB&tag_rack=2", seen), 200);
    for (const std::string filter : {"tag_dc=a", "tag_rack=2&tag_dc=b", "tag_rack=2&tag_zone=a", "tag_rack", "tag_=2"})
        EXPECT_EQ(check("/replica?" + filter, seen), 503) << filter;
}

TEST(Health, a_standby_that_does_not_stream) {
    TurnSnapshot seen = standby_sample();
    seen.view.nodes[0].replicas.reset();
    EXPECT_EQ(check("/replica", seen), 200);
    EXPECT_EQ(check("/replica?replication_state=streaming", seen), 503);
}

TEST(Health, lag_is_what_is_not_replayed) {
    const TurnSnapshot seen = standby_sample();  // 256 bytes behind
    for (const auto* const path : {"/replica", "/standby", "/async", "/asynchronous", "/read-only", "/readiness"}) {
        const std::string target{path};
        EXPECT_EQ(check(target + "?lag=256", seen), 200) << path;
        EXPECT_EQ(check(target + "?lag=255", seen), 503) << path;
        EXPECT_EQ(check(target + "?x=1&lag=1kB", seen), 200) << path;
        EXPECT_EQ(check(target + "?lag=10MB", seen), 200) << path;
        EXPECT_EQ(check(target + "?lag=near", seen), 400) << path;
        EXPECT_EQ(check(target + "?lag=", seen), 400) << path;
    }
    // Without a primary in view: from where the last one had come to; nothing known is not near.
    TurnSnapshot alone = seen;
    alone.view.nodes[0].reach = Reach::silent;
    EXPECT_EQ(check("/replica?lag=10MB", alone), 503);
    EXPECT_EQ(check("/replica", alone), 200);
    alone.last_lsn = Lsn{0x4F10};
    EXPECT_EQ(check("/replica?lag=16", alone), 200);
    EXPECT_EQ(check("/replica?lag=15", alone), 503);
    TurnSnapshot behind = seen;
    behind.view.nodes[1].replayed = Lsn{0x4000};
    EXPECT_EQ(check("/readiness?lag=256", behind), 503);
    EXPECT_EQ(check("/readiness?lag=256&mode=apply", behind), 503);
    EXPECT_EQ(check("/readiness?lag=256&mode=write", behind), 200);
    EXPECT_EQ(check("/readiness?mode=both", behind), 400);
    behind.max_lag_bytes = 256;
    EXPECT_EQ(check("/readiness", behind), 503);
    EXPECT_EQ(check("/replica", behind), 200);
}

TEST(Health, nothing_is_told_of_an_old_turn) {
    for (const auto* const path : {"/primary", "/replica", "/read-only", "/health", "/liveness", "/readiness"}) {
        EXPECT_EQ(check(path, sample(), BootTime(103s)), 503) << path;
        EXPECT_EQ(check(path, standby_sample(), BootTime(103s)), 503) << path;
        EXPECT_EQ(health_status(path, path, LocalStatus(nullptr, soon)), 503) << path;
    }
    // Nor of an old look at the server by a loop that turns.
    TurnSnapshot seen = sample();
    seen.view.nodes[0].asked_at = BootTime(99s);
    EXPECT_EQ(check("/primary", seen, BootTime(102s) - 1ns), 200);
    EXPECT_EQ(check("/primary", seen), 503);
    EXPECT_EQ(check("/health", seen), 503);
    EXPECT_EQ(check("/liveness", seen), 200);
}

TEST(Patroni, tells_why_a_server_lets_nobody_in) {
    for (const auto& [sqlstate, state] :
         {std::pair{"57P03", "starting"}, std::pair{"57P01", "stopping"}, std::pair{"53300", "running"}}) {
        TurnSnapshot seen = sample();
        seen.view.nodes[0].reach = Reach::rejecting;
        seen.view.nodes[0].sqlstate = sqlstate;
        const auto snapshot = published(seen);
        EXPECT_EQ(json::parse(patroni_json(LocalStatus(&snapshot, soon)))["state"], state);
    }
}

// A postmaster that hangs leaves open sessions alone, also those of the agent.
TEST(Health, nobody_new_can_log_in) {
    TurnSnapshot seen = sample();
    seen.view.nodes[0].sqlstate = "53300";
    EXPECT_EQ(check("/primary", seen), 200) << "a full server serves";
    seen.view.nodes[0].sqlstate = "08001";
    for (const auto* const path : {"/primary", "/read-only", "/health", "/readiness"})
        EXPECT_EQ(check(path, seen), 503);
    EXPECT_EQ(check("/liveness", seen), 200);
}

TEST(Health, a_server_with_the_data_of_another_cluster_gets_no_clients) {
    for (auto [seen, path] : {std::pair{sample(), "/primary"}, {standby_sample(), "/replica"}}) {
        seen.known_system = seen.view.nodes[0].system_identifier;
        ASSERT_EQ(check(path, seen), 200);
        auto others_unknown = seen;
        for (auto& node : others_unknown.view.nodes)
            if (node.node != seen.view.local) node.system_identifier.reset();
        EXPECT_EQ(check(path, others_unknown), 200);

        for (auto& node : seen.view.nodes)
            if (node.node == seen.view.local) node.system_identifier = 1;
        EXPECT_EQ(check(path, seen), 503);
        EXPECT_EQ(check("/read-only", seen), 503);
        for (auto& node : seen.view.nodes) node.system_identifier = 1;
        EXPECT_EQ(check(path, seen), 200) << "after pg_upgrade by hand";
    }
}

TEST(Health, nobody_is_primary_without_a_lease_where_there_is_one) {
    TurnSnapshot seen = sample();
    seen.leased = true;
    EXPECT_EQ(check("/primary", seen), 503);
    EXPECT_EQ(check("/read-only", seen), 503);
    EXPECT_EQ(check("/readiness", seen), 503);
    EXPECT_EQ(check("/health", seen), 200);
    seen.view.lease = LeaseSeen{};
    EXPECT_EQ(check("/primary", seen), 503);
    seen.view.lease->valid_until = BootTime(102s) + 1ns;
    EXPECT_EQ(check("/primary", seen), 200);
    seen.view.lease->valid_until = BootTime(102s);  // it ended since the turn
    EXPECT_EQ(check("/primary", seen), 503);
    seen.view.lease->valid_until = BootTime(110s);
    seen.view.lease->slept = true;
    EXPECT_EQ(check("/primary", seen), 503);
}

TEST(Health, a_running_primary_stays_healthy_while_its_new_locks_do_not_count_yet) {
    TurnSnapshot waiting = sample();
    waiting.leased = true;
    waiting.view.lease.emplace().withheld_until = BootTime(108s);
    EXPECT_EQ(check("/primary", waiting), 200);

    const auto check_after = [&](const auto& change) {
        auto seen = waiting;
        change(seen, *seen.view.lease);
        return check("/primary", seen);
    };
    EXPECT_EQ(check_after([](auto&, auto& lease) { lease.withheld_until = soon; }), 503);
    EXPECT_EQ(check_after([](auto&, auto& lease) { lease.valid_until = soon; }), 503);
    EXPECT_EQ(check_after([](auto&, auto& lease) { lease.slept = true; }), 503);
    EXPECT_EQ(check_after([](auto&, auto& lease) { lease.higher_term = 9; }), 503);
    EXPECT_EQ(check_after([](auto& seen, auto&) { seen.view.nodes[1].role = Role::primary; }), 503);
    EXPECT_EQ(check_after([](auto& seen, auto&) { seen.view.nodes[1].reach = Reach::refused; }), 503);
    EXPECT_EQ(check_after([](auto& seen, auto&) { seen.decision.actions.emplace_back().kind = ActionKind::fence; }),
              503);
}

TEST(Health, of_two_primaries_only_the_one_on_the_higher_timeline_counts) {
    TurnSnapshot seen = sample();
    seen.view.nodes[1] = test::node("p2", Role::primary, 0x6000);
    EXPECT_EQ(check("/primary", seen), 503);
    seen.view.nodes[0].timeline = Timeline{2};
    EXPECT_EQ(check("/primary", seen), 200);
    seen.view.local = test::name("p2");
    EXPECT_EQ(check("/primary", seen), 503);
}

TEST(Patroni, tells_of_the_node_in_its_words) {
    const Published primary = published(), standby = published(standby_sample());
    const json one = json::parse(patroni_json(LocalStatus(&primary, soon)));
    EXPECT_EQ(one["state"], "running");
    EXPECT_EQ(one["role"], "primary");
    EXPECT_EQ(one["server_version"], 150008);
    EXPECT_EQ(one["xlog"], json({{"location", 0x5000}}));
    EXPECT_EQ(one["timeline"], 1);
    EXPECT_EQ(one["database_system_identifier"], "7000000000000000001");
    EXPECT_EQ(one["patroni"]["scope"], "main");
    EXPECT_EQ(one["patroni"]["name"], "p1");
    const json two = json::parse(patroni_json(LocalStatus(&standby, soon)));
    EXPECT_EQ(two["role"], "replica");
    EXPECT_EQ(two["replication_state"], "streaming");
    EXPECT_EQ(two["xlog"], json({{"received_location", 0x4F00}, {"replayed_location", 0x4F00}}));
    const json old = json::parse(patroni_json(LocalStatus(&primary, BootTime(103s))));
    EXPECT_EQ(old["state"], "unknown");
    EXPECT_EQ(old["role"], "uninitialized");
    EXPECT_FALSE(old.contains("timeline"));
}

TEST(Patroni, tells_of_a_pause_only_while_there_is_one) {
    TurnSnapshot seen = sample();
    seen.policy = std::make_shared<const Policy>();
    const Published goes_on = published(seen);
    seen.paused = true;
    const Published paused = published(seen);
    for (auto* const document : {&patroni_json, &cluster_json, &config_json}) {
        EXPECT_FALSE(json::parse((*document)(LocalStatus(&goes_on, soon))).contains("pause"));
        EXPECT_EQ(json::parse((*document)(LocalStatus(&paused, soon)))["pause"], true);
        EXPECT_FALSE(json::parse((*document)(LocalStatus(&paused, BootTime(103s)))).contains("pause"));
    }
}

TEST(Patroni, tells_the_address_of_the_local_node_and_the_settings) {
    TurnSnapshot seen = sample();
    seen.view.nodes[0].host = "/run/postgresql";
    seen.view.nodes[1].reach = Reach::silent;
    seen.view.nodes[1].role = Role::unknown;
    Policy policy;
    policy.nodes = {{seen.view.nodes[0].node, 100, false, {{"db1", 5433}, {"/run/postgresql", 5433}}},
                    {seen.view.nodes[1].node, 100, false, {}}};
    policy.sync_strict = true;
    seen.policy = std::make_shared<const Policy>(policy);
    const Published snapshot = published(seen);

    const json members = json::parse(cluster_json(LocalStatus(&snapshot, soon)))["members"];
    EXPECT_EQ(members[0]["host"], "db1");
    EXPECT_EQ(members[0]["port"], 5433);
    EXPECT_TRUE(members[1].contains("lag")) << "check_patroni reads it of every replica";
    EXPECT_EQ(json::parse(config_json(LocalStatus(&snapshot, soon))), json::parse(R"({
        "ttl": 7, "loop_wait": 1, "retry_timeout": 1, "synchronous_mode": true, "synchronous_mode_strict": true,
        "synchronous_node_count": 1, "postgresql": {"use_slots": true}})"));
    EXPECT_EQ(config_json(LocalStatus(&snapshot, BootTime(103s))), "{}\n");
}

json document_of(std::string (*document)(const LocalStatus&), const TurnSnapshot& seen) {
    const Published snapshot(seen);
    return json::parse(document(LocalStatus(&snapshot, soon)));
}

Policy policy_of(const TurnSnapshot& seen) {
    Policy policy;
    for (const auto& node : seen.view.nodes) policy.nodes.push_back({node.node, 100, false, {}});
    return policy;
}

TEST(Patroni, other_nodes_and_one_without_an_address_are_where_they_were_probed) {
    TurnSnapshot seen = sample();
    Policy policy = policy_of(seen);
    policy.nodes[1].addresses = {{"other-network", 5432}};
    seen.policy = std::make_shared<const Policy>(policy);

    const json members = document_of(cluster_json, seen)["members"];
    EXPECT_EQ(members[0]["host"], "p1");
    EXPECT_EQ(members[1]["host"], "p2");
}

TEST(Patroni, tags_and_a_pending_restart_appear_only_on_their_node) {
    TurnSnapshot seen = sample();
    seen.view.nodes[0].restart_pending = true;
    seen.tags[seen.view.nodes[0].node] = {{"dc", "a"}};
    const json members = document_of(cluster_json, seen)["members"];

    for (json node : {members[0], document_of(patroni_json, seen)}) {
        EXPECT_EQ(node["pending_restart"], true);
        EXPECT_EQ(node["tags"], json({{"dc", "a"}}));
    }
    seen.view.local = seen.view.nodes[1].node;
    for (const json& node : {members[1], document_of(patroni_json, seen)}) {
        EXPECT_FALSE(node.contains("pending_restart"));
        EXPECT_FALSE(node.contains("tags"));
    }
}

TEST(Patroni, the_settings_follow_the_durability) {
    const auto settings_after = [](const auto& change) {
        TurnSnapshot seen = sample();
        Policy policy = policy_of(seen);
        change(policy);
        seen.policy = std::make_shared<const Policy>(policy);
        return document_of(config_json, seen);
    };
    for (const json& settings : {settings_after([](Policy& policy) { policy.sync_mode = SyncMode::off; }),
                                 settings_after([](Policy& policy) { policy.nodes[1].synchronous = false; })}) {
        EXPECT_EQ(settings.at("synchronous_mode"), false);
        EXPECT_EQ(settings.at("synchronous_mode_strict"), false);
        EXPECT_FALSE(settings.contains("synchronous_node_count"));
    }
    const json adaptive = settings_after([](Policy& policy) { policy.sync_strict = policy.sync_adaptive = true; });
    EXPECT_EQ(adaptive.at("synchronous_mode"), true);
    EXPECT_EQ(adaptive.at("synchronous_mode_strict"), false);
}

TEST(Patroni, tells_of_the_cluster) {
    const Published snapshot = published();
    const json cluster = json::parse(cluster_json(LocalStatus(&snapshot, soon)));
    EXPECT_EQ(cluster["scope"], "main");
    ASSERT_EQ(cluster["members"].size(), 2U);
    EXPECT_EQ(cluster["members"][0]["role"], "leader");
    EXPECT_EQ(cluster["members"][0]["state"], "running");
    EXPECT_FALSE(cluster["members"][0].contains("lag"));
    EXPECT_EQ(cluster["members"][1]["role"], "replica");
    EXPECT_EQ(cluster["members"][1]["state"], "streaming");
    EXPECT_EQ(cluster["members"][1]["lag"], 256);
    EXPECT_EQ(json::parse(cluster_json(LocalStatus(&snapshot, BootTime(103s))))["members"].size(), 0U);
    TurnSnapshot seen = sample();
    seen.view.nodes[0].history = {{Timeline{1}, Lsn{0x3000}}};
    const Published promoted = published(seen);
    EXPECT_EQ(json::parse(history_json(LocalStatus(&promoted, soon))),
              json::parse(R"([[1,12288,"no recovery target specified"]])"));
}

TEST(Query, finds_parameters_and_decodes_them) {
    EXPECT_EQ(parameter("/x", "a"), std::nullopt);
    EXPECT_EQ(parameter("/x?", "a"), std::nullopt);
    EXPECT_EQ(parameter("/x?a", "a"), "");
    EXPECT_EQ(parameter("/x?a=", "a"), "");
    EXPECT_EQ(parameter("/x?b=2&a=1&a=3", "a"), "1");
    EXPECT_EQ(parameter("/x?%61=%4aK+%2B", "a"), "JK +");
    EXPECT_EQ(parameter("/x?a=b=c&&", "a"), "b=c");
    EXPECT_EQ(parameter("/x?a=%4", "a"), "%4");
    EXPECT_EQ(parameter("/x?a=%", "a"), "%");
}

TEST(Query, reads_sizes) {
    EXPECT_EQ(parse_bytes("0"), 0U);
    EXPECT_EQ(parse_bytes("16777216"), 16777216U);
    EXPECT_EQ(parse_bytes("10MB"), 10U << 20U);
    EXPECT_EQ(parse_bytes("10 mib"), 10U << 20U);
    EXPECT_EQ(parse_bytes("1.5kB"), 1536U);
    EXPECT_EQ(parse_bytes("2TB"), 2ULL << 40U);
    EXPECT_EQ(parse_bytes("7B"), 7U);
    for (const auto* const wrong :
         {"", "MB", "-1", "1e3", "1 MB ", "1PB", "0x10", "99999999999TB", "nan", "inf", "1ib"})
        EXPECT_EQ(parse_bytes(wrong), std::nullopt) << wrong;
}

}  // namespace
}  // namespace pgcm::http
