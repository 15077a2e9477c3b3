// `pgcm follow` and `pgcm demote` keep the promises of the local agent.
#include "failover/manual_checks.hpp"
#include "failover/sync_names.hpp"
#include "strict_cluster.hpp"

namespace pgcm::failover::manual_promise {

// The primary of term 5 answers again.
struct ManualPromise : StrictCluster {
    ManualPromise() { make_primary(a()); }

    std::vector<Rule> refusals() {
        const auto rules_of = [this](auto check) {
            std::vector<Rule> rules;
            for (const auto& reason : check(view, state, policy, a().node)) rules.push_back(reason.rule);
            return rules;
        };
        EXPECT_EQ(rules_of(against_follow), rules_of(against_demotion));
        return rules_of(against_follow);
    }
};

TEST_F(ManualPromise, ForbidsAnEarlierPrimary) {
    state.promise = promise(7, "c");
    EXPECT_EQ(refusals(), std::vector{Rule::promises_to_candidate});
}

TEST_F(ManualPromise, AForcedPromotionOutranksAllTermsUnlessPromisesAreExcluded) {
    says("c", "promises above=7");
    EXPECT_EQ(forced_term(view, state, policy), 0U) << "beside a primary";
    lose(a(), Reach::silent);
    EXPECT_EQ(forced_term(view, state, policy), 8U);

    state.by_promises = false;  // as for a moment after a join
    b().mark.reset();
    state.follows.reset();
    EXPECT_EQ(forced_term(view, state, policy), 8U);

    says("c", "");
    EXPECT_EQ(forced_term(view, state, policy), 0U);
    state.by_promises = true;
    EXPECT_EQ(forced_term(view, state, policy), 6U);
}

TEST_F(ManualPromise, AForcedPrimaryOutlastsAStandbyThatDetachedForAnEarlierTerm) {
    make_primary(b(), later_mark);
    c().detached = true;
    const auto is_fenced_with = [&](const std::string& status) {
        c_publishes(status);
        return may_have_successor(b(), view, policy);
    };
    EXPECT_FALSE(is_fenced_with("promises above=7 promise=7:c"));
    EXPECT_TRUE(is_fenced_with("promises above=8"));
    EXPECT_TRUE(is_fenced_with("promises above=5 promise=8:a"));
    EXPECT_TRUE(is_fenced_with("can_promise"));
    c().timeline = later_mark.timeline;
    EXPECT_TRUE(is_fenced_with("promises above=7"));
}

TEST_F(ManualPromise, AServerThatIsPromotedAlreadyKeepsTheTermOfItsLease) {
    lose(a(), Reach::silent);
    b().vote = Vote{called("b"), false, 6, {}};
    EXPECT_EQ(forced_term(view, state, policy), 7U);
    b().role = Role::primary;
    EXPECT_EQ(forced_term(view, state, policy), 6U);
    b().vote->holder = called("c");
    EXPECT_EQ(forced_term(view, state, policy), 7U);
    b().vote = Vote{called("b"), false, 0, {}};
    EXPECT_EQ(forced_term(view, state, policy), 6U);
}

TEST_F(ManualPromise, AllowsAPrimaryOfThePromisedTerm) {
    state.promise = promise(7, "a");
    make_primary(a(), later_mark);
    EXPECT_TRUE(refusals().empty());
}

TEST_F(ManualPromise, EndsWithItsReleaseUnlessItReplacedAnother) {
    state.promise = promise(7, "c");
    says("c", "promises above=7 free=7");
    EXPECT_TRUE(refusals().empty());

    state.promise_is_final = true;
    EXPECT_EQ(refusals(), std::vector{Rule::promises_to_candidate});
}

TEST_F(ManualPromise, MeansNothingWithoutElectionsByPromises) {
    state.promise = promise(7, "c");
    state.by_promises = false;
    EXPECT_TRUE(refusals().empty());
}

TEST_F(ManualPromise, IsAssumedAfterALostStateFileWhileANodeClaimsALaterTerm) {
    state = {};
    state.memory_lost = true;
    b().upstream.reset();
    c_publishes("promises above=7");
    EXPECT_EQ(refusals(), std::vector{Rule::memory_lost});

    c_publishes("promises above=5");
    EXPECT_TRUE(refusals().empty());

    lose(c(), Reach::silent);
    EXPECT_TRUE(refusals().empty()) << "a host must be able to join while a standby is down";
}

}  // namespace pgcm::failover::manual_promise
