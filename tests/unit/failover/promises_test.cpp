// Failover by promises, as one agent decides it: b, a standby of a, beside c.
#include "failover/promises.hpp"

#include "failover/elect.hpp"
#include "failover/update_state.hpp"
#include "loss.hpp"

namespace pgcm::failover {
namespace {

TEST(Promises, AreAskedForAboveAllTermsThatAreKnown) {
    Loss loss;
    EXPECT_EQ(loss.decide().promises, (Promise{6, called("b")}));
    loss.says("c", "promises misses_primary above=8");
    EXPECT_EQ(loss.decide().promises, (Promise{9, called("b")}));
    loss.c().vote->holder = called("a");
    loss.c().vote->term = 11;
    EXPECT_EQ(loss.decide().promises, (Promise{12, called("b")}));
}

TEST(Promises, AreNotAskedForWhileEnoughNodesHearThePrimary) {
    Loss loss;
    loss.says("c", "promises above=5");
    EXPECT_FALSE(loss.decide().promises);
    EXPECT_TRUE(loss.says_rule(Rule::primary_missed_by_few));
    EXPECT_TRUE(loss.decide().says.misses);
}

TEST(Promises, AreNotAskedForWhileWalComesIn) {
    Loss loss;
    loss.b().wal_receiver = WalReceiver{"streaming", "a", 5432, {}, Timeline{2}, 100ms};
    EXPECT_FALSE(loss.decide().promises);
    EXPECT_FALSE(loss.decide().says.misses);
    loss.b().wal_receiver->message_age = 400ms;
    EXPECT_TRUE(loss.decide().promises) << "it is as old as the silence";
}

TEST(Promises, LeaveACrashedServerToItsAgent) {
    Loss loss;
    loss.a().reach = Reach::refused;
    loss.b().vote->holder = called("a");
    EXPECT_TRUE(loss.says_rule(Rule::agent_sees_to_it));
    EXPECT_FALSE(loss.decide().promises);
    loss.b().vote->holder.reset();
    EXPECT_TRUE(loss.decide().promises) << "its agent is gone, too";
}

TEST(Promises, AreSaidOnceTheyAreOnDisk) {
    Loss loss;
    loss.ask(6);
    loss.state.promises_kept = false;
    EXPECT_FALSE(loss.decide().says.promise);
    loss.state.promises_kept = true;
    EXPECT_EQ(loss.decide().says.promise, (Promise{6, called("b")}));
    EXPECT_EQ(loss.decide().says.reached, (Progress{5, Lsn{0x5000}}));
    EXPECT_FALSE(loss.decide().promises) << "the term stands";
}

TEST(Promises, AreEnoughWhenNobodyWhoGaveOneHasMore) {
    Loss loss;
    loss.ask(6);
    loss.says("c", "promises misses_primary above=5 promise=6:b wal=5:0/5000");
    EXPECT_EQ(loss.decide().wish.kind, LeaseWishKind::seek);
    EXPECT_EQ(loss.decide().wish.promised, 6U);
    loss.view.lease->term = 6;
    loss.view.lease->valid_until = start + 7s;
    EXPECT_EQ(loss.decide().actions.size(), 1U);
    loss.says("c", "promises misses_primary above=5 promise=6:b wal=5:0/5001");
    EXPECT_TRUE(loss.decide().actions.empty());
    loss.says("c", "promises misses_primary above=5 promise=6:c wal=5:0/5000");
    EXPECT_EQ(loss.decide().wish.kind, LeaseWishKind::none) << "another one has it";
}

TEST(Promises, LetItLeadAtOnce) {
    Loss loss;
    loss.ask(6);
    loss.says("c", "promises misses_primary above=5 promise=6:b wal=5:0/5000");
    loss.view.lease->term = 6;
    loss.view.lease->valid_until = start + 7s;
    EXPECT_EQ(loss.decide().actions, (std::vector{Action{ActionKind::promote, called("b"), {}}}));
}

TEST(Promises, AreGivenToACandidateWithNoLessWal) {
    Loss loss;
    loss.says("c", "promises misses_primary above=7 promise=7:c wal=5:0/5000");
    EXPECT_EQ(loss.decide().promises, (Promise{7, called("c")}));
    loss.says("c", "promises misses_primary above=7 promise=7:c wal=5:0/4FFF");
    EXPECT_EQ(loss.decide().promises, (Promise{8, called("b")})) << "it asks itself";
    loss.says("c", "promises misses_primary above=7 promise=7:c wal=5:0/5000");
    loss.ask(7);
    EXPECT_NE(loss.decide().promises, (Promise{7, called("c")})) << "that term is its own";
}

TEST(Promises, OfTwoCandidatesWithOneTermTheLaterOneWaits) {
    Loss loss;
    loss.ask(6);
    const auto waits_beside = [&](const std::string& status) {
        loss.b().rules[agent_session(called("a"))] = "quorum | promises " + status;
        return !loss.decide().promises;
    };
    loss.says("c", "promises misses_primary above=6 promise=6:c wal=5:0/5000");
    EXPECT_FALSE(waits_beside("above=6"));
    EXPECT_TRUE(waits_beside("misses_primary above=6 promise=6:a wal=5:0/5000"));

    loss.a().took = 10ms;
    loss.view.at = start + 459ms;
    EXPECT_TRUE(waits_beside("misses_primary above=7")) << "it is about to ask";
    loss.view.at += 1ms;
    EXPECT_FALSE(waits_beside("misses_primary above=7"));
}

TEST(Promises, AreStillAskedForWhileTheCandidatePrepares) {
    Loss loss;
    loss.ask(6);
    const auto asks_during = [](Loss during, const char* action) {
        during.state.operation = action;
        return during.decide().says.promise == Promise{6, called("b")};
    };
    EXPECT_TRUE(asks_during(loss, "detach"));
    EXPECT_TRUE(asks_during(loss, "set_sync_names"));
    EXPECT_FALSE(asks_during(loss, "rejoin"));

    std::array others{loss, loss, loss};
    others[0].state.promises_kept = false;
    others[1].state.asked_at = *loss.state.no_primary_since - 1ms;
    others[2].state.promise = Promise{6, called("c")};
    for (const auto& other : others) EXPECT_FALSE(asks_during(other, "detach"));
}

// Two candidates that ask in turn would take the promises from each other for ever.
TEST(Promises, AreAskedForAgainOnlyAfterAWhileWhereAnotherOneAsks) {
    Loss loss;
    loss.ask(6);
    loss.says("c", "promises misses_primary above=7 promise=7:c wal=5:0/4FFF");
    EXPECT_FALSE(loss.decide().promises);
    EXPECT_TRUE(loss.says_rule(Rule::rank_waits));
    loss.view.at = start + 400ms;  // 200 ms for each place in the order
    EXPECT_EQ(loss.decide().promises, (Promise{8, called("b")}));
    loss.view.at = start;
    loss.says("c", "promises misses_primary above=7 promise=7:a");
    EXPECT_EQ(loss.decide().promises, (Promise{8, called("b")})) << "c does not ask for itself";
    loss.says("c", "promises misses_primary above=5 promise=6:c wal=5:0/4FFF");
    EXPECT_EQ(loss.decide().promises, (Promise{7, called("b")})) << "neither is ahead";
    loss.says("c", "promises misses_primary above=7 promise=7:c wal=5:0/4FFF");
    loss.says("a", "promises misses_primary above=5 promise=6:b wal=5:0/5000");
    EXPECT_EQ(loss.decide().wish.promised, 6U) << "enough have promised already";
    loss.state.promise = Promise{7, called("c")};
    EXPECT_FALSE(loss.decide().wish.promised) << "b itself has promised more to c";
}

TEST(Promises, AreLeftToOthersByASickStandby) {
    Loss loss;
    const auto pass = [&](nanoseconds time) {
        loss.view.at = start + time;
        for (auto& node : loss.view.nodes) node.asked_at = loss.view.at;
    };
    loss.view.host->disk_error = "it is read-only";
    pass(1s);
    EXPECT_FALSE(loss.decide().promises);
    EXPECT_TRUE(loss.says_rule(Rule::leaves_lead_to_others));
    loss.ask(6);
    loss.view.lease->term = 6;
    loss.view.lease->locked_since = start;
    EXPECT_EQ(loss.decide().wish.kind, LeaseWishKind::none) << "it lets go what it has";
    loss.c().reach = Reach::refused;
    EXPECT_FALSE(loss.says_rule(Rule::leaves_lead_to_others)) << "it is the only one";
    loss.c().reach = Reach::accepting;
    pass(loss.policy.failover_after + loss.policy.primary_start_timeout);
    EXPECT_FALSE(loss.says_rule(Rule::leaves_lead_to_others));
}

// It would keep the votes from those who are well.
TEST(Promises, AreNotSoughtThroughABadNetwork) {
    Loss packets;
    packets.a().lossy = packets.c().lossy = 9;
    packets.c().reach = Reach::stalled;
    packets.c().last_contact = start;
    EXPECT_TRUE(packets.says_rule(Rule::leaves_lead_to_others)) << "c may be well, and out of its reach only";
    packets.state.by_promises = packets.policy.sync_strict = false;
    packets.view.lease->locked_since = start;
    EXPECT_EQ(packets.decide().wish.kind, LeaseWishKind::none) << "nor are free locks taken";
    packets.state.by_promises = packets.policy.sync_strict = true;
    packets.c().last_contact.reset();
    EXPECT_FALSE(packets.says_rule(Rule::leaves_lead_to_others)) << "c is gone";
}

TEST(Promises, AreAskedForWhileAStandbyIsTakenOver) {
    Loss loss;
    loss.ask(6);
    loss.state.operation = name_of(ActionKind::adopt);
    auto word = loss.decide().says;
    EXPECT_EQ(word.promise, (Promise{6, called("b")}));
    EXPECT_EQ(word.promotes, 0U);
    loss.state.operation = name_of(ActionKind::promote);
    EXPECT_EQ(loss.decide().says.promotes, 6U);
    loss.state.operation = name_of(ActionKind::follow);
    EXPECT_FALSE(loss.decide().says.promise);
    loss.state.operation = name_of(ActionKind::adopt);
    loss.a() = loss.c();
    loss.a().node = called("a");
    loss.a().role = Role::primary;
    EXPECT_FALSE(loss.decide().says.promise) << "there is a primary";
}

// b has promised to follow c.
struct Promised : Loss {
    Promised() {
        says("c", "promises misses_primary above=7 promise=7:c wal=5:0/5000");
        state.promise = Promise{7, called("c")};
        state.promised_at = start;
    }
    std::vector<Action> actions() const { return decide().actions; }
};
const std::vector<Action> turns{{ActionKind::follow, called("c"), std::string(has_no_less)}};
const std::vector<Action> cuts{{ActionKind::detach, called("b"), {}}};

TEST(Promises, TellThatThePrimaryIsMissedWhileNobodyLeads) {
    Promised loss;
    EXPECT_TRUE(loss.decide().says.misses);
    loss.c().role = Role::primary;
    loss.c().mark->term = 7;
    EXPECT_FALSE(loss.decide().says.misses);
}

TEST(Promises, TellOfWhichPromotionTheWalIs) {
    Promised loss;
    loss.b().upstream = Address{"c", 5432};
    const auto learn = [&] { loss.state = update_state(loss.state, loss.view, loss.policy); };
    loss.says("c", "promises misses_primary above=7 promotes=7 promise=7:c wal=5:0/5000");
    learn();
    loss.b().timeline = Timeline{3};
    learn();
    EXPECT_EQ(progress_of(loss.b(), loss.state), (Progress{7, Lsn{0x5000}})) << "the candidate says it still";
    loss.b().timeline = Timeline{2};
    loss.says("c", "promises misses_primary above=8 promotes=8 promise=8:c wal=5:0/5000");
    learn();
    loss.b().timeline = Timeline{3};
    EXPECT_EQ(progress_of(loss.b(), loss.state), (Progress{8, Lsn{0x5000}})) << "it came to that only later";
}

TEST(Promises, TurnTheStandbyToTheCandidate) {
    Promised loss;
    EXPECT_EQ(loss.actions(), turns);
    EXPECT_EQ(loss.decide().says.promise, (Promise{7, called("c")}));
    EXPECT_FALSE(loss.decide().says.reached) << "the old stream has not ended";
    loss.b().upstream = Address{"c", 5432};
    loss.b().wal_receiver = WalReceiver{"streaming", "a", 5432, {}, Timeline{2}, 1s};
    EXPECT_FALSE(update_state(loss.state, loss.view, loss.policy).cut_for) << "it is only told to turn";
    loss.b().wal_receiver->sender_host = "c";
    loss.state = update_state(loss.state, loss.view, loss.policy);
    loss.state.promises_kept = true;
    EXPECT_EQ(loss.state.cut_for, 7U);
    EXPECT_EQ(loss.decide().says.reached, (Progress{5, Lsn{0x5000}}));
    EXPECT_TRUE(loss.actions().empty());
    loss.b().wal_receiver.reset();
    EXPECT_TRUE(loss.decide().says.reached) << "the candidate is being promoted";
    loss.b().upstream = Address{"a", 5432};
    EXPECT_FALSE(loss.decide().says.reached) << "somebody has pointed it at the old primary";
}

TEST(Promises, CutTheStreamWhereItsWalMayBeOfAnotherPromotion) {
    Promised loss;
    loss.says("c", "promises misses_primary above=7 promise=7:c wal=6:0/5000");
    EXPECT_EQ(loss.actions(), cuts);
    loss.says("c", "promises misses_primary above=7 promise=7:c wal=5:0/4FFF");
    EXPECT_EQ(loss.actions(), cuts) << "it has more";
    loss.says("c", "promises misses_primary above=7 promise=7:c wal=5:0/5000");
    loss.c().timeline = Timeline{3};
    EXPECT_EQ(loss.actions(), cuts);
    loss.c().timeline = Timeline{2};
    loss.c().mark->id = "another";
    EXPECT_EQ(loss.actions(), cuts);
    loss.c().mark = the_mark;
    EXPECT_EQ(loss.actions(), turns);
    loss.state.not_before["follow"] = start - 1s;
    EXPECT_EQ(loss.actions(), cuts) << "it was tried, and failed";
}

TEST(Promises, LetADetachedStandbyFollowTheCandidateAtOnce) {
    Promised loss;
    loss.b().detached = true;
    loss.b().upstream.reset();
    loss.state.cut_for = 7;
    EXPECT_EQ(loss.decide().says.reached, (Progress{5, Lsn{0x5000}}));
    EXPECT_EQ(loss.actions(), (std::vector{Action{ActionKind::follow, called("c"), {}}}))
        << "the first commit waits for a standby";
    loss.state.promised_at = start - 3s;
    EXPECT_TRUE(loss.decide().promises) << "the candidate had its time";
}

TEST(Promises, DoNotWaitForALostHost) {
    Loss loss;
    loss.view.at = start + 10s;
    loss.b().asked_at = loss.c().asked_at = loss.view.at;
    const auto waits = [&] {
        const auto reasons = elect(loss.view, loss.state, loss.policy).reasons;
        return std::ranges::find(reasons, Rule::observation_stale, &Reason::rule) != reasons.end();
    };
    for (const auto reach : {Reach::stalled, Reach::silent}) {
        loss.a().reach = reach;
        EXPECT_FALSE(waits());
    }
    loss.state.by_promises = false;
    EXPECT_TRUE(waits());
}

TEST(Promises, GoByThePromotionThatTheWalIsOf) {
    Loss loss;
    loss.c().received = loss.c().replayed = Lsn{0x4000};
    loss.says("c", "promises misses_primary above=5 promise=7:a wal=6:0/4000");
    EXPECT_EQ(elect(loss.view, loss.state, loss.policy).winner, called("c"));
    loss.state.by_promises = false;
    EXPECT_EQ(elect(loss.view, loss.state, loss.policy).winner, called("b"));
}

// Others decide about the votes only when they know who is to lead.
TEST(Promises, KeepTheVotesInHandUntilAnotherOneIsKnownToBeBetter) {
    Loss loss;
    loss.ask(6);
    loss.view.lease->term = 6;
    loss.view.lease->locked_since = start;
    loss.c().asked_at = start - 1s;
    EXPECT_EQ(loss.decide().wish.kind, LeaseWishKind::seek) << "c must be looked at again";
    loss.c().asked_at = start;
    loss.c().received = Lsn{0x6000};
    EXPECT_EQ(loss.decide().wish.kind, LeaseWishKind::none);
}

TEST(Promises, GetTheVotesBeforeTheStreamsHaveEnded) {
    Loss loss;
    loss.ask(6);
    loss.view.lease->term = 6;
    loss.view.lease->valid_until = start + 7s;
    loss.says("c", "promises misses_primary above=5 promise=6:b");
    EXPECT_EQ(loss.decide().wish.promised, 6U);
    EXPECT_TRUE(loss.decide().actions.empty());
}

TEST(Promises, AreNotGivenWhileTheOwnServerMayStillBePromoted) {
    Loss loss;
    loss.says("c", "promises misses_primary above=9 promise=9:c wal=5:0/5000");
    loss.state.promotes = Promoted{Timeline{2}, 8, 77};
    EXPECT_NE(loss.decide().promises, (Promise{9, called("c")}));
    loss.state.promotes->only_planned = true;
    EXPECT_EQ(loss.decide().promises, (Promise{9, called("c")}));
    loss.state.promotes = Promoted{Timeline{2}, 8, 76};
    EXPECT_EQ(loss.decide().promises, (Promise{9, called("c")})) << "that server has ended";
}

TEST(Promises, AreKeptAgainstAnOlderPrimary) {
    Loss loss;
    loss.a().reach = Reach::accepting;
    loss.a().role = Role::primary;
    loss.a().timeline = Timeline{2};
    loss.a().mark = the_mark;
    EXPECT_EQ(leading(loss.view, loss.state, loss.policy).size(), 1U);
    loss.state.promise = Promise{6, called("c")};
    EXPECT_TRUE(leading(loss.view, loss.state, loss.policy).empty());
    loss.a().mark->term = 6;
    EXPECT_EQ(leading(loss.view, loss.state, loss.policy).size(), 1U);
    loss.a().mark->timeline = Timeline{1};
    EXPECT_EQ(leading(loss.view, loss.state, loss.policy).size(), 1U) << "its mark is still to come";
    loss.state.by_promises = false;
    loss.a().mark = the_mark;
    EXPECT_EQ(leading(loss.view, loss.state, loss.policy).size(), 1U);
}

TEST(Promises, AreForAllOrForNobody) {
    Loss loss;
    loss.state.by_promises = false;
    loss.says("a", "can_promise");
    loss.says("c", "can_promise");
    EXPECT_TRUE(elects_by_promises(loss.state, loss.view, loss.policy));
    loss.says("c", "");
    EXPECT_FALSE(elects_by_promises(loss.state, loss.view, loss.policy)) << "c has an older version";
    loss.b().rules.erase(agent_session(called("a")));
    loss.says("c", "can_promise");
    EXPECT_FALSE(elects_by_promises(loss.state, loss.view, loss.policy)) << "nobody knows what a can";
    loss.says("a", "can_promise");
    loss.says("c", "unsure");
    EXPECT_FALSE(elects_by_promises(loss.state, loss.view, loss.policy)) << "its server has not answered yet";
    loss.state.by_promises = true;
    EXPECT_TRUE(elects_by_promises(loss.state, loss.view, loss.policy)) << "it is no reason to give up";
    loss.state.by_promises = false;
    loss.b().rules.erase(agent_session(called("a")));
    loss.says("c", "promises");
    EXPECT_TRUE(elects_by_promises(loss.state, loss.view, loss.policy)) << "c has seen all";
    loss.policy.sync_strict = false;
    EXPECT_FALSE(elects_by_promises(loss.state, loss.view, loss.policy));
    loss.policy.sync_strict = true;
    loss.b().server_version = 120000;
    EXPECT_FALSE(elects_by_promises(loss.state, loss.view, loss.policy));
}

TEST(Promises, NeedAMajorityOfMoreThanTwoNodes) {
    Loss loss;
    EXPECT_EQ(promises_needed(loss.view, loss.state, loss.policy), 2);
    loss.policy.sync_count = 2;
    loss.state.last_sync_names = R"(ANY 2 ("b", "c"))";
    loss.b().synchronous_standby_names = loss.c().synchronous_standby_names = loss.state.last_sync_names;
    EXPECT_EQ(promises_needed(loss.view, loss.state, loss.policy), 2)
        << "one would do, but two could have the same term";
    loss.policy.nodes.pop_back();
    loss.policy.sync_count = 1;
    EXPECT_EQ(promises_needed(loss.view, loss.state, loss.policy), 1);
}

TEST(Promises, AreLostToANodeWithWalOfALaterTerm) {
    Loss loss;
    EXPECT_EQ(lost_to_promises(loss.b(), loss.view, loss.policy), 0);
    loss.c().mark->term = the_mark.term + 1;
    EXPECT_EQ(lost_to_promises(loss.b(), loss.view, loss.policy), 1);
}

}  // namespace
}  // namespace pgcm::failover
