// Where the thresholds lie; which alert belongs to which situation is told in tests/stories.
#include "failover/alerts.hpp"

#include "failover/rules.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <set>

namespace pgcm::failover {
namespace {

NodeName called(std::string_view text) {
    return NodeName::make(text).value();
}

struct Pair {
    View view;
    Policy policy;
    Thresholds limits;

    Pair() {
        for (const auto* name : {"a", "b"}) {
            Observation node;
            node.node = called(name);
            node.reach = Reach::accepting;
            view.nodes.push_back(node);
            policy.nodes.push_back({node.node, 100, false, {{name, 5432}}});
        }
        a().role = Role::primary;
        a().written = Lsn{0x10000000};
        a().synchronous_standby_names = "*";
        b().role = Role::standby;
        b().received = b().replayed = a().written;
        b().upstream = Address{"a", 5432};
        b().wal_receiver = WalReceiver{};
        b().wal_receiver->status = "streaming";
        b().wal_receiver->message_age = 0ms;
    }
    Observation& a() { return view.nodes[0]; }
    Observation& b() { return view.nodes[1]; }
    bool raises(AlertCode code) const {
        const auto alerts = assess(view, policy, limits);
        return std::any_of(alerts.begin(), alerts.end(), [&](const Alert& alert) { return alert.code == code; });
    }
};

TEST(Assess, a_healthy_pair_is_quiet) {
    const Pair pair;
    const auto alerts = assess(pair.view, pair.policy);
    EXPECT_TRUE(alerts.empty()) << name_of(alerts.front().code);
    EXPECT_EQ(verdict(pair.view, alerts), Verdict::healthy);
}

TEST(Assess, rejected_logins_are_named_in_the_alerts_that_they_cause) {
    Pair pair;
    pair.policy.quorum = Quorum::majority;
    pair.policy.witnesses = {called("w")};
    auto& witness = pair.view.witnesses.emplace_back();
    witness.node = called("w");
    witness.reach = Reach::silent;
    for (auto& node : pair.view.nodes) {
        node.reach = Reach::rejecting;
        node.sqlstate = "28P01";
    }

    std::set<AlertCode> caused, others;
    for (const auto& alert : assess(pair.view, pair.policy))
        (std::ranges::count(alert.facts, Fact{"login_failed", true}) > 0 ? caused : others).insert(alert.code);
    EXPECT_EQ(caused, (std::set{AlertCode::no_primary, AlertCode::node_unreachable}));
    EXPECT_TRUE(others.contains(AlertCode::witness_unreachable));
}

TEST(Assess, lag_by_what_is_replayed) {
    Pair pair;
    pair.limits.lag_bytes = 1000;
    pair.b().replayed = Lsn{0x10000000 - 999};
    EXPECT_FALSE(pair.raises(AlertCode::lag));
    pair.b().replayed = Lsn{0x10000000 - 1001};
    EXPECT_TRUE(pair.raises(AlertCode::lag));
    pair.b().replayed = Lsn{0x10000000 + 5000};
    EXPECT_FALSE(pair.raises(AlertCode::lag)) << "asked a moment later than the primary";
}

TEST(Assess, slots) {
    Pair pair;
    pair.limits.retained_bytes = 1000;
    Slot slot;
    slot.name = "s";
    slot.active = true;  // one that nobody uses is told of sooner
    const auto with = [&](std::optional<std::uint64_t> bytes, std::optional<std::string> status) {
        slot.retained_bytes = bytes;
        slot.wal_status = std::move(status);
        pair.a().inventory = Inventory{};
        pair.a().inventory->slots = std::vector{slot};
    };
    with(999, "reserved");
    EXPECT_FALSE(pair.raises(AlertCode::slot_retains_wal));
    with(1001, "extended");
    EXPECT_TRUE(pair.raises(AlertCode::slot_retains_wal));
    with(std::nullopt, std::nullopt);
    EXPECT_FALSE(pair.raises(AlertCode::slot_retains_wal)) << "unknown";
    with(1001, "lost");
    EXPECT_TRUE(pair.raises(AlertCode::slot_lost));
    EXPECT_FALSE(pair.raises(AlertCode::slot_retains_wal)) << "a lost slot retains nothing";
}

TEST(Assess, wal_and_clock) {
    Pair pair;
    pair.limits.wal_bytes = 1000;
    pair.limits.clock_skew = 2s;
    pair.a().inventory = Inventory{};
    pair.a().inventory->wal_bytes = 999;
    EXPECT_FALSE(pair.raises(AlertCode::wal_grows));
    pair.a().inventory->wal_bytes = 1001;
    EXPECT_TRUE(pair.raises(AlertCode::wal_grows));

    for (const auto& [skew, wrong] : {std::pair{1999ms, false}, {2001ms, true}, {-1999ms, false}, {-2001ms, true}}) {
        pair.b().clock_skew = skew;
        EXPECT_EQ(pair.raises(AlertCode::clock_skew), wrong) << skew.count();
    }
}

TEST(Assess, a_missing_grant_is_named_once_and_degrades_nothing) {
    Pair pair;
    pair.a().missing = {{"wal_bytes", "pg_monitor"}, {"database_bytes", "pg_monitor"}};
    const auto alerts = assess(pair.view, pair.policy);
    ASSERT_EQ(alerts.size(), 1u);
    EXPECT_EQ(alerts[0].severity, Severity::notice);
    EXPECT_EQ(alerts[0].facts, (Facts{{"fields", "wal_bytes, database_bytes"}, {"grant", "pg_monitor"}}));
    EXPECT_EQ(verdict(pair.view, alerts), Verdict::healthy);
}

TEST(Assess, a_row_outlives_its_standby) {
    Pair pair;
    Replica row;
    row.application_name = "b";
    row.state = "streaming";
    pair.a().replicas = std::vector{row};
    EXPECT_FALSE(pair.raises(AlertCode::sync_degraded));
    pair.b().reach = Reach::silent;
    EXPECT_TRUE(pair.raises(AlertCode::sync_degraded));
}

TEST(Assess, commits_that_wait) {
    Pair pair;
    pair.policy.sync_degrade_after = 5s;
    pair.a().commit_wait = 5000ms;
    EXPECT_FALSE(pair.raises(AlertCode::commits_wait));
    pair.a().commit_wait = 5001ms;
    EXPECT_TRUE(pair.raises(AlertCode::commits_wait));
    pair.policy.sync_mode = SyncMode::off;
    EXPECT_TRUE(pair.raises(AlertCode::commits_wait)) << "whoever set synchronous_standby_names";
    EXPECT_EQ(verdict(pair.view, assess(pair.view, pair.policy)), Verdict::degraded);
}

TEST(Assess, a_primary_that_refuses_writes) {
    Pair pair;
    pair.a().read_only = false;
    pair.b().read_only = true;
    EXPECT_FALSE(pair.raises(AlertCode::writes_refused)) << "nobody writes to a standby";
    pair.a().read_only = true;
    EXPECT_TRUE(pair.raises(AlertCode::writes_refused));
    EXPECT_EQ(verdict(pair.view, assess(pair.view, pair.policy)), Verdict::degraded);
}

TEST(Assess, standbys_that_cannot_be_named) {
    Pair pair;
    Replica row;
    row.application_name = "walreceiver";
    row.state = "streaming";
    pair.a().replicas = std::vector{row};
    EXPECT_FALSE(pair.raises(AlertCode::sync_degraded)) << "'*' is everybody";
    pair.policy.sync_mode = SyncMode::quorum;
    pair.a().synchronous_standby_names = "";
    const auto alerts = assess(pair.view, pair.policy);
    ASSERT_EQ(alerts.size(), 1u);
    EXPECT_EQ(alerts[0].facts, (Facts{{"synchronous", std::int64_t{0}},
                                      {"wanted", std::int64_t{1}},
                                      {"names", ""},
                                      {"applications", "walreceiver"}}));
}

TEST(Assess, agents_that_work_by_other_rules) {
    Pair pair;
    pair.policy.quorum = Quorum::majority;
    auto theirs = pair.policy;
    const auto told = [&] {
        pair.a().rules = {{agent_session(called("b")), rules_of(theirs)},
                          {agent_session(called("a")), rules_of(pair.policy)}};
        for (const auto& alert : assess(pair.view, pair.policy))
            if (alert.code == AlertCode::configuration_differs) return alert;
        return Alert{};
    };
    EXPECT_FALSE(told().node);
    theirs.lease_ttl = 5s;
    theirs.scan_period = 1ms;  // its own matter
    EXPECT_EQ(ttl_in(rules_of(theirs)), 5s);
    EXPECT_EQ(told().node, called("b"));
    EXPECT_EQ(told().facts, (Facts{{"there", "lease.ttl=5000ms"}, {"here", "lease.ttl=7000ms"}}));
    theirs = pair.policy;
    theirs.witnesses = {called("*/ w")};
    EXPECT_EQ(told().node, called("b"));
    EXPECT_EQ(rules_of(theirs).find("*/"), std::string::npos);
}

TEST(TtlIn, what_makes_no_sense_is_none) {
    for (const auto* rules : {"", "lease.ttl=5000ms", "a lease.ttl=", "a lease.ttl=x", "a lease.ttl=-1ms",
                              "a lease.ttl=3600001ms", "a lease.ttl=99999999999999999999ms"})
        EXPECT_FALSE(ttl_in(rules)) << rules;
}

TEST(Assess, a_foreign_node_is_neither_standby_nor_primary) {
    Pair pair;
    pair.view.local = called("a");
    pair.a().system_identifier = 7;
    pair.b().system_identifier = 8;
    EXPECT_TRUE(pair.raises(AlertCode::system_differs));
    EXPECT_TRUE(pair.raises(AlertCode::no_standby));
    pair.b().role = Role::primary;
    pair.b().wal_receiver.reset();
    EXPECT_FALSE(pair.raises(AlertCode::many_primaries));
    const auto alerts = assess(pair.view, pair.policy);
    EXPECT_EQ(
        std::count_if(alerts.begin(), alerts.end(), [](const Alert& a) { return a.code == AlertCode::sync_degraded; }),
        1);
}

TEST(Assess, the_worst_comes_first) {
    Pair pair;
    pair.a().reach = Reach::refused;
    pair.a().missing = {{"slots", "pg_monitor"}};
    pair.b().missing = {{"slots", "pg_monitor"}};
    pair.b().clock_skew = 1h;
    const auto alerts = assess(pair.view, pair.policy);
    ASSERT_GE(alerts.size(), 3u);
    EXPECT_TRUE(std::is_sorted(alerts.begin(), alerts.end(),
                               [](const Alert& a, const Alert& b) { return a.severity > b.severity; }));
    EXPECT_EQ(alerts.front().code, AlertCode::no_primary);
    EXPECT_EQ(verdict(pair.view, alerts), Verdict::no_primary);
}

TEST(Assess, what_a_new_client_meets) {
    Pair pair;
    pair.a().sqlstate = "53300";
    pair.a().message = "full";
    const auto alerts = assess(pair.view, pair.policy);
    ASSERT_EQ(alerts.size(), 1U);
    EXPECT_EQ(alerts.front(), (Alert{AlertCode::node_unreachable,
                                     Severity::critical,
                                     called("a"),
                                     {{"reach", "rejecting"}, {"sqlstate", "53300"}, {"message", "full"}}}));
    EXPECT_EQ(verdict(pair.view, alerts), Verdict::degraded);
    pair.a().sqlstate.clear();
    pair.b().sqlstate = "08001";
    EXPECT_EQ(assess(pair.view, pair.policy).front().severity, Severity::warning);
}

TEST(Assess, invalidated_failover_slot_is_lost_rather_than_missing) {
    Pair pair;
    pair.a().failover_slots = {{"orders", false, true}};
    pair.b().failover_slots = {{"orders", true, false}};
    EXPECT_FALSE(pair.raises(AlertCode::slot_lost));
    EXPECT_TRUE(pair.raises(AlertCode::logical_slots_missing));
    pair.a().failover_slots[0].ready = false;
    EXPECT_TRUE(pair.raises(AlertCode::slot_lost));
    EXPECT_FALSE(pair.raises(AlertCode::logical_slots_missing));
}

TEST(Assess, each_lost_slot_has_one_alert) {
    Pair pair;
    for (auto& node : pair.view.nodes) {
        node.failover_slots = {{"orders", false, false}, {"lost_since_the_probe", false, true}};
        node.inventory.emplace().slots.emplace();
        for (const auto* name : {"orders", "lost_since_the_probe", "plain", "other"})
            node.inventory->slots->push_back({name, false, false, {}, {}, "lost"});
    }
    const auto alerts = assess(pair.view, pair.policy, pair.limits);
    for (const auto& node : pair.view.nodes) {
        const auto is_lost_here = [&](const Alert& alert) {
            return alert.code == AlertCode::slot_lost && alert.node == node.node;
        };
        EXPECT_EQ(std::ranges::count_if(alerts, is_lost_here), 4) << node.node.str();
    }
}

TEST(Assess, logical_slots_that_a_standby_has_not) {
    Pair pair;
    const Slot sub{"sub", false, true, {}, 10, {}}, feeds_b{"pgcm_b", true, true, {}, 10, {}};
    pair.policy.slot = "pgcm_{node}";
    pair.a().inventory = Inventory{{}, {}, {}, {}, std::vector{sub, feeds_b}};
    EXPECT_FALSE(pair.raises(AlertCode::logical_slots_missing)) << "nobody knows what b has";
    pair.b().inventory = Inventory{{}, {}, {}, {}, std::vector{sub}};
    EXPECT_FALSE(pair.raises(AlertCode::logical_slots_missing));
    pair.b().server_version = 170002;
    pair.b().primary_conninfo = "host=a dbname=postgres";
    EXPECT_FALSE(pair.raises(AlertCode::logical_slots_missing));
    pair.b().primary_conninfo = "host=a";
    EXPECT_TRUE(pair.raises(AlertCode::logical_slots_missing)) << "17 keeps none without a database";
    pair.b().inventory->slots->clear();
    const auto alerts = assess(pair.view, pair.policy);
    ASSERT_EQ(alerts.size(), 1U);
    EXPECT_EQ(alerts.front().facts, (Facts{{"slots", "sub"}, {"standbys", "b"}}));
    EXPECT_EQ(verdict(pair.view, alerts), Verdict::healthy);
}

TEST(Assess, slots_that_nobody_uses) {
    Pair pair;
    const auto told = [&](const NodeName& node) {
        std::string out;
        for (const auto& alert : assess(pair.view, pair.policy))
            if (alert.code == AlertCode::slot_retains_wal && alert.node == node)
                out += std::get<std::string>(alert.facts.front().value) + " ";
        return out;
    };
    pair.policy.slot = "pgcm_{node}";
    pair.a().inventory = Inventory{{},
                                   {},
                                   {},
                                   {},
                                   std::vector<Slot>{{"pgcm_b", true, false, {}, 10, {}},
                                                     {"backup", true, true, {}, 10, {}},
                                                     {"new", true, false, {}, {}, {}},
                                                     {"archive_by_pgcm", true, false, {}, 10, {}},
                                                     {"sub", false, false, {}, 10, {}},
                                                     {"old_b", true, false, {}, 10, {}}}};
    pair.b().inventory = Inventory{
        {}, {}, {}, {}, std::vector<Slot>{{"sub", false, false, {}, 5, {}}, {"old_sub", false, false, {}, 5, {}}}};
    EXPECT_EQ(told(called("a")), "old_b ");
    EXPECT_EQ(told(called("b")), "old_sub ");
    EXPECT_EQ(verdict(pair.view, assess(pair.view, pair.policy)), Verdict::healthy);
}

}  // namespace
}  // namespace pgcm::failover
