#include "failover/sync_names.hpp"

#include <gtest/gtest.h>

#include "failover/update_state.hpp"
#include "model/sync_set.hpp"

namespace pgcm::failover {
namespace {

NodeName named(std::string_view text) {
    return NodeName::make(text).value();
}

// A primary and standbys of the given names, all streaming.
struct Cluster {
    View view;
    State state;
    Policy policy;

    explicit Cluster(const std::vector<std::string>& standbys) {
        view.at = BootTime{1h};
        add("primary", Role::primary);
        view.nodes[0].replicas.emplace();
        for (const auto& name : standbys) {
            add(name, Role::standby);
            Replica replica;
            replica.application_name = application_name(named(name));
            replica.state = "streaming";
            view.nodes[0].replicas->push_back(replica);
        }
    }
    void add(const std::string& name, Role role) {
        Observation node;
        node.node = named(name);
        node.reach = Reach::accepting;
        node.role = role;
        view.nodes.push_back(node);
        policy.nodes.push_back({node.node, 100, false, {}});
    }
    SyncNames names() const { return sync_names(view.nodes[0], view, state, policy); }
};

TEST(SyncNames, are_quoted) {
    Cluster cluster({"b", "with blank", "q\"uote", "k\xC3\xB6ln", "*"});
    cluster.policy.sync_mode = SyncMode::quorum;
    cluster.policy.sync_count = 2;
    EXPECT_EQ(cluster.names().change_to, "ANY 2 (\"b\", \"with blank\", \"q\"\"uote\", \"k%C3%B6ln\", \"*\")");
    cluster.policy.sync_mode = SyncMode::priority;
    EXPECT_EQ(cluster.names().change_to->substr(0, 10), "FIRST 2 (\"");
}

TEST(SyncNames, never_ask_for_more_standbys_than_there_are) {
    Cluster cluster({"b"});
    cluster.policy.sync_mode = SyncMode::quorum;
    cluster.policy.sync_count = 3;
    EXPECT_EQ(cluster.names().change_to, "ANY 1 (\"b\")");
}

TEST(SyncNames, wait_for_no_copy_and_for_other_places_where_that_is_asked) {
    Cluster cluster({"b", "c"});
    EXPECT_EQ(cluster.names().change_to, "*");
    cluster.policy.copies.push_back({named("d"), 100, true, {}, false});
    EXPECT_EQ(cluster.names().change_to, "FIRST 1 (\"b\", \"c\")");
    cluster.policy.copies.clear();
    cluster.policy.sync_elsewhere = true;
    cluster.policy.nodes[2].site = "far";
    EXPECT_EQ(cluster.names().change_to, "FIRST 1 (\"c\")");
}

TEST(SyncNames, do_not_wait_for_a_subscriber) {
    Cluster cluster({"b"});
    EXPECT_EQ(cluster.names().change_to, "*");
    Replica subscriber;
    subscriber.application_name = "orders";
    subscriber.state = "streaming";
    cluster.view.nodes[0].replicas->push_back(subscriber);
    EXPECT_EQ(cluster.names().change_to, "FIRST 1 (\"b\")");
    cluster.policy.sync_mode = SyncMode::quorum;
    EXPECT_EQ(cluster.names().change_to, "ANY 1 (\"b\")");
}

TEST(SyncNames, leave_strangers_out) {
    Cluster cluster({"b"});
    cluster.policy.sync_mode = SyncMode::quorum;
    Replica stranger;
    stranger.application_name = "pg_receivewal";
    stranger.state = "streaming";
    cluster.view.nodes[0].replicas->push_back(stranger);
    EXPECT_EQ(cluster.names().change_to, "ANY 1 (\"b\")");
}

// What pg_basebackup -R makes: every standby of a host of Debian's is "15/main" to its primary.
struct Misnamed : Cluster {
    explicit Misnamed(const std::vector<std::string>& standbys) : Cluster(standbys) {
        policy.nodes[0].addresses = {{"primary", 5432}};
        for (std::size_t i = 1; i < view.nodes.size(); ++i) {
            view.nodes[i].upstream = Address{"primary", 5432};
            view.nodes[i].wal_receiver = WalReceiver{};
            view.nodes[i].wal_receiver->status = "streaming";
            view.nodes[0].replicas->at(i - 1).application_name = "15/main";
        }
    }
};

TEST(SyncNames, never_hold_a_name_that_no_walsender_has) {
    Misnamed cluster({"b", "c"});
    cluster.policy.sync_mode = SyncMode::quorum;
    EXPECT_FALSE(cluster.names().change_to) << "nobody is named";
    cluster.view.nodes[0].replicas->at(1).application_name = "c";
    EXPECT_EQ(cluster.names().change_to, "ANY 1 (\"c\")");
    cluster.policy.sync_mode = SyncMode::automatic;
    EXPECT_EQ(cluster.names().change_to, "*") << "which means everybody";
    cluster.policy.sync_mode = SyncMode::quorum;
    cluster.policy.sync_strict = true;
    EXPECT_EQ(cluster.names().change_to, "ANY 1 (\"b\", \"c\")") << "strict would rather wait";
}

TEST(SyncNames, give_up_a_frozen_standby_without_a_name) {
    Misnamed cluster({"b", "c"});
    cluster.view.nodes[0].synchronous_standby_names = "*";
    cluster.state.unsynced_since = cluster.view.at - 1h;
    EXPECT_FALSE(cluster.names().change_to);
    cluster.view.nodes[1].reach = Reach::stalled;
    EXPECT_EQ(cluster.names().change_to, "") << "nobody can say which of the two a commit waits for";
    cluster.view.nodes[0].replicas->at(1).application_name = "c";
    EXPECT_EQ(cluster.names().change_to, "FIRST 1 (\"c\")");
    cluster.view.nodes[0].replicas->erase(cluster.view.nodes[0].replicas->begin());
    EXPECT_FALSE(cluster.names().change_to) << "the primary has given it up itself";
}

TEST(SyncNames, wait_exactly_degrade_after) {
    Cluster cluster({"b"});
    cluster.view.nodes[0].replicas->clear();
    cluster.view.nodes[0].synchronous_standby_names = "*";
    cluster.policy.sync_degrade_after = 5s;
    cluster.state.unsynced_since = cluster.view.at - 5s + 1ms;
    auto names = cluster.names();
    EXPECT_EQ(names.reason.rule, Rule::sync_degrade_wait);
    EXPECT_FALSE(names.change_to);
    EXPECT_EQ(names.look_again_at, cluster.view.at + 1ms);
    cluster.state.unsynced_since = cluster.view.at - 5s;
    names = cluster.names();
    EXPECT_EQ(names.change_to, "");
    EXPECT_FALSE(names.look_again_at);
}

TEST(SyncNames, strict_names_all_and_says_what_it_waits_for) {
    Cluster cluster({"b", "c"});
    cluster.policy.sync_mode = SyncMode::quorum;
    cluster.policy.sync_strict = true;
    cluster.view.nodes[2].reach = Reach::refused;
    EXPECT_EQ(cluster.names().change_to, "ANY 1 (\"b\", \"c\")");
    cluster.view.nodes[0].synchronous_standby_names = "ANY 1 (\"b\", \"c\")";
    EXPECT_EQ(cluster.names().reason.rule, Rule::sync_right) << "one is enough";
    cluster.view.nodes[1].reach = Reach::silent;
    const auto names = cluster.names();
    EXPECT_EQ(names.reason.rule, Rule::sync_strict_holds);
    EXPECT_FALSE(names.change_to);
    cluster.view.nodes[0].synchronous_standby_names = "ANY 1 (\"b\")";
    EXPECT_EQ(cluster.names().change_to, "ANY 1 (\"b\", \"c\")") << "at once: nobody is given up by that";
}

TEST(SyncNames, leave_out_whom_no_commit_waits_for) {
    Cluster cluster({"b", "c"});
    EXPECT_EQ(cluster.names().change_to, "*");
    cluster.policy.nodes[1].synchronous = false;
    EXPECT_EQ(cluster.names().change_to, "FIRST 1 (\"c\")");
    cluster.policy.sync_mode = SyncMode::quorum;
    EXPECT_EQ(cluster.names().change_to, "ANY 1 (\"c\")");
}

// The last standby is in maintenance.
struct Maintained : Cluster {
    Maintained(const std::vector<std::string>& standbys, bool strict) : Cluster(standbys) {
        policy.sync_mode = SyncMode::quorum;
        policy.sync_strict = strict;
        policy.nodes.back().maintenance = "alice";
    }
};

TEST(SyncNames, leave_out_a_node_in_maintenance) {
    for (const bool strict : {false, true}) {
        Maintained cluster({"b", "c"}, strict);
        cluster.view.nodes[0].synchronous_standby_names = R"(ANY 1 ("b", "c"))";
        EXPECT_EQ(cluster.names().change_to, R"(ANY 1 ("b"))");
        cluster.policy.sync_mode = SyncMode::automatic;
        EXPECT_EQ(cluster.names().change_to, R"(FIRST 1 ("b"))") << "'*' would match it";
    }
}

TEST(SyncNames, strict_waits_for_a_node_in_maintenance_while_too_few_others_stream) {
    Maintained cluster({"b", "c", "d"}, true);
    cluster.policy.sync_count = 2;
    EXPECT_EQ(cluster.names().change_to, R"(ANY 2 ("b", "c"))");
    cluster.view.nodes[1].reach = Reach::refused;
    EXPECT_EQ(cluster.names().change_to, R"(ANY 2 ("b", "c", "d"))");
    cluster.view.nodes.erase(cluster.view.nodes.begin() + 1);
    EXPECT_EQ(cluster.names().change_to, R"(ANY 2 ("b", "c", "d"))") << "b is not in the view";
}

// PostgreSQL accepts no acknowledgement from a standby in the state "catchup".
TEST(SyncNames, strict_waits_for_a_node_in_maintenance_until_the_other_has_caught_up) {
    Maintained cluster({"b", "c"}, true);
    auto& replicas = *cluster.view.nodes[0].replicas;
    replicas.at(0).state = "catchup";
    EXPECT_EQ(cluster.names().change_to, R"(ANY 1 ("b", "c"))");
    std::swap(replicas.at(0).state, replicas.at(1).state);
    EXPECT_EQ(cluster.names().change_to, R"(ANY 1 ("b"))");
}

TEST(SyncNames, lack_a_standby_for_its_maintenance_only_without_strict) {
    for (const bool strict : {false, true}) {
        Maintained cluster({"b"}, strict);
        cluster.view.local = cluster.policy.local = named("primary");
        EXPECT_EQ(update_state({}, cluster.view, cluster.policy).unsynced_since.has_value(), !strict);
        cluster.policy.nodes[1].maintenance.clear();
        EXPECT_FALSE(update_state({}, cluster.view, cluster.policy).unsynced_since);
    }
}

TEST(SyncNames, strict_never_waits_for_fewer_standbys_because_of_maintenance) {
    EXPECT_EQ(Maintained({"b"}, true).names().change_to, R"(ANY 1 ("b"))");

    Maintained cluster({"b", "c"}, true);
    cluster.policy.nodes[1].synchronous = false;
    EXPECT_EQ(cluster.names().change_to, R"(ANY 1 ("c"))");
    cluster.policy.nodes[1].synchronous = true;
    cluster.policy.nodes[1].maintenance = "bob";
    EXPECT_EQ(cluster.names().change_to, R"(ANY 1 ("b", "c"))");
}

TEST(SyncNames, without_strict_give_up_the_only_standby_for_its_maintenance) {
    Maintained cluster({"b"}, false);
    cluster.view.nodes[0].synchronous_standby_names = R"(ANY 1 ("b"))";
    cluster.view.local = cluster.policy.local = named("primary");
    cluster.state = update_state(cluster.state, cluster.view, cluster.policy);
    cluster.view.at += cluster.policy.sync_degrade_after;
    EXPECT_EQ(cluster.names().change_to, "");
}

TEST(SyncNames, of_a_future_primary_include_a_node_in_maintenance) {
    const Maintained cluster({"b", "c"}, true);
    EXPECT_EQ(sync_names_when_primary(named("b"), cluster.state, cluster.policy), R"(ANY 1 ("primary", "c"))");
}

TEST(SyncNames, are_not_touched_when_off) {
    Cluster cluster({"b"});
    cluster.policy.sync_mode = SyncMode::off;
    cluster.view.nodes[0].synchronous_standby_names = "mine";
    EXPECT_FALSE(cluster.names().change_to);
}

TEST(SyncNamesRead, are_read_as_they_were_meant) {
    View view;
    Policy policy;
    policy.sync_mode = SyncMode::quorum;
    policy.sync_strict = true;
    policy.sync_count = 2;
    for (const auto* name : {"a", "with blank", "q\"uote", "*"}) {
        Observation node;
        node.node = NodeName::make(name).value();
        view.nodes.push_back(node);
        policy.nodes.push_back({node.node, 100, false, {}});
    }
    const auto set = read_sync_names(sync_names(view.nodes[0], view, {}, policy).change_to.value()).value();
    EXPECT_EQ(set.count, 2);
    EXPECT_FALSE(set.all);
    EXPECT_EQ(set.names, (std::vector<std::string>{"with blank", "q\"uote", "*"}));
}

}  // namespace
}  // namespace pgcm::failover
