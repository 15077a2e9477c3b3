// What the lease requires of a primary, a candidate and a standby. The local node is b.
#include "failover/decision_context.hpp"
#include "failover/promises.hpp"
#include "failover/sickness.hpp"
#include "small_cluster.hpp"

namespace pgcm::failover::lease_duties_test {

// All nodes are standbys, and the agent of b has just renewed a lease of term 4.
struct LeaseHolder : testing::Test, SmallCluster {
    LeaseHolder() {
        policy.quorum = Quorum::majority;
        a().role = Role::standby;
        view.lease.emplace().term = 4;
        view.lease->valid_until = start + policy.lease_ttl;
        view.lease->locked_since = start - 1s;
        for (auto& node : view.nodes) {
            node.asked_at = start;
            view.lease->votes.push_back({node.node, true, start - 1s, view.lease->valid_until, {}});
        }
    }
    static Vote held_by(std::string_view node, Term term) { return {called(node), false, term, {}}; }

    DecisionContext context() { return {view, state, policy, b(), leading(view, state, policy), {}}; }
    BootTime fence_deadline() const { return start + policy.lease_ttl - policy.fence_margin; }

    // Applies one rule and stores what it decided.
    bool apply(bool (*rule)(DecisionContext&)) {
        auto applied = context();
        const bool result = rule(applied);
        decision = applied.decision;
        return result;
    }
    void decide_during(ActionKind operation) {
        state.operation = name_of(operation);
        decision = decide(view, state, policy);
    }
    void use_strict_sync() {
        policy.sync_mode = SyncMode::quorum;
        policy.sync_strict = true;
    }
};

// PROTOCOL.md, "The primary's duty"
struct FencingDuty : LeaseHolder {
    FencingDuty() {
        b().role = Role::primary;
        state.serving_since = start - 1min;
    }
};

TEST_F(FencingDuty, AppliesOnlyUnderMajorityQuorum) {
    view.at = fence_deadline();
    EXPECT_TRUE(apply(fences));
    policy.quorum = Quorum::any;
    EXPECT_FALSE(apply(fences));
}

TEST_F(FencingDuty, OverridesTheLeaseRequestAndAllTimers) {
    view.at = *view.lease->valid_until;
    auto expired = context();
    wish(expired, LeaseWishKind::keep);
    expired.look_again(view.at + 1s);
    ASSERT_TRUE(fences(expired));
    EXPECT_EQ(expired.decision.wish.kind, LeaseWishKind::none);
    EXPECT_FALSE(expired.decision.look_again_at);
}

TEST_F(FencingDuty, LeavesALeaseThatHasNotEndedToBeRenewed) {
    for (const auto at : {fence_deadline(), *view.lease->valid_until - 1ms}) {
        view.at = at;
        ASSERT_TRUE(apply(fences));
        EXPECT_EQ(decision.wish.kind, LeaseWishKind::keep);
        EXPECT_EQ(decision.fence_at, fence_deadline());
    }
}

TEST_F(FencingDuty, FollowsFromAHigherTermOfAnotherAgentOnly) {
    for (const auto& harmless : {held_by("c", 4), held_by("b", 5), Vote{{}, true, 5, {}}}) {
        c().vote = harmless;
        EXPECT_FALSE(apply(fences));
    }
    c().vote = held_by("c", 5);
    EXPECT_TRUE(apply(fences));
}

TEST_F(FencingDuty, FollowsFromASuccessorElectedByPromises) {
    state.by_promises = true;
    b().mark = PromotionMark{"ours", Timeline{1}, 4};
    EXPECT_FALSE(apply(fences));
    promote(c());
    c().mark = PromotionMark{"theirs", Timeline{2}, 5};
    EXPECT_TRUE(apply(fences));
}

TEST_F(FencingDuty, FollowsFromTheStartTimeoutUnlessTheServerAcceptsAgain) {
    state.local_down_since = start - policy.primary_start_timeout;
    EXPECT_FALSE(apply(fences));
    stop(b(), Reach::stalled);
    EXPECT_TRUE(apply(fences));
}

TEST_F(FencingDuty, IsImmediateAfterSteppingDownWithAStalledDisk) {
    stop(b(), Reach::stalled);
    state.local_down_since = start;
    state.gave_way = view.taken_at;
    EXPECT_FALSE(apply(fences));
    view.host->disk_stalled = true;
    EXPECT_TRUE(apply(fences));
}

struct PrimaryWithoutLease : FencingDuty {
    PrimaryWithoutLease() {
        view.lease = LeaseSeen{};
        state.unleased_since = start;
    }
    void outlast_grace_period_in_pause() {
        view.at += 1min;
        for (auto& node : view.nodes) node.pause = Pause{"alice", "", view.taken_at, view.taken_at + 1h};
        ASSERT_FALSE(apply(fences));
    }
};

TEST_F(PrimaryWithoutLease, IsFencedByALaterPromotionToTheSameTimeline) {
    b().mark = c().mark = PromotionMark{"ours", Timeline{1}, 4};
    EXPECT_FALSE(apply(fences));
    c().mark = PromotionMark{"theirs", Timeline{1}, 5};
    EXPECT_TRUE(apply(fences));
    EXPECT_TRUE(gives(Rule::older_than_last_seen));
}

TEST_F(PrimaryWithoutLease, ComparesTimelinesOnlyWithAcceptingNodesOfItsCluster) {
    c().timeline = Timeline{2};
    b().system_identifier = 1;
    c().system_identifier = 2;
    EXPECT_FALSE(apply(fences));
    c().system_identifier = 1;
    EXPECT_TRUE(apply(fences));
    stop(c());
    EXPECT_FALSE(apply(fences));
}

TEST_F(PrimaryWithoutLease, GetsItsGracePeriodIfEarlierLocksHadExpired) {
    view.lease->withheld_until = start - 1ms;
    EXPECT_FALSE(apply(fences));
}

TEST_F(PrimaryWithoutLease, GetsNoGracePeriodSinceTheEndOfItsOwnLease) {
    view.lease->withheld_until = state.unleased_since;
    EXPECT_TRUE(apply(fences));
}

TEST_F(PrimaryWithoutLease, IsFencedWhenThePauseExpires) {
    outlast_grace_period_in_pause();
    view.taken_at += 1h;
    EXPECT_TRUE(apply(fences));
}

TEST_F(PrimaryWithoutLease, MustSeeThePauseOnAllOtherNodes) {
    outlast_grace_period_in_pause();
    stop(b(), Reach::stalled);
    EXPECT_FALSE(apply(fences));
    stop(c(), Reach::silent);
    EXPECT_TRUE(apply(fences));
}

using LeaseDuringOperation = LeaseHolder;

TEST_F(LeaseDuringOperation, IsKeptWhileThePrimaryRestartsOrStepsDown) {
    for (const auto operation : {ActionKind::restart, ActionKind::give_way}) {
        decide_during(operation);
        EXPECT_EQ(decision.wish.kind, LeaseWishKind::keep);
        EXPECT_EQ(decision.fence_at, fence_deadline());
    }
}

TEST_F(LeaseDuringOperation, IsReleasedForARejoinWhileTermsAreStillTracked) {
    c().vote = held_by("b", 4);
    decide_during(ActionKind::rejoin);
    EXPECT_EQ(decision.wish.kind, LeaseWishKind::none);
    EXPECT_EQ(decision.wish.above, 4U);
}

TEST_F(LeaseDuringOperation, IsEnforcedOnlyInTheViewOfAnAgent) {
    view.lease = LeaseSeen{};
    decide_during(ActionKind::promote);
    EXPECT_TRUE(does(ActionKind::fence));
    view.lease.reset();
    decide_during(ActionKind::promote);
    EXPECT_FALSE(does(ActionKind::fence));
}

TEST_F(LeaseDuringOperation, IsNeverRequestedUnderQuorumAny) {
    policy.quorum = Quorum::any;
    decide_during(ActionKind::promote);
    EXPECT_EQ(decision.wish.kind, LeaseWishKind::none);

    auto idle = context();
    keep_what_is_held(idle);
    EXPECT_EQ(idle.decision.wish.kind, LeaseWishKind::none);
}

// PROTOCOL.md, "Becoming primary"
using PromotionUnderLease = LeaseHolder;

TEST_F(PromotionUnderLease, SetsTheFenceDeadline) {
    for (const bool by_promises : {false, true}) {
        state.by_promises = by_promises;
        EXPECT_TRUE(apply(may_lead));
        EXPECT_EQ(decision.fence_at, fence_deadline());
    }
}

TEST_F(PromotionUnderLease, IsAbandonedAfterASuspendDespitePromises) {
    state.by_promises = true;
    view.lease->slept = true;
    EXPECT_FALSE(apply(may_lead));
    EXPECT_EQ(decision.wish.kind, LeaseWishKind::none);
}

TEST_F(PromotionUnderLease, IsLeftToOthersAfterAFailureDespitePromises) {
    state.by_promises = true;
    state.not_before["promote"] = start + 1s;
    EXPECT_FALSE(apply(may_lead));
    EXPECT_EQ(decision.wish.kind, LeaseWishKind::none);
}

TEST_F(PromotionUnderLease, NeedsANewProbeOfEachVoterWhoseVoteCounts) {
    c().asked_at = start - 2s;
    auto& vote = view.lease->votes.back();
    vote = {c().node, false, {}, start + 1ns, {}};
    EXPECT_FALSE(apply(may_lead));
    vote.valid_until = start;
    EXPECT_TRUE(apply(may_lead));
}

TEST_F(PromotionUnderLease, WaitsOneTtlForAVoterThatVotesButAnswersNoProbe) {
    stop(c(), Reach::stalled);
    view.lease->valid_until = start + 1min;
    view.at = *view.lease->locked_since + policy.lease_ttl - 1ns;
    EXPECT_FALSE(apply(may_lead));
    view.at += 1ns;
    EXPECT_TRUE(apply(may_lead));
}

TEST_F(PromotionUnderLease, PollsUntilEnoughStandbysHaveDetached) {
    use_strict_sync();
    EXPECT_FALSE(apply(may_lead));
    EXPECT_EQ(decision.look_again_at, start + soon);
    c().detached = true;
    EXPECT_TRUE(apply(may_lead));
}

// PROTOCOL.md, "Following"
struct FollowingUnderLease : LeaseHolder {
    FollowingUnderLease() {
        use_strict_sync();
        view.lease = LeaseSeen{};
        a().role = Role::primary;
        state.last_primary = a().node;
    }
};

TEST_F(FollowingUnderLease, AnElectionIsProvenByAMajorityOfThePrimarysOwnVotes) {
    a().mark = PromotionMark{"elected", Timeline{1}, 4};
    a().vote = held_by("a", 4);
    c().vote = held_by("c", 4);
    EXPECT_FALSE(was_elected_with_all_commits(context(), a()));
    b().vote = a().vote;
    EXPECT_TRUE(was_elected_with_all_commits(context(), a()));
}

TEST_F(FollowingUnderLease, VotesDoNotMatterUnderQuorumAny) {
    b().vote = held_by("c", 5);
    EXPECT_FALSE(may_be_followed(context(), a()));
    EXPECT_FALSE(spares_vote(view, state, policy));
    policy.quorum = Quorum::any;
    EXPECT_TRUE(may_be_followed(context(), a()));
    EXPECT_TRUE(spares_vote(view, state, policy));
}

TEST_F(FollowingUnderLease, AStandbyDetachesForAnUnreachableCandidateThatHasItsVote) {
    stop(c(), Reach::silent);
    b().vote = held_by("c", 5);
    EXPECT_TRUE(apply(gives_way));
    EXPECT_TRUE(does(ActionKind::detach));
}

TEST_F(FollowingUnderLease, ARelaxedStandbyLeavesThePrimaryOnlyForAStrictCandidate) {
    b().vote = held_by("c", 5);
    reports("c", {});
    policy.sync_strict = false;
    EXPECT_TRUE(apply(gives_way));
    EXPECT_TRUE(does(ActionKind::detach));
    EXPECT_FALSE(may_be_followed(context(), a()));

    reports("c", {});
    EXPECT_FALSE(apply(gives_way));
    EXPECT_TRUE(may_be_followed(context(), a()));
}

TEST_F(FollowingUnderLease, ARelaxedStandbyWhoseVoteIsFreeFollowsAnyPrimary) {
    reports("a", {});
    policy.sync_strict = false;
    EXPECT_TRUE(may_be_followed(context(), a()));
    b().vote.emplace();
    EXPECT_TRUE(may_be_followed(context(), a()));
}

TEST_F(FollowingUnderLease, AVoteIsSparedOnlyWhileAMajorityOfOthersIsKnownToCount) {
    state.backed_since = {{"a", start}, {"c", start - 1min}};
    EXPECT_FALSE(spares_vote(view, state, policy));
    state.backed_since["a"] = start - ripening(policy.lease_ttl);
    EXPECT_TRUE(spares_vote(view, state, policy));
    c().asked_at = start - 1min;
    EXPECT_FALSE(spares_vote(view, state, policy));
}

TEST_F(FollowingUnderLease, AStandbyWhoseVoteIsNeededSetsNoTimerThatIsAlreadyOver) {
    state.not_following_since = start;
    EXPECT_FALSE(apply(can_spare_vote));
    view.at = decision.look_again_at.value();
    EXPECT_FALSE(apply(can_spare_vote));
    EXPECT_FALSE(decision.look_again_at);
}

// PROTOCOL.md, "A sick primary"
bool gives_way_as_sick(DecisionContext& context) {
    give_way_if_sick(context);
    return !context.decision.actions.empty();
}

using UnhealthyLeaseHolder = FencingDuty;

TEST_F(UnhealthyLeaseHolder, StepsDownOnlyAsSolePrimaryAndForASwitchoverTarget) {
    state.sick_since = start - policy.sick_after;
    reports("c", {});
    b().sessions->push_back(agent_session(c().node));
    EXPECT_FALSE(apply(gives_way_as_sick)) << "c does not stream";
    b().replicas.emplace(1).front().application_name = "c";
    EXPECT_TRUE(apply(gives_way_as_sick));

    promote(a());
    EXPECT_FALSE(apply(gives_way_as_sick));
    EXPECT_FALSE(gives(Rule::no_healthier_standby)) << "the rules for two primaries decide";
}

TEST_F(UnhealthyLeaseHolder, BehindALossyLinkNeedsAnAnswerOnlyFromItsSuccessor) {
    use_strict_sync();
    state.by_promises = true;
    state.sick_since = start - policy.sick_after;
    reports("c", {});
    b().sessions->push_back(agent_session(c().node));
    b().sessions->push_back(agent_session(a().node));
    b().replicas.emplace(1).front().application_name = "c";
    a().lossy = c().lossy = 10;
    c().last_contact = start;

    stop(a(), Reach::stalled);
    EXPECT_FALSE(apply(gives_way_as_sick)) << "the agent of a does not report";

    reports("a", {});
    for (const auto reach : {Reach::refused, Reach::silent, Reach::stalled}) {
        stop(a(), reach);
        EXPECT_EQ(apply(gives_way_as_sick), reach != Reach::refused) << name_of(reach);
    }
    EXPECT_EQ(decision.actions.at(0).node, c().node);

    b().late = 10;
    EXPECT_FALSE(apply(gives_way_as_sick)) << "only packet loss explains the missing answer";
}

TEST_F(UnhealthyLeaseHolder, IsNotRestartedOnAStalledDisk) {
    EXPECT_FALSE(is_unfit(view, state));
    view.host->disk_stalled = true;
    EXPECT_TRUE(is_unfit(view, state));
}

TEST_F(UnhealthyLeaseHolder, HasALoginProblemOnlyWhileOpenSessionsWork) {
    b().sqlstate = login_unanswered;
    EXPECT_EQ(sickness(view, state), Sickness::no_login);
    stop(b());
    EXPECT_EQ(sickness(view, state), Sickness::none);
}

TEST_F(UnhealthyLeaseHolder, BlamesItsNetworkIfAnyLossyVoterStillAnswers) {
    a().lossy = c().lossy = 10;
    EXPECT_EQ(sickness(view, state), Sickness::none);
    a().last_contact = start;
    EXPECT_EQ(sickness(view, state), Sickness::packets_lost);
}

// The WAL of the primary b has not reached its standbys for timing.sick_after.
struct StrandedStandbys : FencingDuty {
    StrandedStandbys() {
        use_strict_sync();
        state.by_promises = true;
        state.unsynced_since = start - policy.sick_after;
        strand(a());
        strand(c());
    }
    void strand(Observation& node, Sickness sick = Sickness::none) {
        node.detached = true;
        b().sessions->push_back(agent_session(node.node));
        Word status;
        status.sick = sick;
        reports(node.node.str(), status);
        b().rules[agent_session(node.node)] += " alert=operation_failed";
    }
    std::string successor() { return apply(gives_way_as_sick) ? decision.actions.at(0).node->str() : ""; }
};

TEST_F(StrandedStandbys, ReplaceThePrimaryAfterTheGracePeriod) {
    EXPECT_EQ(successor(), "a");
    EXPECT_TRUE(gives(Rule::primary_sick));
    *state.unsynced_since += 1ms;
    EXPECT_EQ(successor(), "");
    state.unsynced_since.reset();
    EXPECT_EQ(successor(), "");
}

TEST_F(StrandedStandbys, MayLagAsMuchAsInAFailover) {
    constexpr std::uint64_t lag = 1'000'000'000;
    b().written = Lsn{position(a()).value_or(Lsn{}).value + lag};
    EXPECT_EQ(successor(), "a");
    policy.max_lag_bytes = lag;
    EXPECT_EQ(successor(), "a");
    policy.max_lag_bytes = lag - 1;
    EXPECT_EQ(successor(), "");
}

TEST_F(StrandedStandbys, NeedAutomaticFailoverByPromises) {
    policy.mode = FailoverMode::manual;
    EXPECT_EQ(successor(), "");
    policy.mode = FailoverMode::automatic;
    state.by_promises = false;
    EXPECT_EQ(successor(), "");
}

TEST_F(StrandedStandbys, NeedTheirAgentOnThePrimaryWithPromises) {
    b().sessions = std::vector{agent_session(b().node)};
    EXPECT_EQ(successor(), "");
}

TEST_F(StrandedStandbys, ReplaceAPrimaryThatHasSteppedDownBefore) {
    state.gave_way = view.taken_at;
    EXPECT_EQ(successor(), "a");
}

// The same without promises, while the agents of the standbys cannot connect to b.
struct StandbysLockedOut : StrandedStandbys {
    StandbysLockedOut() {
        state.by_promises = false;
        b().sessions = std::vector{agent_session(b().node)};
        state.backed_since = {{"a", start - policy.sick_after}, {"c", start - policy.sick_after}};
    }
};

TEST_F(StandbysLockedOut, GetTimeToConnectAfterAPartition) {
    state.backed_since["c"] += 1ms;
    EXPECT_EQ(successor(), "");
    state.backed_since.erase("c");
    EXPECT_EQ(successor(), "");
}

TEST_F(StandbysLockedOut, ReplaceThePrimaryOnceAnHour) {
    EXPECT_EQ(successor(), "a");
    state.gave_way = view.taken_at;
    EXPECT_EQ(successor(), "");
}

TEST_F(StandbysLockedOut, ReplaceOnlyAStrictPrimaryWithALease) {
    policy.sync_strict = false;
    EXPECT_EQ(successor(), "");
    policy.sync_strict = true;
    policy.quorum = Quorum::any;
    EXPECT_EQ(successor(), "");
}

TEST_F(StandbysLockedOut, AreNoneIfTheSessionsAreUnknown) {
    b().sessions.reset();
    EXPECT_EQ(successor(), "");
}

TEST_F(StandbysLockedOut, AreNoneWhoseAgentIsConnected) {
    b().sessions->push_back(agent_session(c().node));
    EXPECT_EQ(successor(), "");
}

TEST_F(StandbysLockedOut, AreNoneThatStreams) {
    b().replicas.emplace(1).front().application_name = "c";
    EXPECT_EQ(successor(), "");
}

TEST_F(StandbysLockedOut, AreNoneWithoutAnAgent) {
    b().rules.erase(agent_session(c().node));
    EXPECT_EQ(successor(), "");
}

TEST_F(StandbysLockedOut, AreNoneThatIsDown) {
    policy.witnesses = {called("w"), called("x")};
    for (const auto& name : policy.witnesses) view.witnesses.emplace_back(a()).node = name;
    EXPECT_EQ(successor(), "a");
    c().reach = Reach::rejecting;
    EXPECT_EQ(successor(), "");
}

TEST_F(StandbysLockedOut, OfferOnlyAPromotableSuccessor) {
    policy.nodes[0].nofailover = true;
    EXPECT_EQ(successor(), "c");
}

TEST_F(StrandedStandbys, MustAllHaveFailedToFollowOnThisTimeline) {
    c().detached = false;
    EXPECT_EQ(successor(), "");

    strand(c());
    reports("c", {});
    EXPECT_EQ(successor(), "");

    strand(c());
    c().timeline = Timeline{2};
    EXPECT_EQ(successor(), "");
}

TEST_F(StrandedStandbys, MustBeAbleToCommitWithoutThePrimary) {
    policy.sync_count = 2;
    EXPECT_EQ(successor(), "");
}

TEST_F(StrandedStandbys, OfferOnlyAHealthyAndPromotableSuccessor) {
    strand(a(), Sickness::gave_way);
    EXPECT_EQ(successor(), "c");
    policy.nodes[2].nofailover = true;
    EXPECT_EQ(successor(), "");
}

// The host of the primary a is lost, and the link of b loses packets.
struct LossyStandby : LeaseHolder {
    LossyStandby() {
        state.last_primary = a().node;
        stop(a(), Reach::silent);
        a().lossy = c().lossy = 10;
        c().last_contact = start;
    }
    bool defers(const Observation& winner) {
        auto applied = context();
        return leaves_lead_to_others(applied, winner.node, start);
    }
};

TEST_F(LossyStandby, TakesOverIfItWinsAgainstAllOthers) {
    EXPECT_FALSE(defers(b()));
    EXPECT_TRUE(defers(c()));
}

TEST_F(LossyStandby, WaitsForAnUnseenStandbyUnlessThatIsUnhealthy) {
    stop(c(), Reach::stalled);
    EXPECT_TRUE(defers(b()));

    Word status;
    reports("c", status);
    EXPECT_TRUE(defers(b()));

    status.sick = Sickness::packets_lost;
    reports("c", status);
    EXPECT_FALSE(defers(b()));
}

TEST_F(LossyStandby, LetsTheOthersCatchUpIfItWasThePrimary) {
    a().reach = Reach::accepting;
    a().role = Role::standby;
    state.last_primary = b().node;
    EXPECT_TRUE(defers(b()));
}

// The primary b has just stopped behind a lossy link. It cannot hand over, because c does not answer.
struct LossyFormerPrimary : LeaseHolder {
    LossyFormerPrimary() {
        stop(b());
        stop(c(), Reach::stalled);
        a().lossy = c().lossy = 10;
        a().last_contact = b().last_contact = start;
        state.local_down_since = view.host->looked_at = start;
        view.host->process = Process::stopped;
        view.host->directory_role = DataDirectoryRole::primary;
    }
    void decide_after(nanoseconds time) {
        view.at = start + time;
        decision = decide(view, state, policy);
    }
};

TEST_F(LossyFormerPrimary, ReleasesItsVotesAfterOneMoreProbe) {
    state.gave_way = view.taken_at;
    state.local_ran_at = start - 1min;  // an inspection from before the shutdown
    decide_after(1999ms);
    EXPECT_EQ(decision.wish.kind, LeaseWishKind::keep);
    EXPECT_TRUE(decision.actions.empty());

    decide_after(2s);
    EXPECT_EQ(decision.wish.kind, LeaseWishKind::none);
    EXPECT_TRUE(does(ActionKind::start_as_standby));
}

TEST_F(LossyFormerPrimary, IsRestartedIfItOnlyCrashed) {
    decide_after(2s);
    EXPECT_TRUE(does(ActionKind::start));
}

}  // namespace pgcm::failover::lease_duties_test
