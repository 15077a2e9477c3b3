// A candidate that will never use its term releases the nodes that promised it, and nothing else.
#include "strict_cluster.hpp"

namespace pgcm::failover::released_terms {

using AReleasedTerm = StrictCluster;

TEST_F(AReleasedTerm, LeavesAnEarlierPromiseInForce) {
    record_promise(state, promise(7, "d"));
    record_promise(state, promise(8, "c"));
    state = durable_part(state);
    make_primary(a());
    says("c", "promises above=8 free=8");

    EXPECT_GE(bound_by(update()), 7U);
    EXPECT_TRUE(leading(view, state, policy).empty());
}

TEST_F(AReleasedTerm, IsNotHeldByThePromiseThatElectedThePrimary) {
    record_promise(state, promise(5, "a"));
    record_promise(state, promise(8, "c"));
    make_primary(a());
    says("c", "promises above=8 free=8");

    EXPECT_EQ(bound_by(update()), 5U);
}

TEST_F(AReleasedTerm, IsNeverOneThatTheNodeWasPromotedWith) {
    ask(7);
    make_primary(b(), later_mark);
    state.promotes = Promoted{Timeline{2}, 7, 76};  // the server has restarted since
    update();

    EXPECT_EQ(status().free, 0U);
}

using ANewTerm = StrictCluster;

TEST_F(ANewTerm, IsAboveThatOfTheMembership) {
    policy.members = Edition{20, 1};
    EXPECT_EQ(highest_term(view, state, policy), 20U);
}

}  // namespace pgcm::failover::released_terms
