// The primary of two nodes: when it stops waiting for its standby, and when that counts again.
#include "failover/invariants.hpp"
#include "two_nodes.hpp"

namespace pgcm::failover::adaptive_primary_test {

struct PrimaryOfTwo : TwoNodes {
    PrimaryOfTwo() : TwoNodes("a") {
        view.lease->term = mark.term;
        view.lease->valid_until = start + 1h;
    }
    void be_alone() {
        know(record(out_of_sync));
        a().synchronous_standby_names = "";
    }
    std::vector<Action> verifies() const { return {{ActionKind::verify_sync, called("b"), names_of_a}}; }
};

TEST_F(PrimaryOfTwo, LeavesARecordThatIsTrue) {
    EXPECT_EQ(decide().actions, nothing);
    EXPECT_FALSE(decide().records);
    EXPECT_FALSE(gives(Rule::continues_alone));
}

TEST_F(PrimaryOfTwo, RecordsALostStandbyBeforeItStopsWaiting) {
    lose(b());
    EXPECT_EQ(decide().records, to_write(out_of_sync));
    EXPECT_EQ(decide().actions, nothing);
    EXPECT_TRUE(gives(Rule::sync_record_changes));
    EXPECT_FALSE(gives(Rule::sync_strict_holds));

    know(record(out_of_sync), RecordStatus::written);
    EXPECT_EQ(decide().actions, sets_names(""));
    EXPECT_FALSE(decide().records);
    EXPECT_TRUE(gives(Rule::continues_alone));
    EXPECT_FALSE(gives(Rule::sync_strict_holds));
}

TEST_F(PrimaryOfTwo, SoonRepeatsWhatCommitsAndTheNextFailoverWaitFor) {
    for (const auto* action : {"set_sync_names", "verify_sync"}) {
        state.not_before[action] = view.at + 5min;
        EXPECT_EQ(update_state(state, view, policy).not_before.at(action), view.at + 4s) << action;
    }
}

// A write that says the opposite may still be on its way.
TEST_F(PrimaryOfTwo, ReliesOnlyOnItsOwnLatestWriteOfThisTerm) {
    lose(b());
    auto again = to_write(out_of_sync);
    again.since = record(out_of_sync).since;
    for (const auto& [known, status] : {std::pair{record(out_of_sync), RecordStatus::current},
                                        std::pair{record(out_of_sync, "a", 4), RecordStatus::written}}) {
        know(known, status);
        EXPECT_EQ(decide().actions, nothing);
        EXPECT_EQ(decide().records, again);
    }
    for (const auto& known : {record(in_sync), record(out_of_sync, "b", 4)}) {
        know(known, RecordStatus::written);
        EXPECT_EQ(decide().records, to_write(out_of_sync));
    }
}

TEST_F(PrimaryOfTwo, KeepsWaitingWithoutAVerifiedRecordThatItCanReach) {
    lose(b());
    for (const auto& [known, status] :
         {std::pair{record(unverified), RecordStatus::written}, std::pair{record(in_sync), RecordStatus::unknown}}) {
        know(known, status);
        EXPECT_FALSE(decide().records);
        EXPECT_TRUE(gives(Rule::sync_strict_holds));
    }
}

TEST_F(PrimaryOfTwo, WritesNothingWithoutItsMarker) {
    a().mark.reset();
    know(record(in_sync, "b", 4));
    lose(b());
    EXPECT_FALSE(decide().records);
    EXPECT_TRUE(gives(Rule::sync_strict_holds));
    state.record_status = RecordStatus::lost;
    EXPECT_FALSE(decide().records);
}

TEST_F(PrimaryOfTwo, GivesARunningStandbyTimeToBeginItsStream) {
    a().replicas->clear();
    b().wal_receiver.reset();
    EXPECT_EQ(decide().look_again_at, view.at + policy.suspect_after);
    pass(policy.suspect_after - 1ms);
    EXPECT_FALSE(decide().records);
    pass(1ms);
    EXPECT_EQ(decide().records, to_write(out_of_sync));
    EXPECT_GT(decide().look_again_at, view.at + 1min);
}

TEST_F(PrimaryOfTwo, GivesUpAStandbyThatStreamsButConfirmsNothing) {
    a().commit_wait = policy.sync_degrade_after;
    EXPECT_FALSE(decide().records);
    *a().commit_wait += 1ms;
    EXPECT_EQ(decide().records, to_write(out_of_sync));
}

TEST_F(PrimaryOfTwo, WaitsForItsStandbyAgainOnceThatHasCaughtUp) {
    be_alone();
    EXPECT_EQ(decide().actions, sets_names(names_of_a));
    EXPECT_FALSE(gives(Rule::continues_alone));

    a().written = Lsn{wal_end.value + (16 << 20)};
    EXPECT_EQ(decide().actions, sets_names(names_of_a));
    a().written->value += 1;
    EXPECT_EQ(decide().actions, nothing);
    EXPECT_TRUE(gives(Rule::continues_alone));

    a().written = wal_end;
    b().received = b().replayed = Lsn{wal_end.value - 1};
    EXPECT_EQ(decide().actions, nothing) << "it has not got beyond the commit that it held up";

    b().received = wal_end;
    a().replicas->front().state = "catchup";
    EXPECT_EQ(decide().actions, nothing);

    a().replicas->front().state = "streaming";
    b().received = b().replayed = std::nullopt;
    state.sync_record.reset();
    state.record_status = RecordStatus::unknown;
    a().written = Lsn{1};
    EXPECT_EQ(decide().actions, nothing);

    b().received = wal_end;
    EXPECT_EQ(decide().actions, sets_names(names_of_a));
    a().replicas->clear();
    b().wal_receiver.reset();
    EXPECT_EQ(decide().actions, nothing);
}

TEST_F(PrimaryOfTwo, WaitsForItsStandbyAgainWhileASwitchoverIsUnanswered) {
    be_alone();
    const auto later = view.taken_at + 1min;  // the clock went back after the request
    a().switchover = SwitchoverRequest{"id", a().node, b().node, *a().timeline, "alice", later, later + 1min, ""};
    EXPECT_TRUE(gives(Rule::switchover_asked));
    EXPECT_EQ(decide().actions, sets_names(names_of_a));
}

TEST_F(PrimaryOfTwo, RestoresNamesThatSomebodyHasEmptied) {
    a().synchronous_standby_names = "";
    lose(b());
    EXPECT_EQ(decide().actions, sets_names(names_of_a));
    know(record(out_of_sync, "b", 4));
    EXPECT_EQ(decide().actions, sets_names(names_of_a));
    know(record(unverified));
    EXPECT_EQ(decide().actions, nothing);
}

TEST_F(PrimaryOfTwo, VerifiesTheStandbyBeforeItRecordsItInSync) {
    for (const auto sync : {out_of_sync, unverified}) {
        know(record(sync));
        state.standby_verified = false;
        EXPECT_EQ(decide().actions, verifies());
        EXPECT_FALSE(decide().records);

        state.standby_verified = true;
        EXPECT_EQ(decide().actions, nothing);
        EXPECT_EQ(decide().records, to_write(in_sync));
    }

    a().synchronous_standby_names = "";
    (void)decide();
    EXPECT_FALSE(state.standby_verified);
}

TEST_F(PrimaryOfTwo, VerifiesOnlyAStandbyThatHasCaughtUpAndTrustsTheRecord) {
    know(record(out_of_sync), RecordStatus::unknown);
    EXPECT_EQ(decide().actions, nothing);

    know(record(out_of_sync));
    a().synchronous_standby_names = "*";
    EXPECT_EQ(decide().actions, sets_names(names_of_a));

    a().synchronous_standby_names = names_of_a;
    b().received = b().replayed = Lsn{wal_end.value - 1};
    EXPECT_EQ(decide().actions, nothing);
    know(record(out_of_sync, "b", 4));
    EXPECT_EQ(decide().actions, verifies()) << "that position is of another timeline";

    publish("b", std::nullopt);
    EXPECT_EQ(decide().actions, nothing);
    auto other = record(in_sync);
    other.id += 1;
    publish("b", other);
    EXPECT_EQ(decide().actions, nothing);
}

TEST_F(PrimaryOfTwo, ReplacesALostRecordAtOnceAndStaysAlone) {
    be_alone();
    lose(b());
    state.record_status = RecordStatus::lost;
    EXPECT_EQ(decide().records, to_write(unverified));
    EXPECT_EQ(decide().actions, nothing);
    EXPECT_FALSE(decide().says.record);
}

TEST_F(PrimaryOfTwo, IsFencedByTheRecordOfALaterTerm) {
    state.by_promises = false;
    publish("b", std::nullopt);
    for (const auto& known : {record(out_of_sync, "b", 5), record(in_sync, "a", 6)}) {
        know(known);
        EXPECT_FALSE(gives(Rule::standbys_parted));
    }
    know(record(out_of_sync, "b", 6));
    EXPECT_EQ(decide().actions, std::vector{the_fence});
}

TEST_F(PrimaryOfTwo, HasNoSuccessorOnceTheThirdVoterHasAcceptedItsWrite) {
    be_alone();
    lose(b());
    state.serving_since = state.found_since = start;
    (void)decide();
    EXPECT_TRUE(state.found_since);
    state.record_status = RecordStatus::written;
    (void)decide();
    EXPECT_FALSE(state.found_since);
}

TEST_F(PrimaryOfTwo, NeverCommitsAloneWhileTheClusterBecomesStrict) {
    policy.sync_degrade_after = Policy::never;
    lose(b());
    EXPECT_FALSE(decide().records);
    be_alone();
    EXPECT_EQ(decide().actions, sets_names(names_of_a));
}

TEST_F(PrimaryOfTwo, ForgetsTheRecordUnderOtherRules) {
    policy.sync_adaptive = false;
    be_alone();
    state.record_status = RecordStatus::lost;
    lose(b());
    EXPECT_FALSE(decide().records);
    EXPECT_EQ(decide().actions, sets_names(names_of_a));
    EXPECT_FALSE(state.sync_record);
}

TEST_F(PrimaryOfTwo, LetsSubscribersGoOnWhileItCommitsAlone) {
    const auto releases = [&] {
        return std::ranges::count(decide().actions, ActionKind::set_standby_slots, &Action::kind) > 0;
    };
    a().failover_slots = {{"sub", false, true}};
    a().synchronized_standby_slots = "pgcm_b";
    lose(b());
    (void)decide();
    pass(policy.sync_degrade_after);
    EXPECT_FALSE(releases());
    be_alone();
    EXPECT_TRUE(releases());
    policy.sync_degrade_after = 1h;
    EXPECT_TRUE(releases()) << "a new primary commits alone at once";
    policy.sync_adaptive = false;
    EXPECT_FALSE(releases());
}

TEST_F(PrimaryOfTwo, EmptyNamesMustBeInEffectBeforeItWaitsAgain) {
    const auto needs_proof = [&](const Action& action) { return ends_committing_alone(action, view, policy); };
    const auto wait_again = sets_names(names_of_a).front();
    EXPECT_FALSE(needs_proof(wait_again));

    a().synchronous_standby_names = "";
    EXPECT_TRUE(needs_proof(wait_again));
    EXPECT_FALSE(needs_proof(sets_names("").front()));
    EXPECT_FALSE(needs_proof({ActionKind::set_standby_slots, view.local, "pgcm_b"}));

    a().role = Role::standby;
    EXPECT_FALSE(needs_proof(wait_again));
    a().role = Role::primary;
    policy.sync_adaptive = false;
    EXPECT_FALSE(needs_proof(wait_again));
}

TEST_F(PrimaryOfTwo, ADecisionToStopWaitingWithoutTheRecordIsABug) {
    Decision decision;
    decision.actions = sets_names("");
    EXPECT_DEATH(assert_invariants(view, state, policy, decision), "");
    know(record(out_of_sync), RecordStatus::written);
    assert_invariants(view, state, policy, decision);
}

}  // namespace pgcm::failover::adaptive_primary_test
