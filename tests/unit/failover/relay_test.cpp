// From where a passive or cascading standby streams, and when it waits for its relay.
#include "model/relay.hpp"
#include "two_sites.hpp"

namespace pgcm::failover {
namespace {

struct Relay : TwoSites {
    std::string source(const char* name) { return source_of(*policy.find(called(name)), view, a(), policy).node.str(); }
};

TEST_F(Relay, IsTheFirstNodeOfTheSiteThatStreamsFromThePrimary) {
    EXPECT_EQ(source("f"), "a");
    receive(e(), a());
    EXPECT_EQ(source("d") + source("e") + source("f"), "aae");
    receive(d(), a());
    EXPECT_EQ(source("d") + source("e") + source("f"), "add");
}

TEST_F(Relay, IsNeitherDelayedNorFarBehindItsFollower) {
    receive(d(), a());
    a().written = e().received = Lsn{0x5000 + most_relay_lag_bytes + 1};
    EXPECT_EQ(source("e") + source("f"), "ad");
    policy.copies[0].delay = 1h;
    EXPECT_EQ(source("f"), "a");
}

// The local node is e, and d is its relay.
struct BehindARelay : TwoSites {
    BehindARelay() { be("e"); }

    bool turns_to(const char* name) const {
        return std::ranges::count(decision.actions, Action{ActionKind::follow, called(name), ""}) > 0;
    }
    bool waits_for_relay() const {
        return decision.actions.empty() && decision.reasons.back().rule == Rule::not_streaming_yet &&
               decision.reasons.back().node == called("d");
    }
};

TEST_F(BehindARelay, LeavesThePrimaryOnceItIsNearTheRelay) {
    receive(d(), a());
    receive(e(), a());
    a().written = Lsn{0x5000 + 3 * most_relay_lag_bytes};
    d().received = Lsn{0x5000 + most_relay_lag_bytes + 1};
    EXPECT_TRUE(scan().gives(Rule::follows));
    d().received = Lsn{0x5000 + most_relay_lag_bytes};
    scan();
    EXPECT_TRUE(turns_to("d"));
}

TEST_F(BehindARelay, TurnsToItFromFarBehindIfItHasNoStream) {
    receive(d(), a());
    a().written = d().received = Lsn{0x5000 + 3 * most_relay_lag_bytes};
    scan();
    EXPECT_TRUE(turns_to("d"));
}

TEST_F(BehindARelay, WaitsForOneThatHasYetToStream) {
    scan();
    EXPECT_TRUE(waits_for_relay());
    EXPECT_EQ(decision.look_again_at, view.at + policy.follow_check_after);
    scan(policy.follow_check_after - 1ms);
    EXPECT_TRUE(waits_for_relay());
    scan(1ms);
    EXPECT_TRUE(turns_to("a"));
}

TEST_F(BehindARelay, KeepsItsStreamFromThePrimaryMeanwhile) {
    receive(e(), a());
    EXPECT_TRUE(scan().gives(Rule::follows));
}

TEST_F(BehindARelay, DoesNotWaitWithDivergedWal) {
    e().timeline = Timeline{2};
    EXPECT_TRUE(scan().gives(Rule::diverged));
}

TEST_F(BehindARelay, DoesNotWaitIfThereIsNone) {
    stop(d());
    scan();
    EXPECT_TRUE(turns_to("a"));
}

// The primary has dropped the WAL that e needs, and e has waited long enough for d to stream.
struct AfterALongOutage : BehindARelay {
    AfterALongOutage() {
        a().inventory->slots = {Slot{"pgcm_e", true, false, {}, {}, "lost"}};
        e().upstream = Address{"a", 5432};
        for (const auto* name : {"d", "e", "f"}) flag(name, false);
        scan();
        a().inventory->taken_at = view.at;
        scan(5min);
    }
    bool rejoins() { return scan().does(ActionKind::rejoin); }
    void flag(const char* name, bool is_up = true) {
        publish(a(), name, rules_of(policy) + (is_up ? " | repairing" : ""));
    }
};

TEST_F(AfterALongOutage, RejoinsOnceThePrimaryShowsItsFlag) {
    EXPECT_FALSE(rejoins());
    EXPECT_TRUE(decision.says.repairing);
    EXPECT_TRUE(decision.actions.empty());

    flag("e");
    flag("b");  // of the other site
    EXPECT_TRUE(rejoins());
}

TEST_F(AfterALongOutage, RejoinsAtOnceIfThePrimaryShowsNoStatus) {
    a().rules.clear();
    EXPECT_TRUE(rejoins());
}

TEST_F(AfterALongOutage, WithdrawsItsFlagForAnEarlierNode) {
    flag("d");
    flag("e");
    EXPECT_FALSE(rejoins());
    EXPECT_FALSE(decision.says.repairing);
    EXPECT_EQ(decision.reasons.back(), (Reason{Rule::operation_running, called("d"), {{"operation", "rejoin"}}}));
}

TEST_F(AfterALongOutage, KeepsItsFlagWhileALaterNodeRejoins) {
    flag("e");
    flag("f");
    EXPECT_FALSE(rejoins());
    EXPECT_TRUE(decision.says.repairing);
}

TEST_F(AfterALongOutage, WaitsForADayAtMost) {
    flag("d");
    view.at = *state.not_following_since + 24h - 1ms;
    EXPECT_FALSE(rejoins());
    EXPECT_TRUE(scan(1ms).does(ActionKind::rejoin));
}

TEST_F(AfterALongOutage, LeavesTheTurnToOthersAfterAFailure) {
    flag("e");
    state.not_before["rejoin"] = view.at + 1min;
    EXPECT_FALSE(rejoins());
    EXPECT_FALSE(decision.says.repairing);
}

TEST_F(AfterALongOutage, DetachesDivergedWalWhileItWaits) {
    flag("d");
    a().mark = PromotionMark{"a", Timeline{1}, 3};
    state.parted_from = called("a");
    EXPECT_EQ(scan().decision.actions, (std::vector{Action{ActionKind::detach, called("e"), ""}}));
    e().upstream.reset();
    EXPECT_TRUE(scan().decision.actions.empty());
}

TEST_F(AfterALongOutage, KeepsItsFlagUpDuringItsRejoin) {
    stop(e());
    state.operation = "rejoin";
    EXPECT_TRUE(scan().decision.says.repairing);
    state.operation = "start";
    EXPECT_FALSE(scan().decision.says.repairing);
}

TEST_F(AfterALongOutage, TakesNoTurnsInTheActiveSite) {
    policy.site_members.clear();
    EXPECT_TRUE(rejoins());
    state.operation = "rejoin";
    EXPECT_FALSE(scan().decision.says.repairing);
}

TEST_F(AfterALongOutage, TakesNoTurnsIfItMayHaveToKeepCommits) {
    flag("d");
    policy.members = {recovery_term_step, 1};
    EXPECT_TRUE(rejoins());
}

// It is active, has no vote, and is configured to follow b.
struct BehindAChosenRelay : BehindARelay {
    BehindAChosenRelay() {
        policy.site_members.clear();
        policy.copies[1].follows = called("b");
    }
};

TEST_F(BehindAChosenRelay, WaitsBrieflyForOneThatRestarts) {
    stop(b());
    scan();
    EXPECT_EQ(decision.reasons, (Reasons{{Rule::not_accepting, called("b"), {}}}));
    scan(2 * policy.scan_period + policy.probe_timeout);
    EXPECT_TRUE(turns_to("a"));
}

TEST_F(BehindAChosenRelay, WaitsForItWithDivergedWalToo) {
    stop(b());
    e().timeline = Timeline{2};
    EXPECT_TRUE(scan().gives(Rule::not_accepting));
}

TEST_F(BehindAChosenRelay, FollowsItAtOnceIfItIsThePrimary) {
    policy.copies[1].follows = called("a");
    scan();
    EXPECT_TRUE(turns_to("a"));
}

TEST_F(BehindAChosenRelay, TurnsToItUnderTheShorterDelay) {
    policy.copies[1].delay = 1h;
    e().replay_delay = 0ms;
    EXPECT_EQ(scan().decision.actions.at(1).kind, ActionKind::set_replay_delay);
    e().replay_delay = 2h;
    EXPECT_EQ(scan().decision.actions.at(1).kind, ActionKind::follow);
}

TEST_F(BehindAChosenRelay, FollowsItDuringARecovery) {
    e().sessions->emplace_back(recovery_session);
    scan();
    EXPECT_TRUE(turns_to("b"));
}

}  // namespace
}  // namespace pgcm::failover
