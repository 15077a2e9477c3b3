// PROTOCOL.md, "The primary's duty", 7: a primary is fenced when its standbys have promised a higher term.
#include "strict_cluster.hpp"

namespace pgcm::failover::superseded_primary_test {

// b is the primary of term 5 and has the lease. a streams from it, and c has promised term 6.
struct AnOutbidPrimary : StrictCluster {
    AnOutbidPrimary() {
        restart_a_as_standby();
        stream(a(), "b");
        make_primary(b());
        hold_lease(5);
        state.serving_since = start;
        says("c", "promises promise=6:a");
    }

    bool is_fenced() const { return plans(ActionKind::fence); }
};

TEST_F(AnOutbidPrimary, IsFencedAtOnceWithTooFewStandbys) {
    EXPECT_FALSE(is_fenced());

    a().wal_receiver.reset();
    EXPECT_TRUE(is_fenced());
}

TEST_F(AnOutbidPrimary, DoesNotCountAReplicaWithItsOwnName) {
    a().wal_receiver.reset();
    list_replica(b(), "b");
    EXPECT_TRUE(is_fenced());
}

TEST_F(AnOutbidPrimary, IsFencedAfterATtlWithEnoughStandbys) {
    update();
    pass(policy.lease_ttl - 1ns);
    hold_lease(5);
    update();
    EXPECT_FALSE(is_fenced());

    pass(1ns);
    EXPECT_TRUE(is_fenced());
}

TEST_F(AnOutbidPrimary, IsFencedAtOnceBesideAPrimaryOfAHigherTerm) {
    make_primary(c(), later_mark);
    EXPECT_TRUE(is_fenced());
}

TEST_F(AnOutbidPrimary, IsNotFencedByAMereRequestForPromises) {
    a().wal_receiver.reset();
    says("c", "promises promise=6:c");
    EXPECT_FALSE(update().outbid_since);
    EXPECT_FALSE(is_fenced());
}

TEST_F(AnOutbidPrimary, IsNotFencedByAPromiseOfItsOwnTerm) {
    a().wal_receiver.reset();
    says("c", "promises promise=5:b");
    EXPECT_FALSE(is_fenced());
}

TEST_F(AnOutbidPrimary, IsNotFencedWhereTheLeaseAloneDecides) {
    a().wal_receiver.reset();
    policy.sync_strict = false;
    EXPECT_FALSE(update().outbid_since);
    EXPECT_FALSE(is_fenced());
}

TEST_F(AnOutbidPrimary, IsNotFencedForOneFailedProbe) {
    lose(b(), Reach::stalled);
    EXPECT_FALSE(is_fenced());
}

TEST_F(AnOutbidPrimary, StartsItsTimerAtItsPromotion) {
    state.serving_since.reset();
    state.outbid_since = start;
    pass(1s);
    EXPECT_EQ(update().outbid_since, start + 1s);
    pass(1s);
    EXPECT_EQ(update().outbid_since, start + 1s);
}

TEST_F(AnOutbidPrimary, StopsItsTimerWhenItBecomesAStandby) {
    EXPECT_EQ(update().outbid_since, start);

    b().role = Role::standby;
    EXPECT_FALSE(update().outbid_since);
}

}  // namespace pgcm::failover::superseded_primary_test
