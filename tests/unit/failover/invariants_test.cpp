#include "failover/invariants.hpp"

#include "failover/lease_validity.hpp"
#include "strict_cluster.hpp"

namespace pgcm::failover::invariants {

// b has been elected with term 7, and decides to promote itself.
struct Invariants : StrictCluster {
    Decision decision;

    Invariants() {
        ask(7);
        hold_lease(7);
        says("c", "promises misses_primary promise=7:b wal=5:0/5000");
        decision = decide();
    }
    void check() const { assert_invariants(view, state, policy, decision); }
};

TEST_F(Invariants, APromotionNeedsAValidLease) {
    ASSERT_TRUE(plans(ActionKind::promote));
    check();
    view.lease->slept = true;
    EXPECT_DEATH(check(), "is_valid");
}

TEST_F(Invariants, APromotionNeedsAGuard) {
    decision.fence_at.reset();
    EXPECT_DEATH(check(), "fence_at");
}

TEST_F(Invariants, APromotionNeedsPromises) {
    says("c", "promises misses_primary");
    EXPECT_DEATH(check(), "promised_to_us");
}

TEST_F(Invariants, APrimaryStartsOnlyWithALease) {
    decision.actions = {{ActionKind::start, called("b"), ""}};
    view.host->directory_role = DataDirectoryRole::primary;
    view.at = fence_deadline(*view.lease, policy);
    EXPECT_DEATH(check(), "is_valid");
}

TEST_F(Invariants, ATermIsPromisedOnce) {
    decision.promises = promise(7, "b");
    check();
    decision.promises = promise(7, "c");
    EXPECT_DEATH(check(), "given->term");
}

TEST_F(Invariants, APromiseIsStoredBeforeItIsPublished) {
    decision.says.promise = promise(8, "c");
    EXPECT_DEATH(check(), "promises_kept");
}

}  // namespace pgcm::failover::invariants
