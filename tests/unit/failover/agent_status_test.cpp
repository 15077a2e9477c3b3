// PROTOCOL.md, "Failover by promises": what agents publish about themselves, and which of several messages counts.
#include "strict_cluster.hpp"

namespace pgcm::failover::agent_status_test {

using PromiseSupport = StrictCluster;

TEST_F(PromiseSupport, NeedsTwoNodes) {
    policy.nodes.pop_back();
    EXPECT_EQ(can_promise(view, policy), true);

    policy.nodes.erase(policy.nodes.begin());
    EXPECT_EQ(can_promise(view, policy), false);
}

TEST_F(PromiseSupport, NeedsThePrivilegeToReadTheUpstream) {
    b().missing.push_back({"primary_conninfo", "pg_read_all_settings"});
    EXPECT_EQ(can_promise(view, policy), false);
}

TEST_F(PromiseSupport, EndsWhenOneAgentLacksIt) {
    says("a", "");
    EXPECT_FALSE(update().by_promises);
}

TEST_F(PromiseSupport, IsLearnedFromAnyAgentThatUsesPromises) {
    state.by_promises = false;
    says("a", "promises");
    says("c", "unsure");
    EXPECT_TRUE(update().by_promises);
}

TEST_F(PromiseSupport, IsRememberedWhileTheLocalServerIsDown) {
    lose(b(), Reach::refused);
    EXPECT_TRUE(status().can_promise);
    EXPECT_FALSE(status().unsure);

    state.by_promises = false;
    EXPECT_TRUE(status().unsure);
}

struct AnAgentsStatus : StrictCluster {
    void show_on_c(const std::string& text) { c().rules[agent_session(called("c"))] = "sync.mode=quorum | " + text; }
    Word status_of_c() const { return word_of(called("c"), view, policy).value(); }
};

TEST_F(AnAgentsStatus, IsTheMessageWithTheHighestPromise) {
    says("c", "promises promise=7:b");
    show_on_c("promises promise=8:a");
    EXPECT_EQ(status_of_c().promise, promise(8, "a"));

    says("c", "promises promise=9:b");
    EXPECT_EQ(status_of_c().promise, promise(9, "b"));
}

TEST_F(AnAgentsStatus, IsReadFromTheLocalServerIfThePromisesAreEqual) {
    says("c", "promises promise=7:b wal=5:0/5000");
    show_on_c("promises promise=7:b");
    EXPECT_TRUE(status_of_c().reached);
}

TEST_F(AnAgentsStatus, IsNotReadFromAServerThatDoesNotAnswer) {
    show_on_c("promises promise=7:b");
    c().reach = Reach::stalled;
    EXPECT_FALSE(status_of_c().promise);
}

TEST_F(AnAgentsStatus, AnnouncesAPromotionThatNoLeaseProtects) {
    policy.quorum = Quorum::any;
    update();
    EXPECT_FALSE(status().promoting);

    state.operation = name_of(ActionKind::promote);
    EXPECT_TRUE(status().promoting);
}

}  // namespace pgcm::failover::agent_status_test
