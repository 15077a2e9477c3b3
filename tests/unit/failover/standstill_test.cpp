// What delays or blocks an election or a stream, and what must not; and the alerts about it.
#include "failover/alerts.hpp"
#include "failover/readiness.hpp"
#include "failover/stuck_server.hpp"
#include "stepped_agent.hpp"
#include "strict_cluster.hpp"

namespace pgcm::failover::standstill_test {

using Standstill = StrictCluster;

TEST_F(Standstill, AMajorityThatReturnsAsThePrimaryIsLostWasNoOutage) {
    a().last_contact = view.at - 1s;
    state.majority_back_at = state.no_primary_since;
    EXPECT_FALSE(says_rule(Rule::primary_may_return));
    pass(1ms);
    state.majority_back_at = view.at;
    EXPECT_TRUE(says_rule(Rule::primary_may_return));
}

TEST_F(Standstill, AWaitForAForgottenPromiseIsReported) {
    state.memory_lost = true;
    EXPECT_TRUE(says_rule(Rule::memory_lost));
    pass(ripening(policy.lease_ttl));
    EXPECT_FALSE(says_rule(Rule::memory_lost));
}

TEST_F(Standstill, ACandidateKeepsItsLeaseWhileItWaitsForAnotherMembership) {
    hold_lease(6);
    c().members = Edition{5, 2};
    EXPECT_TRUE(says_rule(Rule::members_changed));
    EXPECT_EQ(decide().wish.kind, LeaseWishKind::keep);

    c().members = {};
    b().rules[agent_session(called("c"))] = c().rules[agent_session(called("c"))] =
        "failover.quorum=majority voters=5/0ddd8714";
    EXPECT_TRUE(says_rule(Rule::members_differ));
    EXPECT_EQ(decide().wish.kind, LeaseWishKind::keep);
}

TEST_F(Standstill, OnlyAnUnfinishedRebuildMakesAStandbyAbstain) {
    policy.nodes[1].nofailover = policy.nodes[2].nofailover = true;
    view.operation.emplace().operation = "promote";
    EXPECT_FALSE(status().abstains);
    view.operation->operation = "rejoin";
    EXPECT_TRUE(status().abstains);
}

TEST_F(Standstill, OnlyAStandbyCanHaveCaughtUpWithOneThatIsCutOff) {
    policy.sync_strict = state.by_promises = false;
    c().received = Lsn{0x6000};
    says("c", "no_majority");
    make_primary(a(), later_mark);
    state.system_identifier = 1;
    a().system_identifier = 2;
    EXPECT_EQ(election().winner, called("c"));
}

TEST_F(Standstill, TheAlertNamesTheBestStandbyAndNoneWithoutOne) {
    says("c", "promises abstains");
    c().received = Lsn{0x6000};
    EXPECT_EQ(assess_election(view, policy).value().node, called("c"));
    lose(b(), Reach::refused);
    lose(c(), Reach::silent);
    EXPECT_FALSE(assess_election(view, policy));
}

TEST_F(Standstill, ASlotThatAnAgentKeepsForAPromotionRaisesNoAlert) {
    make_primary(a());
    Slot slot;
    slot.name = slot_name(policy.slot, called("c"));
    slot.retained_bytes = 2 * Thresholds{}.retained_bytes;
    b().inventory.emplace().slots = std::vector{slot};
    const auto alerts = [&] {
        return std::ranges::count(assess(view, policy), AlertCode::slot_retains_wal, &Alert::code);
    };
    EXPECT_EQ(alerts(), 1);
    b().sessions = std::vector{agent_session(called("b"))};
    EXPECT_EQ(alerts(), 0);
}

TEST_F(Standstill, AWitnessIsUnreachableOnlyAfterAProbeHasFailed) {
    policy.witnesses = {called("w")};
    view.witnesses.emplace_back().node = called("w");
    const auto alerts = [&] {
        return std::ranges::count(assess(view, policy), AlertCode::witness_unreachable, &Alert::code);
    };
    EXPECT_EQ(alerts(), 0);
    view.witnesses[0].reach = Reach::silent;
    EXPECT_EQ(alerts(), 1);
}

// Nothing has arrived at b for 3 s, and the primary a has more WAL.
struct SilentStream : StrictCluster {
    SilentStream() {
        make_primary(a());
        a().written = Lsn{0x900000};
        stream(b(), "a");
        b().wal_receiver->message_age = 3s;
        list_replica(a(), "b");
        a().replicas->back().sent = a().written;
    }
    bool is_stalled() { return is_stream_stalled(b(), a(), view); }
};

TEST_F(SilentStream, IsJudgedOnlyByItsOwnWalsender) {
    EXPECT_TRUE(is_stalled());
    a().replicas->back().sent = wal_end;
    list_replica(a(), "c");
    a().replicas->back().sent = a().written;
    EXPECT_FALSE(is_stalled());
    a().replicas.reset();
    EXPECT_FALSE(is_stalled());
}

TEST_F(SilentStream, IsStalledWithUpToOneMegabyteLeftToReplay) {
    b().received = Lsn{wal_end.value + (1ULL << 20U)};
    EXPECT_TRUE(is_stalled());
    ++b().received->value;
    EXPECT_FALSE(is_stalled());
}

TEST(AFailedFollow, DoesNotDelayFollowingTheNextPrimary) {
    SteppedAgent agent(Quorum::any);
    agent.be_standby_of_b();
    agent.fail(agent.begin(ActionKind::follow));
    agent.turn();
    EXPECT_FALSE(agent.last.begin);
    std::swap(agent.b().role, agent.c().role);
    EXPECT_EQ(agent.begin(ActionKind::follow).node, called("c"));
}

TEST(AFailedFollow, IsNotForgottenWhileTheNextAttemptRuns) {
    SteppedAgent agent(Quorum::any);
    agent.be_standby_of_b();
    agent.fail(agent.begin(ActionKind::follow));
    agent.now += 1s;
    const auto second = agent.begin(ActionKind::follow);
    agent.stream_from_b();
    agent.turn();
    agent.fail(second);
    EXPECT_EQ(agent.state().not_before.at("follow"), agent.now + 2s);
}

TEST(TheTimeWithoutAnAgent, IsNoStall) {
    auto kept = PromisingAgent::persisted();
    kept.last_primary = called("a");
    kept.in_contact_at = start - 3s;
    PromisingAgent agent(kept);
    agent.local().role = Role::primary;
    agent.turn();
    EXPECT_EQ(agent.state().stalls, Stalls{});
}

}  // namespace pgcm::failover::standstill_test
