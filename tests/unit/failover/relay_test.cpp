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
