// What an agent persists, and when. PROTOCOL.md, "Failover by promises", 1 depends on it.
#include "strict_cluster.hpp"

namespace pgcm::failover::durable_state_test {

using ThePersistedState = StrictCluster;

TEST_F(ThePersistedState, HasWhatEligibilityDependsOn) {
    state.system_identifier = 42;
    state.last_lsn = wal_end;
    state.gave_way = view.taken_at;
    const auto persisted = durable_part(state);
    EXPECT_EQ(persisted.system_identifier, 42U);
    EXPECT_EQ(persisted.last_lsn, wal_end);
    EXPECT_EQ(persisted.gave_way, view.taken_at);
}

TEST_F(ThePersistedState, HasTheTermsThatBindTheNode) {
    const auto persisted = durable_part(state);
    EXPECT_TRUE(persisted.by_promises);
    EXPECT_EQ(persisted.last_mark, the_mark);
    EXPECT_EQ(persisted.follows, the_mark);
}

TEST_F(ThePersistedState, HasThePromiseAndWhatTheLastPrimaryWaitedFor) {
    promise_term_7_to_c();
    const auto persisted = durable_part(state);
    EXPECT_EQ(persisted.promise, promise(7, "c"));
    EXPECT_EQ(persisted.last_primary, called("a"));
    EXPECT_EQ(persisted.last_sync_names, state.last_sync_names);
}

TEST_F(ThePersistedState, TreatsAPlannedPromotionAsRequested) {
    state.promotes = Promoted{Timeline{2}, 6, 77};
    state.promotes->only_planned = true;
    EXPECT_FALSE(durable_part(state).promotes.value().only_planned);
}

TEST_F(ThePersistedState, HasTheLastSwitchoverWithoutItsBootTime) {
    state.tried = TriedSwitchover{"id", "timed out", start};
    EXPECT_EQ(durable_part(state).tried, (TriedSwitchover{"id", "timed out", {}}));
}

TEST_F(ThePersistedState, IsWrittenWhenASwitchoverEnds) {
    state.tried = TriedSwitchover{"id", {}, {}};
    const auto stored = state;
    state.tried->ended_at = start;
    EXPECT_TRUE(worth_storing(stored, state));
}

TEST_F(ThePersistedState, IsWrittenOncePerWalSegment) {
    constexpr std::uint64_t segment = 16 << 20;
    state.last_lsn = wal_end;
    const auto stored = state;
    state.last_lsn->value += segment - 1;
    EXPECT_FALSE(worth_storing(stored, state));

    state.last_lsn->value += 1;
    EXPECT_TRUE(worth_storing(stored, state));
}

TEST_F(ThePersistedState, DoesNotCoverANewPromiseRequestOrUpstream) {
    const auto stored = durable_part(state);
    EXPECT_TRUE(keeps_promises(stored, state));

    state.promise = promise(7, "c");
    EXPECT_FALSE(keeps_promises(stored, state));

    state = stored;
    state.asked = 6;
    EXPECT_FALSE(keeps_promises(stored, state));

    state = stored;
    state.follows = later_mark;
    EXPECT_FALSE(keeps_promises(stored, state));
}

}  // namespace pgcm::failover::durable_state_test
