// On which voter two nodes have their sync record, and what is promised while it cannot be used.
#include "failover/manual_checks.hpp"
#include "failover/outlook.hpp"
#include "two_nodes.hpp"

namespace pgcm::failover::record_keeper_test {

struct RecordKeeper : TwoNodes {
    RecordKeeper() : TwoNodes("a") { publish("b", record(in_sync), " keeper=w"); }

    Observation& add(const char* witness) {
        policy.witnesses.push_back(called(witness));
        auto& added = view.witnesses.emplace_back(view.witnesses.front());
        added.node = called(witness);
        return added;
    }
    std::string after(nanoseconds time) {
        pass(time);
        state = update_state(state, view, policy);
        return keeper_of(durable_part(state), policy).str();
    }
    std::string may_fail() const {
        std::string names;
        for (const auto* name : {"a", "b"})
            if (outlook_without(called(name), view, policy).primary) names += name;
        return names;
    }
};

TEST_F(RecordKeeper, IsEtcdOnceItAnswersAndBothAgentsCanFollow) {
    add("etcd").reach = Reach::silent;
    EXPECT_EQ(after(0s), "w");
    EXPECT_EQ(state.record_status, RecordStatus::current);

    view.witnesses[1].reach = Reach::accepting;
    publish("b", record(in_sync), " keeper=w misses_primary");
    EXPECT_EQ(after(0s), "w");
    publish("b", record(in_sync), " keeper=w");
    const auto nodes = view.nodes;
    lose(b());
    EXPECT_EQ(after(0s), "w");
    view.nodes = nodes;
    EXPECT_EQ(after(0s), "etcd");
    EXPECT_EQ(state.record_status, RecordStatus::unknown);

    a().rules[agent_session(b().node)] = "rules | can_promise";
    EXPECT_EQ(after(0s), "etcd") << "an agent that has just started";
    publish("b", record(in_sync));
    EXPECT_EQ(after(0s), "w") << "an earlier release";
}

TEST_F(RecordKeeper, IsTheNextWitnessThatAnswersWhenEitherAgentFailsForALease) {
    add("x").reach = Reach::silent;
    add("y");
    state.record_fails = true;
    after(0s);
    state.record_fails = false;
    EXPECT_EQ(after(1h), "w");

    publish("b", record(in_sync), " keeper=w record_fails");
    after(1h);
    EXPECT_EQ(after(policy.lease_ttl - 1ms), "w");
    EXPECT_EQ(after(1ms), "y");

    publish("b", record(in_sync), " keeper=y");
    state.record_fails = true;
    EXPECT_EQ(after(1ms), "y");
    view.witnesses[0].reach = view.witnesses[2].reach = Reach::silent;
    EXPECT_EQ(after(policy.lease_ttl), "y");
    view.witnesses[0].reach = Reach::accepting;
    EXPECT_EQ(after(0s), "w");
}

TEST_F(RecordKeeper, OfAStandbyIsThatOfItsPrimary) {
    policy.local = view.local = b().node;
    add("x");
    publish("a", record(in_sync), " keeper=x");
    EXPECT_EQ(after(0s), "x");
    a() = standby("a");
    publish("a", record(in_sync), " keeper=w");
    EXPECT_EQ(after(0s), "x");
}

TEST_F(RecordKeeper, NeedNotBeAskedForAStandbyToRememberThatItIsOutOfSync) {
    policy.local = view.local = b().node;
    a() = standby("a");
    const auto learns = [&](const SyncRecord& theirs) {
        state.record_status = RecordStatus::current;
        publish("a", theirs);
        after(0s);
        return state.record_status == RecordStatus::unknown && state.sync_record == theirs;
    };
    EXPECT_FALSE(learns(record(out_of_sync, "a", 5, 2)));
    EXPECT_FALSE(learns(record(in_sync, "a", 5, 5)));
    EXPECT_TRUE(learns(record(out_of_sync, "a", 5, 4)));
    EXPECT_FALSE(learns(record(out_of_sync, "a", 5, 4)));
}

TEST_F(RecordKeeper, MustWorkForTheAgentThatWouldBeLeft) {
    EXPECT_EQ(may_fail(), "ab");
    publish("a", record(in_sync), " record_fails");
    EXPECT_EQ(may_fail(), "a");
    publish("b", record(in_sync), " record_fails");
    EXPECT_EQ(may_fail(), "");
    EXPECT_EQ(against_switchover(view, state, policy, b().node).at(0).rule, Rule::sync_record_missing);

    view.local = b().node;
    EXPECT_TRUE(against_third_promise(b(), view, {}, policy));
    EXPECT_FALSE(against_third_promise(b(), view, state, policy)) << "it has read the record since";
}

TEST_F(RecordKeeper, MustAdmitTheTargetOfASwitchover) {
    EXPECT_EQ(against_switchover(view, state, policy, b().node), Reasons{});
    publish("b", record(in_sync), " no_login=0");
    const Facts votes{{"within_reach", 1}, {"needed", 2}};
    EXPECT_EQ(against_switchover(view, state, policy, b().node).at(0).facts, votes);
    lose(view.witnesses[0]);
    EXPECT_EQ(against_switchover(view, state, policy, b().node).at(0).facts, votes);
}

TEST_F(RecordKeeper, MustBeLeftAndWritableEvenIfTheOthersAreAMajority) {
    add("x");
    add("y");
    view.placement.hosts["w"] = "a";
    EXPECT_EQ(may_fail(), "b");
    view.witnesses[0].role = Role::standby;
    EXPECT_EQ(may_fail(), "");
    lose(view.witnesses[0]);
    EXPECT_EQ(may_fail(), "");
    lose(view.witnesses[1]);
    EXPECT_EQ(outlook_without(a().node, view, policy).reasons.size(), 1U);
}

TEST_F(RecordKeeper, IsAskedLaterByAPrimaryWhoseStandbyHasAnsweredSlowly) {
    publish("a", record(in_sync), " slow_answers=300:9 stalls=2:2000");
    EXPECT_EQ(outlook_without(b().node, view, policy).outage, policy.suspect_after + 300ms);
}

}  // namespace pgcm::failover::record_keeper_test
