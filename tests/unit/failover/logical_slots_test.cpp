#include "failover/logical_slots.hpp"

#include <gtest/gtest.h>

#include "failover/decide.hpp"
#include "voters.hpp"

namespace pgcm::failover {
namespace {

struct Subscribed {
    Policy policy;
    View view;
    Subscribed() {
        policy.nodes = {{called("a"), 100, false, {{"a", 5432}}}, {called("b"), 100, false, {{"b", 5432}}}};
        policy.local = view.local = called("b");
        view.at = BootTime{1h};
        view.host.emplace();
        view.host->network = Network::up;
        view.nodes.resize(2);
        for (std::size_t i = 0; i < 2; ++i) {
            auto& node = view.nodes[i];
            node.node = policy.nodes[i].name;
            node.reach = Reach::accepting;
            node.role = i == 0 ? Role::primary : Role::standby;
            node.failover_slots = {{"orders", i == 1, true}};
            node.syncs_slots = true;
        }
        view.nodes[0].replicas = {Replica{application_name(called("b")), {}, "streaming", {}, {}, {}, {}}};
        view.nodes[1].upstream = Address{"a", 5432};
        view.nodes[1].primary_conninfo = "host=a dbname=pgcm";
        view.nodes[1].wal_receiver = WalReceiver{"streaming", {}, {}, {}, {}, 0ms};
    }
    std::optional<Action> action() const {
        const auto actions = decide(view, {}, policy).actions;
        return actions.empty() ? std::nullopt : std::optional(actions.front());
    }
};

TEST(LogicalSlots, need_the_name_of_a_database) {
    Subscribed cluster;
    EXPECT_FALSE(cluster.action());
    cluster.view.nodes[1].primary_conninfo = "host=a";
    EXPECT_EQ(cluster.action(), (Action{ActionKind::follow, called("a"), {}}));
    cluster.view.nodes[1].primary_conninfo.reset();  // nobody may read it
    EXPECT_FALSE(cluster.action());
}

TEST(LogicalSlots, of_an_earlier_life_are_dropped_where_the_primary_has_them_too) {
    Subscribed cluster;
    cluster.view.nodes[1].failover_slots = {{"orders", false, true}, {"mine", false, true}};
    EXPECT_EQ(cluster.action(), (Action{ActionKind::sync_slots, called("b"), "orders"}));
    cluster.view.nodes[0].failover_slots[0].synced = true;  // a trace of when it was a standby
    EXPECT_EQ(cluster.action(), (Action{ActionKind::sync_slots, called("b"), "orders"}));
    cluster.view.nodes[0].failover_slots.clear();
    EXPECT_FALSE(cluster.action());
}

TEST(LogicalSlots, are_missed_until_a_subscriber_could_go_on) {
    Subscribed cluster;
    const auto missed = [&] { return slots_missed(cluster.view.nodes[0], cluster.view.nodes[1]); };
    auto& copies = cluster.view.nodes[1].failover_slots;
    EXPECT_EQ(missed(), "");
    copies[0].ready = false;
    EXPECT_EQ(missed(), "orders");
    copies[0] = {"orders", false, true};
    EXPECT_EQ(missed(), "orders");
    copies.clear();
    cluster.view.nodes[0].failover_slots.push_back({"bills", false, true});
    EXPECT_EQ(missed(), "orders, bills");
    cluster.view.nodes[0].failover_slots[0].ready = false;
    EXPECT_EQ(missed(), "bills") << "the subscriber of an invalidated slot has stopped already";
}

}  // namespace
}  // namespace pgcm::failover
