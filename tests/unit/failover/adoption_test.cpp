// PROTOCOL.md, "A standby without an agent".
#include "failover/adoption.hpp"

#include "model/promise_tag.hpp"
#include "strict_cluster.hpp"

namespace pgcm::failover::adoption_test {

void tag(Observation& standby, Term term, const std::string& candidate) {
    StrictCluster::stream(standby, candidate);
    standby.primary_conninfo = "fallback_application_name=" + promise_tag({term, called(candidate)}) + " port=5432";
}

TEST(PromiseTag, HasTheTerm) {
    EXPECT_EQ(promise_tag({12, called("p:1")}), "pgcm-promise:p%3A1:12");
    EXPECT_EQ(tagged_term("host=b fallback_application_name='pgcm-promise:b2:12' port=5432"), 12U);
    EXPECT_EQ(tagged_term("pgcm-promise:b:12"), 12U);
    EXPECT_EQ(tagged_term("host=b fallback_application_name=pgcm-promise:b"), 0U);
    EXPECT_EQ(tagged_term("host=::1 port=5432"), 0U);
}

struct AStandbyWithoutAnAgent : StrictCluster {
    AStandbyWithoutAnAgent() {
        ask(6);
        b().rules.clear();
        c().sessions.emplace();
        state.agentless_since["c"] = view.at - policy.scan_period - policy.probe_timeout;
    }

    bool counts_as_promise() const { return promised_to_us(6, Progress{5, wal_end}, view, policy) == 2; }
    bool is_being_adopted() const { return plans(ActionKind::adopt); }
    // Also where the election would not get that far.
    bool could_be_adopted() {
        DecisionContext context{view, state, policy, b(), {}, {}};
        adopt_standby(context, 6);
        return !context.decision.actions.empty();
    }
};

TEST_F(AStandbyWithoutAnAgent, CountsOnceItStreamsUnderTheCandidatesTerm) {
    EXPECT_FALSE(counts_as_promise());
    EXPECT_EQ(decide().actions, (std::vector{Action{ActionKind::adopt, called("c"), "pgcm-promise:b:6"}}));
    EXPECT_TRUE(says_rule(Rule::agent_missing));

    tag(c(), 6, "b");
    EXPECT_TRUE(counts_as_promise());
    EXPECT_EQ(decide().wish.promised, 6U);

    c().wal_receiver.reset();
    EXPECT_FALSE(counts_as_promise());
    EXPECT_TRUE(is_being_adopted());
}

TEST_F(AStandbyWithoutAnAgent, DoesNotCountByAStreamAlone) {
    stream(c(), "b");
    EXPECT_FALSE(counts_as_promise());
    EXPECT_TRUE(is_being_adopted());

    tag(c(), 5, "b");
    EXPECT_FALSE(counts_as_promise());
    EXPECT_TRUE(is_being_adopted());
}

TEST_F(AStandbyWithoutAnAgent, DoesNotCountIfAnAgentMayRunThere) {
    tag(c(), 6, "b");
    c().sessions->push_back(agent_session(called("c")));
    EXPECT_FALSE(counts_as_promise());

    c().sessions.reset();
    EXPECT_FALSE(counts_as_promise());
}

TEST_F(AStandbyWithoutAnAgent, DoesNotCountIfItMayHaveMoreWal) {
    tag(c(), 6, "b");
    c().received = Lsn{wal_end.value + 1};
    EXPECT_FALSE(counts_as_promise());

    c().received = wal_end;
    c().replays_own_wal = true;
    EXPECT_FALSE(counts_as_promise());
}

TEST_F(AStandbyWithoutAnAgent, IsLeftAloneWhileItsAgentMayBeReconnecting) {
    state.agentless_since["c"] += 1ns;
    EXPECT_FALSE(is_being_adopted());

    state.agentless_since.clear();
    EXPECT_FALSE(is_being_adopted());
}

TEST_F(AStandbyWithoutAnAgent, IsAnotherStandbyThatIsNotAdoptedYet) {
    EXPECT_TRUE(could_be_adopted());
    c().role = Role::primary;
    c().written = wal_end;
    EXPECT_FALSE(could_be_adopted());

    c().role = Role::standby;
    tag(c(), 6, "b");
    state.agentless_since["b"] = state.agentless_since["c"];
    EXPECT_FALSE(could_be_adopted());
}

TEST_F(AStandbyWithoutAnAgent, IsAdoptedOnlyWithTheCandidatesHistory) {
    c().mark->timeline = Timeline{1};
    EXPECT_FALSE(is_being_adopted());
    stream(c(), "b");
    EXPECT_TRUE(is_being_adopted());

    stream(c(), "a");
    c().wal_receiver.reset();
    c().mark = the_mark;
    c().timeline = Timeline{1};
    EXPECT_FALSE(is_being_adopted());
}

TEST_F(AStandbyWithoutAnAgent, IsNotAdoptedWithMoreWalOrWithoutAnUpstream) {
    policy.nodes[2].nofailover = true;
    b().upstream = Address{"c", 5432};  // it catches up from there first
    EXPECT_TRUE(is_being_adopted());

    c().received = Lsn{wal_end.value + 1};
    EXPECT_FALSE(is_being_adopted());

    c().received = wal_end;
    c().detached = true;
    EXPECT_FALSE(is_being_adopted());
}

TEST_F(AStandbyWithoutAnAgent, IsTakenFromAnotherCandidateOnlyWithAHigherTerm) {
    tag(c(), 5, "a");
    c().wal_receiver.reset();
    EXPECT_TRUE(is_being_adopted());

    for (const Term term : {6U, 8U}) {
        tag(c(), term, "a");
        c().wal_receiver.reset();
        EXPECT_FALSE(is_being_adopted());
        EXPECT_EQ(decide().promises, promise(term + 1, "b"));
    }
}

// The local standby was adopted by c, and the old primary is back.
struct AReturningAgent : StrictCluster {
    AReturningAgent() {
        make_primary(a());
        for (auto& node : view.nodes) node.vote = Vote{called("a"), false, 5, {}};
        state.no_primary_since.reset();
        b().rules.clear();
        tag(b(), 7, "c");
    }
};

TEST_F(AReturningAgent, StoresThePromiseBeforeAnyAction) {
    EXPECT_EQ(decide().promises, promise(7, "c"));
    EXPECT_TRUE(decide().actions.empty());
    EXPECT_TRUE(says_rule(Rule::promises_to_candidate));

    state.asked = 8;
    EXPECT_EQ(decide().promises, promise(7, "c"));

    state.asked = 0;
    promise_term_7_to_c();
    EXPECT_FALSE(decide().promises);
    EXPECT_EQ(std::ranges::count(decide().actions, a().node, &Action::node), 0);
}

TEST_F(AReturningAgent, FollowsThePrimaryIfTheTagBindsNothing) {
    says("c", "promises above=7 free=7");
    EXPECT_FALSE(decide().promises);
    EXPECT_TRUE(plans(ActionKind::follow));

    b().rules.clear();
    tag(b(), 5, "c");
    EXPECT_TRUE(plans(ActionKind::follow));

    tag(b(), 7, "c");
    state.by_promises = false;
    EXPECT_FALSE(decide().promises);
}

TEST_F(AReturningAgent, IgnoresATagThatAnEarlierReleaseHasLeft) {
    stream(b(), "a");
    EXPECT_FALSE(decide().promises);
}

TEST_F(AReturningAgent, IgnoresTheTagOnceItsServerIsAPrimary) {
    b().role = Role::primary;
    EXPECT_EQ(tagged_promise(b(), policy), std::nullopt);
}

TEST_F(AReturningAgent, PromisesNothingWhileItsServerMayBePromoted) {
    state.promotes = Promoted{Timeline{2}, 6, *view.host->postmaster_pid};
    EXPECT_NE(decide().promises, promise(7, "c"));
}

}  // namespace pgcm::failover::adoption_test
