// PROTOCOL.md, "A forgotten promise".
#include "strict_cluster.hpp"

namespace pgcm::failover::forgotten_promise_test {

// b has lost its state file and points at c, which claims term 7. The primary a, of term 5, is back with its lease.
struct AForgottenPromise : StrictCluster {
    AForgottenPromise() {
        state = {};
        state.memory_lost = state.promises_kept = true;
        make_primary(a());
        a().synchronous_standby_names = R"(ANY 1 ("b", "c"))";
        for (auto& node : view.nodes) {
            node.vote.emplace().holder = called("a");
            node.vote->term = 5;
        }
        b().upstream = Address{"c", 5432};
        c_publishes("promises above=7");
    }
    bool is_in_doubt() const { return update_state(state, view, policy).memory_lost; }
    void pass_lock_delay() {
        update();
        pass(ripening(policy.lease_ttl));
    }
};

TEST_F(AForgottenPromise, KeepsTheStandbyFromThePrimaryAndThenEndsItsTerm) {
    says("c", "promises above=7");
    update();
    pass(ripening(policy.lease_ttl) - 1ns);
    EXPECT_TRUE(says_rule(Rule::memory_lost));
    EXPECT_FALSE(plans(ActionKind::follow));
    EXPECT_FALSE(decide().promises);

    pass(1ns);
    EXPECT_TRUE(says_rule(Rule::promises_to_candidate));
    EXPECT_FALSE(plans(ActionKind::follow));
    EXPECT_EQ(decide().promises, promise(8, "c"));
}

TEST_F(AForgottenPromise, IsRuledOutByTheStatusOnTheCandidatesOwnServer) {
    EXPECT_TRUE(is_in_doubt()) << "the local server shows an older status";
    c_publishes("promises above=7 free=7");
    EXPECT_FALSE(is_in_doubt());
    c_publishes("promises above=5");
    EXPECT_FALSE(is_in_doubt());

    c().reach = Reach::stalled;
    EXPECT_TRUE(is_in_doubt());
    lose(c(), Reach::accepting);
    EXPECT_TRUE(is_in_doubt()) << "its agent is down";
}

TEST_F(AForgottenPromise, DependsOnWhereTheServerPoints) {
    b().upstream = Address{"a", 5432};
    EXPECT_FALSE(is_in_doubt());
    b().upstream.reset();
    EXPECT_TRUE(is_in_doubt());
    c_publishes("promises above=5");
    EXPECT_FALSE(is_in_doubt());
}

TEST_F(AForgottenPromise, IsReplacedByANewOne) {
    state.promise = promise(5, "a");
    EXPECT_FALSE(is_in_doubt());
}

TEST_F(AForgottenPromise, DoesNotExistWithoutPromises) {
    a().mark.reset();
    EXPECT_FALSE(is_in_doubt());

    a().mark = the_mark;
    policy.sync_strict = false;
    EXPECT_FALSE(is_in_doubt());
}

TEST_F(AForgottenPromise, DoesNotConcernThePrimaryOrAnObserver) {
    view.local = policy.local = called("a");
    EXPECT_FALSE(is_in_doubt());
    view.local.reset();
    EXPECT_FALSE(is_in_doubt());
}

TEST_F(AForgottenPromise, DoesNotConcernACopy) {
    view.copies.push_back(b());
    view.local = policy.local = view.copies.back().node = policy.copies.emplace_back().name = called("copy");
    EXPECT_FALSE(is_in_doubt());
}

TEST_F(AForgottenPromise, ToALostNodeEndsOnlyTheTermThatTheStandbyHasLeft) {
    pass_lock_delay();
    b().mark = earlier_mark;
    EXPECT_TRUE(decide().promises);

    lose(c(), Reach::silent);
    EXPECT_FALSE(decide().promises);
    EXPECT_TRUE(plans(ActionKind::follow));

    b().mark = the_mark;
    EXPECT_EQ(decide().promises, promise(6, "c"));
    state.by_promises = false;
    EXPECT_FALSE(decide().promises);
}

TEST_F(AForgottenPromise, HasElectedNobodyIfTooManyNodesStayedWithThePrimary) {
    auto fourth = c();
    fourth.node = policy.nodes.emplace_back().name = called("d");
    view.nodes.push_back(fourth);
    pass_lock_delay();
    EXPECT_FALSE(decide().promises);
    EXPECT_TRUE(plans(ActionKind::follow));

    view.nodes.back().upstream.reset();
    EXPECT_TRUE(decide().promises);
}

TEST_F(AForgottenPromise, MayHaveElectedALaterNodeIfTheFirstIsRuledOut) {
    auto fourth = c();
    fourth.node = policy.nodes.emplace_back().name = called("d");
    fourth.rules[agent_session(fourth.node)] = "sync.mode=quorum | promises above=7";
    view.nodes.push_back(fourth);
    b().upstream.reset();
    pass_lock_delay();
    b().mark = earlier_mark;
    lose(c(), Reach::silent);

    EXPECT_EQ(decide().promises, promise(8, "d"));
    EXPECT_FALSE(plans(ActionKind::follow));
}

TEST_F(AForgottenPromise, DelaysARepairButNotAStart) {
    lose(b(), Reach::refused);
    view.host->process = Process::stopped;
    view.host->directory_role = DataDirectoryRole::standby;
    update();
    pass(1ms);
    EXPECT_TRUE(plans(ActionKind::start));
    EXPECT_FALSE(says_rule(Rule::memory_lost));

    view.host->rewinding = true;
    EXPECT_FALSE(plans(ActionKind::rejoin));
    c_publishes("promises above=5");
    EXPECT_TRUE(plans(ActionKind::rejoin));
}

}  // namespace pgcm::failover::forgotten_promise_test
