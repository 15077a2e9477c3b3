// What probes prove about votes (PROTOCOL.md, "The lease is PostgreSQL's own lock").
#include "stepped_agent.hpp"

namespace pgcm::failover::lease_evidence_test {
namespace {

// The primary b has died after holding all locks for long. The standby a has asked for them.
struct Successor : SteppedAgent {
    static Policy trusting(bool trust_refused) {
        auto policy = three(Quorum::majority);
        policy.trust_refused = trust_refused;
        return policy;
    }
    explicit Successor(bool trust_refused) : SteppedAgent(trusting(trust_refused), {}) {
        be_standby_of_b();
        stream_from_b();
        show_votes_for("b", 1);
        pass(12s);
        b().reach = Reach::refused;
        for (auto& node : view.nodes) node.vote.emplace();
        turn();
    }
    // Returns the nodes whose death is to be checked.
    std::vector<NodeName> get_lock(std::size_t voter) {
        return learn(VoterReplied{asked.at(voter), VoterAnswer{true, 0, false, {}, {}}, {}, now}).check_death;
    }
};

TEST(DeathCheck, needs_trust_refused) {
    EXPECT_TRUE(Successor(false).get_lock(0).empty());
}

TEST(DeathCheck, runs_once_for_all_locks_and_ends_their_delay) {
    Successor agent(true);
    EXPECT_EQ(agent.get_lock(0), std::vector{called("b")});
    EXPECT_TRUE(agent.get_lock(2).empty());
    agent.learn(DeathChecked{called("b"), agent.now, true});
    EXPECT_EQ(agent.lease().votes[0].counts_from, agent.now);
    EXPECT_EQ(agent.lease().votes[2].counts_from, agent.now);
}

TEST(DeathCheck, that_proves_nothing_keeps_the_delay_and_is_repeated) {
    Successor agent(true);
    agent.get_lock(0);
    agent.learn(DeathChecked{called("b"), agent.now, false});
    EXPECT_EQ(agent.lease().votes[0].counts_from, agent.now + ripening(10s));
    EXPECT_EQ(agent.get_lock(2), std::vector{called("b")});
}

TEST(LeaseEvidence, extends_the_vote_of_the_local_server_only_if_that_is_proven_stopped) {
    const auto extension = [](Reach reach, nanoseconds host_check_age, Process process = Process::stopped) {
        SteppedAgent agent;
        agent.win();
        const auto before = agent.lease().votes[0].valid_until.value();
        agent.now = before - agent.failover.policy().lease_ttl + 2s;
        agent.view.host->process = process;
        agent.local().reach = reach;
        agent.local().asked_at = agent.now;
        agent.view.host->looked_at = agent.now - host_check_age;
        agent.learn(HostSeen{});
        return agent.lease().votes[0].valid_until.value() - before;
    };
    EXPECT_EQ(extension(Reach::refused, 0s), 2s);
    EXPECT_EQ(extension(Reach::refused, 1ms), 0s);
    EXPECT_EQ(extension(Reach::accepting, 0s), 0s);
    EXPECT_EQ(extension(Reach::refused, 0s, Process::running), 0s);
}

TEST(LeaseEvidence, is_renewed_by_a_timer_and_without_extra_probes) {
    SteppedAgent agent;
    agent.win();
    EXPECT_FALSE(agent.learn(WokenUp{}).look_now);
    EXPECT_LE(agent.last.wake_at.value(), agent.now + agent.failover.policy().scan_period);
}

TEST(LeaseEvidence, allows_a_slow_promotion_for_as_long_as_the_lease_is_renewed) {
    PromisingAgent agent;
    agent.begin_promotion();
    agent.pass(20s);
    EXPECT_TRUE(agent.failover.may_promote(agent.now));
}

TEST(LeaseEvidence, takes_the_ttl_only_from_other_agents_that_report_one) {
    SteppedAgent agent;
    agent.b().rules[agent_session(called("a"))] = "failover.quorum=majority lease.ttl=30000ms";
    agent.b().rules[agent_session(called("c"))] = "failover.quorum=majority lease.ttl=20000ms";
    agent.c().rules[agent_session(called("c"))] = "failover.quorum=any";
    agent.turn();
    agent.vote();
    EXPECT_EQ(agent.lease().votes[0].counts_from, agent.now + ripening(20s));
}

TEST(LeaseEvidence, forgets_an_inherited_time_without_a_lease_once_there_is_one) {
    LeaseRecord inherited;
    inherited.postmaster_pid = 77;
    inherited.unleased_since = start - 1s;
    SteppedAgent agent(Quorum::majority, inherited);
    agent.win();
    agent.show_votes_for("b", 9);
    agent.begin(ActionKind::fence);
    agent.turn();
    EXPECT_EQ(agent.state().unleased_since, agent.now);
}

TEST(LeaseEvidence, is_not_collected_by_a_non_promotable_standby) {
    auto policy = three(Quorum::majority);
    policy.copies.push_back({called("d"), 100, true, {}});
    policy.local = called("d");
    EXPECT_EQ(Failover(policy, {}).lease(), nullptr);
}

}  // namespace
}  // namespace pgcm::failover::lease_evidence_test
