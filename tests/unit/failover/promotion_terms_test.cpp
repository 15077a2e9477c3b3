// PROTOCOL.md, "Failover by promises": how the term of a promotion is announced, and when a promise is reported or
// dropped.
#include "stepped_agent.hpp"
#include "strict_cluster.hpp"

namespace pgcm::failover::promotion_terms_test {

TEST(TheAnnouncement, LastsForAProbeTimeoutAfterThePromotion) {
    PromisingAgent agent;
    agent.learn(ActionEnded{agent.begin_promotion(), std::nullopt});
    agent.local().role = Role::primary;
    agent.local().timeline = Timeline{2};
    agent.turn();
    agent.now += agent.failover.policy().probe_timeout - 1ms;
    agent.turn();
    EXPECT_EQ(agent.status().promotes, 6U);
    agent.now += 1ms;
    agent.turn();
    EXPECT_EQ(agent.status().promotes, 0U);
}

TEST(TheAnnouncement, IsOnlyOfTheTermThatThisAgentAskedForLast) {
    const auto announced = [](Term asked, std::optional<BootTime> asked_at, const std::string& status_of_c) {
        auto kept = PromisingAgent::persisted();
        kept.promotes = Promoted{Timeline{1}, 6, 77};
        kept.asked = asked;
        kept.asked_at = asked_at;
        PromisingAgent agent(kept);
        agent.local().role = Role::primary;
        agent.local().timeline = Timeline{2};
        agent.local().rules[agent_session(called("c"))] = status_of_c;
        agent.turn();
        return agent.status().promotes;
    };
    EXPECT_EQ(announced(6, start, "quorum | promises"), 6U);
    EXPECT_EQ(announced(7, start, "quorum | promises"), 0U);
    EXPECT_EQ(announced(6, std::nullopt, "quorum | promises"), 0U);
    EXPECT_EQ(announced(6, start, "quorum"), 0U) << "the cluster no longer fails over by promises";
}

// The primary b, of term 5, has been lost for failover_after.
struct APromotionWithoutALease : testing::Test, SteppedAgent {
    APromotionWithoutALease() : SteppedAgent(Quorum::any) {
        be_standby_of_b();
        b().mark = PromotionMark{"b", Timeline{1}, 5};
        stream_from_b();
        turn();
        b().reach = Reach::refused;
        turn();
        now += failover.policy().failover_after;
    }
};

TEST_F(APromotionWithoutALease, TakesATermAboveAllThatItsAgentHasSeen) {
    begin(ActionKind::promote);
    EXPECT_EQ(failover.promotion_term(now), 6U);
}

TEST_F(APromotionWithoutALease, TakesThatTermBehindAnotherActionToo) {
    local().wal_retrieve_retry_interval = "5s";
    begin(ActionKind::set_retry_interval);
    EXPECT_EQ(failover.promotion_term(now), 6U);
}

using Announcing = StrictCluster;

TEST_F(Announcing, ACandidateThatCannotEndItsStreamFromAStandbyIsPromotedUnannounced) {
    stream(b(), "c");
    ask(6);
    hold_lease(6);
    says("c", "promises above=5 promise=6:b wal=5:0/5000");
    EXPECT_TRUE(plans(ActionKind::detach) && !plans(ActionKind::promote));
    state.not_before["detach"] = view.at + 1s;
    EXPECT_TRUE(plans(ActionKind::promote));
    EXPECT_EQ(status().promotes, 0U);
}

// b has promised term 7 to c, and points at it.
struct AnAnnouncedTerm : StrictCluster {
    AnAnnouncedTerm() {
        state.promise = promise(7, "c");
        b().upstream = Address{"c", 5432};
    }
    std::optional<Promoted> noted(const std::string& status) {
        says("c", "promises " + status);
        note_candidate(state, view, policy);
        return state.promotes;
    }
};

TEST_F(AnAnnouncedTerm, CountsOnlyAboveTheTermOfWalThatBothNodesHave) {
    EXPECT_FALSE(noted("promotes=7 wal=6:0/5000"));
    EXPECT_FALSE(noted("promotes=5 wal=5:0/5000"));
    EXPECT_EQ(noted("promotes=7 wal=5:0/5000"), (Promoted{Timeline{2}, 7, 0}));
}

TEST_F(AnAnnouncedTerm, IsNotedOnce) {
    state.promotes = Promoted{Timeline{1}, 7, 0};
    EXPECT_EQ(noted("promotes=7 wal=5:0/5000"), (Promoted{Timeline{1}, 7, 0}));
    EXPECT_EQ(noted("promotes=8 wal=5:0/5000"), (Promoted{Timeline{2}, 8, 0}));
}

TEST_F(AnAnnouncedTerm, NamesANewTimelineOnlyIfTheCandidateShowsItWithItsOwnTimeline) {
    b().timeline = Timeline{3};
    noted("promotes=7");
    EXPECT_FALSE(progress_of(b(), state)) << "only another server shows the announcement";

    c().rules = b().rules;
    c().timeline.reset();
    noted("promotes=7");
    EXPECT_FALSE(progress_of(b(), state));
    c().timeline = Timeline{2};
    noted("promotes=7");
    EXPECT_EQ(progress_of(b(), state), (Progress{7, wal_end}));
}

// b has followed c, which was promoted with its promise of term 7. The old primary a is back.
struct AFulfilledPromise : StrictCluster {
    AFulfilledPromise() {
        state.promise = promise(7, "c");
        state.follows = later_mark;
        detach_for_promise();
        make_primary(a());
    }
};

TEST_F(AFulfilledPromise, IsReportedWithoutAPositionWhileOnlyAnOlderPrimaryIsSeen) {
    EXPECT_EQ(status().promise, promise(7, "c"));
    EXPECT_FALSE(status().reached);
    make_primary(c(), later_mark);
    EXPECT_FALSE(status().promise);
}

TEST_F(AFulfilledPromise, IsNotReportedToAPrimaryThatItDoesNotExclude) {
    state.follows->term = 8;
    make_primary(a(), later_mark);
    EXPECT_FALSE(status().promise);
}

// sync.strict was turned off after b had promised term 7. Then c was promoted with term 3.
struct AnObsoletePromise : StrictCluster {
    const PromotionMark lower_mark{"lower", Timeline{3}, 3};

    AnObsoletePromise() {
        state.by_promises = policy.sync_strict = false;
        state.promise = promise(7, "a");
        state.promise_is_final = true;
        state.promotes = Promoted{Timeline{2}, 7, 77};
        make_primary(c(), lower_mark);
    }
    void promote_b_instead() {
        lose(c(), Reach::silent);
        make_primary(b(), lower_mark);
    }
};

TEST_F(AnObsoletePromise, IsDroppedOnceTheNodeStreamsFromThePrimary) {
    EXPECT_TRUE(update().promise);
    stream(b(), "c");
    EXPECT_FALSE(update().promise);
    EXPECT_FALSE(state.promise_is_final);
}

TEST_F(AnObsoletePromise, IsDroppedByThePrimaryWithAllElseThatBoundIt) {
    promote_b_instead();
    EXPECT_FALSE(update().promise);
    EXPECT_FALSE(state.promotes);
    EXPECT_EQ(bound_by(state), lower_mark.term);
}

TEST_F(AnObsoletePromise, IsKeptWhileTheConfigurationAllowsPromises) {
    promote_b_instead();
    policy.sync_strict = true;
    EXPECT_TRUE(update().promise);
    policy.quorum = Quorum::any;
    state.by_promises = false;
    EXPECT_FALSE(update().promise);
}

TEST_F(AnObsoletePromise, TheFollowedMarkerIsReplacedOnlyByACurrentOneAndNeverAdded) {
    promote_b_instead();
    b().timeline = Timeline{4};
    EXPECT_EQ(update().follows, the_mark);
    b().timeline = lower_mark.timeline;
    state.follows.reset();
    EXPECT_FALSE(update().follows);
}

}  // namespace pgcm::failover::promotion_terms_test
