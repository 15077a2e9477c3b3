// PROTOCOL.md, "A node under repair": the voter keeps the lock delay, so a proxy vote counts at once.
#include "lease_fixture.hpp"

namespace pgcm::failover::proxy_ripening_test {

using AProxyVote = LeaseFixture;

TEST_F(AProxyVote, CountsFromItsRequestOn) {
    wish(keep);
    rules.answered_by_proxy(b, send(b), now - 1s, now);
    EXPECT_EQ(vote(b).counts_from, now - 1s);
}

TEST_F(AProxyVote, EndsTheLockDelayOfTheLockThatItReplaces) {
    take_free_locks();
    now = rules.due(b).value();
    ASSERT_GT(vote(b).counts_from, now);
    rules.answered_by_proxy(b, send(b), now, now);
    EXPECT_EQ(vote(b).counts_from, now);
}

// The server is back and has given its lock, but the last probe still shows it down.
TEST_F(AProxyVote, DoesNotTellTheServerThatItsLockCounts) {
    take_free_locks();
    ASSERT_FALSE(voters[b].told.counts);
    for (int answers = 0; answers < 2; ++answers) {
        now = rules.due(b).value();
        rules.answered_by_proxy(b, send(b), now, now);
    }
    next_question(b);
    EXPECT_TRUE(voters[b].told.counts);
}

}  // namespace pgcm::failover::proxy_ripening_test
