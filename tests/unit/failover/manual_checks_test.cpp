#include "failover/manual_checks.hpp"

#include "seat.hpp"

namespace pgcm::failover {
namespace {

// a, the local node, is a standby; b is an accepting primary. The locks of all voters are in the hand of `holder`.
View seen(std::string_view holder) {
    View view;
    view.local = called("a");
    for (const auto* name : {"a", "b", "c"}) {
        Observation node;
        node.node = called(name);
        node.reach = Reach::accepting;
        node.role = node.node == called("b") ? Role::primary : Role::standby;
        node.vote.emplace().holder = called(holder);
        view.nodes.push_back(std::move(node));
    }
    return view;
}

// b was suspended and c leads by now: what c has acknowledged is not given up for b.
TEST(ManualChecks, nobody_is_made_a_standby_of_a_primary_beside_the_holder_of_the_lease) {
    for (const auto check : {against_follow, against_demotion}) {
        const auto against = check(seen("c"), {}, three(Quorum::majority), called("b"));
        ASSERT_EQ(against.size(), 1U);
        EXPECT_EQ(against.front().rule, Rule::lease_held_elsewhere);
        EXPECT_EQ(against.front().node, called("c"));
        EXPECT_TRUE(check(seen("b"), {}, three(Quorum::majority), called("b")).empty());
        EXPECT_TRUE(check(seen("c"), {}, three(Quorum::any), called("b")).empty()) << "no lease is used";
    }
}

// A person started b again, after the local node had followed a later primary that is gone by now.
TEST(ManualChecks, nobody_is_made_a_standby_of_a_primary_older_than_the_last_one_it_followed) {
    auto view = seen("b");
    view.nodes[1].timeline = Timeline{1};
    view.nodes[1].mark = PromotionMark{"first", Timeline{1}, 1};
    State state;
    state.by_promises = true;
    state.last_timeline = Timeline{2};
    state.follows = PromotionMark{"second", Timeline{2}, 2};
    for (const auto check : {against_follow, against_demotion}) {
        const auto against = check(view, state, three(Quorum::majority), called("b"));
        ASSERT_EQ(against.size(), 1U);
        EXPECT_EQ(against.front().rule, Rule::older_than_last_seen);
        auto followed = state;
        followed.follows->term = 1;
        EXPECT_TRUE(check(view, followed, three(Quorum::majority), called("b")).empty());
        followed = state;
        followed.by_promises = false;
        EXPECT_TRUE(check(view, followed, three(Quorum::majority), called("b")).empty()) << "terms mean nothing here";
    }
}

TEST(ManualChecks, only_a_second_primary_is_demoted_in_a_pause) {
    auto view = seen("b");
    for (auto& node : view.nodes) node.pause = Pause{"admin", "", view.taken_at, std::nullopt};
    const auto rules_against = [&](const char* to) {
        std::vector<Rule> rules;
        for (const auto& reason : against_demotion(view, {}, three(Quorum::majority), called(to)))
            rules.push_back(reason.rule);
        return rules;
    };
    EXPECT_EQ(rules_against("b"), std::vector{Rule::paused}) << "a standby";

    view.nodes[0].role = Role::primary;
    EXPECT_TRUE(rules_against("b").empty());
    EXPECT_EQ(rules_against("a"), std::vector{Rule::paused});
    EXPECT_EQ(rules_against("c"), std::vector{Rule::not_primary});

    view.local.reset();
    EXPECT_FALSE(rules_against("b").empty());
}

// Votes that the node took from nobody's hand count only after a time, in which the last holder gives up.
TEST(ManualChecks, a_lease_was_given_only_where_a_majority_of_votes_counted_at_once) {
    const auto locked = BootTime{10s};
    const auto vote = [&](const char* voter, nanoseconds later) {
        return OwnVote{called(voter), true, locked + later, {}, {}};
    };
    View view;
    EXPECT_FALSE(was_given_lease(view, three(Quorum::majority))) << "no lease is used";
    auto& lease = view.lease.emplace();
    lease.votes = {vote("a", 0s), vote("b", 0s), vote("c", 7s)};
    EXPECT_FALSE(was_given_lease(view, three(Quorum::majority))) << "no majority was ever held";
    lease.locked_since = locked;
    EXPECT_TRUE(was_given_lease(view, three(Quorum::majority)));
    lease.slept = true;
    EXPECT_FALSE(was_given_lease(view, three(Quorum::majority))) << "others may have got it meanwhile";
    lease.slept = false;
    lease.votes[1].held = false;
    EXPECT_FALSE(was_given_lease(view, three(Quorum::majority))) << "one of the votes is lost";
    lease.votes[1] = vote("b", 1ns);
    EXPECT_FALSE(was_given_lease(view, three(Quorum::majority))) << "one of the votes had to ripen";
    lease.votes[1].counts_from.reset();
    EXPECT_FALSE(was_given_lease(view, three(Quorum::majority))) << "nobody knows when it counts";
}

}  // namespace
}  // namespace pgcm::failover
