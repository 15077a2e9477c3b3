// The term of the last promotion in a node's WAL binds it, even if its agent never saw that primary.
#include "failover/manual_checks.hpp"
#include "strict_cluster.hpp"

namespace pgcm::failover::wal_binding {

// b has streamed from c, of term 7, while its agent was down. c is lost, and the primary of term 5 is back.
struct UnseenPromotion : StrictCluster {
    UnseenPromotion() {
        b().timeline = later_mark.timeline;
        b().mark = later_mark;
        lose(c(), Reach::silent);
        make_primary(a());
    }
};

TEST_F(UnseenPromotion, BindsTheStandbyAcrossARestart) {
    EXPECT_EQ(bound_by_wal(durable_part(update())), 7U);
    EXPECT_TRUE(leading(view, state, policy).empty());
}

TEST_F(UnseenPromotion, ForbidsADemotionToTheEarlierPrimary) {
    const auto reasons = against_demotion(view, state, policy, a().node);
    EXPECT_EQ(std::ranges::count(reasons, Rule::older_than_last_seen, &Reason::rule), 1);
}

TEST_F(UnseenPromotion, ReplacesOnlyAnEarlierTerm) {
    const PromotionMark next{"next", Timeline{4}, 7};
    state.follows = next;
    EXPECT_EQ(update().follows, next);
}

TEST_F(UnseenPromotion, BindsNothingWithoutPromises) {
    lose(a(), Reach::silent);
    state.by_promises = false;
    EXPECT_EQ(update().follows, the_mark);
}

TEST_F(UnseenPromotion, DoesNotMakeAPrimaryItsOwnUpstream) {
    make_primary(b(), later_mark);
    EXPECT_EQ(update().follows, the_mark);
}

}  // namespace pgcm::failover::wal_binding
