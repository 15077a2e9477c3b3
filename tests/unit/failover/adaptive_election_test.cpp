// The standby of two nodes: when the third voter's promise elects it, and what commands and alerts say of that.
#include "failover/alerts.hpp"
#include "failover/crash_recovery.hpp"
#include "failover/elect.hpp"
#include "failover/maintenance.hpp"
#include "failover/manual_checks.hpp"
#include "failover/outlook.hpp"
#include "failover/readiness.hpp"
#include "failover/rules.hpp"
#include "two_nodes.hpp"

namespace pgcm::failover::adaptive_election_test {

struct StandbyOfTwo : TwoNodes {
    StandbyOfTwo() : TwoNodes("b") {}

    void lose_primary() {
        lose(a());
        b().wal_receiver.reset();
        b().vote.emplace();
    }
    void ask_for_term_6() {
        lose_primary();
        ASSERT_EQ(decide().promises, (Promise{6, called("b")}));
        state.asked = 6;
        state.asked_at = view.at;
    }
    void restart_primary_as_standby() {
        a() = standby("a");
        a().received = a().replayed = Lsn{wal_end.value - 1};
    }
    void record_everywhere(const SyncRecord& known) {
        know(known);
        for (const auto* name : {"a", "b"}) publish(name, known);
    }
    std::optional<Alert> alert(AlertCode code) const {
        const auto alerts = assess(view, policy);
        const auto found = std::ranges::find(alerts, code, &Alert::code);
        return found == alerts.end() ? std::nullopt : std::optional{*found};
    }
    LossOutlook without(std::string_view node) const { return outlook_without(called(node), view, policy); }
};

TEST_F(StandbyOfTwo, NeedsThePromiseOfTheThirdVoterBeforeItTakesTheLease) {
    ask_for_term_6();
    EXPECT_EQ(decide().records, to_write(out_of_sync, 6));
    EXPECT_EQ(decide().wish.kind, LeaseWishKind::none);
    EXPECT_EQ(decide().actions, nothing);

    know(record(out_of_sync, "b", 6, 4), RecordStatus::written);
    EXPECT_FALSE(decide().records);
    EXPECT_EQ(decide().wish.promised, 6);
    EXPECT_EQ(decide().actions, sets_names(""));

    state.operation = "set_sync_names";
    EXPECT_EQ(decide().wish.promised, 6);
    state.operation = "detach";
    EXPECT_EQ(decide().wish.kind, LeaseWishKind::none);

    state.operation.reset();
    b().synchronous_standby_names = "";
    view.lease->term = 6;
    view.lease->valid_until = view.at + policy.lease_ttl;
    EXPECT_EQ(decide().actions.at(0).kind, ActionKind::promote);
}

TEST_F(StandbyOfTwo, UnderStrictDoesNotOutbidASuccessorThatItCannotReach) {
    ask_for_term_6();
    auto& vote = view.witnesses.front().vote;
    vote = Vote{.holder = called("a"), .term = 7, .silent = policy.lease_ttl};
    const auto yields = [&] {
        const auto decision = decide();
        const bool says_so = std::ranges::count(decision.reasons, Rule::lease_held_elsewhere, &Reason::rule) > 0;
        EXPECT_FALSE(says_so && decision.promises);
        return says_so;
    };
    know(record(out_of_sync, "b", 6, 4), RecordStatus::written);
    state.last_primary = called("b");
    EXPECT_FALSE(yields()) << "the sync record decides";

    policy.sync_adaptive = false;
    state.record_status = RecordStatus::unknown;
    EXPECT_TRUE(yields());
    state.last_primary = called("a");
    EXPECT_FALSE(yields()) << "that is the lost primary";
    state.last_primary = called("b");
    vote->term = 6;
    EXPECT_FALSE(yields());
    vote->term = 7;
    *vote->silent += 1ms;
    EXPECT_FALSE(yields());
    vote->silent = 0ms;
    restart_primary_as_standby();
    EXPECT_FALSE(yields());
}

TEST_F(StandbyOfTwo, SeeksNoLeaseWithLocksThatHaveNoTerm) {
    lose_primary();
    state.asked = view.lease->term = 0;
    view.lease->locked_since = view.at;
    EXPECT_EQ(decide().wish.kind, LeaseWishKind::none);
}

TEST_F(StandbyOfTwo, LosesNoTimeWithAWitnessThatDoesNotKeepTheRecord) {
    policy.witnesses.push_back(called("x"));
    auto other = view.witnesses.front();
    other.node = called(other.host = "x");
    view.witnesses.push_back(other);
    EXPECT_EQ(without("x").outage, 0ms);
}

TEST_F(StandbyOfTwo, CountsOnlyItsOwnLatestWriteForThisTerm) {
    ask_for_term_6();
    for (const auto& [known, status] : {std::pair{record(out_of_sync, "b", 6, 4), RecordStatus::current},
                                        std::pair{record(out_of_sync, "b", 5, 4), RecordStatus::written},
                                        std::pair{record(unverified, "b", 6, 4), RecordStatus::written}}) {
        know(known, status);
        EXPECT_EQ(promises_needed(view, state, policy), 2);
        state.operation = "set_sync_names";
        EXPECT_EQ(decide().wish.kind, LeaseWishKind::none);
    }
}

TEST_F(StandbyOfTwo, PreparesToWaitAgainWhenThePrimaryIsBack) {
    state.asked = 6;
    know(record(out_of_sync, "b", 6, 4), RecordStatus::written);
    b().synchronous_standby_names = "";
    EXPECT_EQ(decide().actions, sets_names(names_of_b));
}

TEST_F(StandbyOfTwo, ForgetsAPromotionThatNeverCameOnceTheRecordIsLost) {
    const auto is_bound = [&](int postmaster_pid, Timeline from = Timeline{2}) {
        state.promotes = Promoted{from, 6, postmaster_pid};
        return update_state(state, view, policy).promotes.has_value();
    };
    EXPECT_TRUE(is_bound(76));
    state.record_status = RecordStatus::lost;
    EXPECT_FALSE(is_bound(76));
    EXPECT_TRUE(is_bound(77));
    EXPECT_TRUE(is_bound(0));
    EXPECT_TRUE(is_bound(76, Timeline{1}));
    policy.sync_adaptive = false;
    EXPECT_TRUE(is_bound(76));
    policy.sync_adaptive = true;

    b().wal_receiver->status = "starting";
    EXPECT_TRUE(is_bound(76));
    b().wal_receiver.reset();
    EXPECT_TRUE(is_bound(76));
}

TEST_F(StandbyOfTwo, AsksForATermAboveThatOfTheRecord) {
    ask_for_term_6();
    know(record(in_sync, "a", 8, 4));
    EXPECT_EQ(decide().promises, (Promise{9, called("b")}));
}

TEST_F(StandbyOfTwo, IsNotElectedWhileItIsOutOfSyncOrTheRecordIsInDoubt) {
    lose_primary();
    know(record(out_of_sync, "a", 5, 4));
    EXPECT_TRUE(gives(Rule::out_of_sync));
    EXPECT_FALSE(decide().promises);

    know(record(unverified, "a", 5, 4));
    EXPECT_TRUE(gives(Rule::sync_record_missing));
    know(record(in_sync), RecordStatus::lost);
    EXPECT_TRUE(gives(Rule::sync_record_missing));

    know(record(out_of_sync, "b", 5, 4));
    EXPECT_TRUE(decide().promises) << "it was the one that wrote alone";
}

TEST_F(StandbyOfTwo, WritesOnlyAfterAnAnswer) {
    ask_for_term_6();
    state.record_status = RecordStatus::unknown;
    EXPECT_FALSE(decide().records);
}

TEST_F(StandbyOfTwo, PrefersThePromiseOfTheOtherNodeWhichNeedsNoRecord) {
    ask_for_term_6();
    restart_primary_as_standby();
    pass(999ms);
    EXPECT_FALSE(decide().records);
    pass(1ms);
    EXPECT_TRUE(decide().records);

    know(record(out_of_sync, "a", 5, 4));
    EXPECT_FALSE(decide().records);
    EXPECT_EQ(decide().wish.kind, LeaseWishKind::none);
    publish("a", std::nullopt, " promise=6:b wal=5:0/4000");
    EXPECT_EQ(decide().wish.promised, 6);
    EXPECT_EQ(decide().actions, nothing) << "its commits will wait for that node";

    lose(a(), Reach::refused);
    EXPECT_EQ(decide().wish.promised, 0);
    publish("a", std::nullopt, " promise=6:b wal=5:0/4000 repairing");
    EXPECT_EQ(decide().wish.promised, 6);
}

TEST_F(StandbyOfTwo, KeepsWaitingForTheOtherNodeWhileTheClusterBecomesStrict) {
    policy.sync_degrade_after = Policy::never;
    ask_for_term_6();
    EXPECT_EQ(decide().records, to_write(in_sync, 6));
    know(record(out_of_sync, "b", 6, 4), RecordStatus::written);
    EXPECT_EQ(decide().actions, nothing);
}

TEST_F(StandbyOfTwo, TrustsTheRecordOfThePrimaryThatItStreamsFrom) {
    publish("a", record(in_sync, "a", 5, 4));
    (void)decide();
    EXPECT_EQ(state.record_status, RecordStatus::current);

    auto replaced = record(unverified);
    replaced.id += 1;
    publish("a", replaced);
    const auto receiver = std::exchange(b().wal_receiver, std::nullopt);
    a().replicas->clear();
    (void)decide();
    EXPECT_EQ(state.sync_record, record(in_sync));

    b().wal_receiver = receiver;
    const auto stored = durable_part(state);
    (void)decide();
    EXPECT_EQ(state.sync_record, replaced);
    EXPECT_EQ(state.record_status, RecordStatus::unknown);
    EXPECT_FALSE(keeps_promises(stored, state));
    EXPECT_EQ(durable_part(state).sync_record, replaced);

    publish("a", std::nullopt);
    EXPECT_EQ(decide().says.record, replaced);
    state.promises_kept = false;
    EXPECT_FALSE(decide().says.record);

    state.sync_record.reset();
    publish("a", replaced);
    (void)decide();
    EXPECT_EQ(state.sync_record, replaced);

    view.local.reset();
    EXPECT_EQ(update_state(state, view, policy).sync_record, replaced);
}

TEST_F(StandbyOfTwo, ACommandGoesByTheNewestVersionThatAnAgentPublishes) {
    const auto trusted_by_b = [&](const State& known) { return record_trusted_by(called("b"), view, known, policy); };
    publish("a", record(out_of_sync, "a", 5, 4));
    EXPECT_EQ(trusted_by_b({}), record(out_of_sync, "a", 5, 4));
    publish("a", record(out_of_sync, "a", 5, 2));
    EXPECT_EQ(trusted_by_b({}), record(in_sync));

    state.record_status = RecordStatus::lost;
    EXPECT_EQ(record_trusted_by(called("a"), view, state, policy), record(in_sync));
    publish("b", std::nullopt);
    EXPECT_FALSE(trusted_by_b({}));
}

TEST_F(StandbyOfTwo, IsNoTargetOfASwitchoverWhileItIsOutOfSync) {
    EXPECT_EQ(against_switchover(view, state, policy, called("b")), Reasons{});
    record_everywhere(record(out_of_sync));
    EXPECT_EQ(against_switchover(view, state, policy, called("b")).at(0).rule, Rule::out_of_sync);
    lose(b());
    const auto against_lost = against_switchover(view, state, policy, called("b"));
    EXPECT_EQ(std::ranges::count(against_lost, Rule::out_of_sync, &Reason::rule), 0) << "the first cause is enough";
}

TEST_F(StandbyOfTwo, TakesOverFromALongCrashRecovery) {
    policy.on_crash = OnCrash::automatic;
    view.host->redo = Lsn{1};
    lose(a(), Reach::refused);
    EXPECT_FALSE(restarts_after_crash(view, state, policy));
    publish("b", std::nullopt, " sick=disk_hangs");
    EXPECT_TRUE(restarts_after_crash(view, state, policy));
}

TEST_F(StandbyOfTwo, MayBeInMaintenance) {
    EXPECT_EQ(against_maintenance(view, policy, called("b")), "");
    EXPECT_TRUE(rules_of(policy).ends_with(" cluster.durability=adaptive"));
}

TEST_F(StandbyOfTwo, AnyOneVoterMayFailWhileItIsInSync) {
    EXPECT_EQ(configured_tolerance(policy), 1);
    EXPECT_EQ(without("a").primary, called("b"));
    EXPECT_EQ(without("a").outage, expected_failover(policy, true, 0ms));
    view.witnesses[0].round_trip = 10ms;
    EXPECT_EQ(without("b").outage, policy.suspect_after + 40ms);
    EXPECT_EQ(without("w").outage, 0ms);

    policy.sync_degrade_after = Policy::never;
    EXPECT_EQ(configured_tolerance(policy), 0);
    EXPECT_EQ(without("b").reasons.at(0).rule, Rule::commits_would_wait);
}

TEST_F(StandbyOfTwo, NeitherNodeMayFailWithoutAVerifiedRecord) {
    record_everywhere(record(unverified));
    EXPECT_EQ(without("a").reasons.at(0).rule, Rule::sync_record_missing);
    EXPECT_EQ(without("b").reasons.at(0).rule, Rule::commits_would_wait);
    publish("a", std::nullopt);
    EXPECT_EQ(without("b").reasons.at(0).rule, Rule::commits_would_wait);
}

TEST_F(StandbyOfTwo, AnAlertNamesWhatAForcedPromotionWouldLose) {
    EXPECT_FALSE(alert(AlertCode::out_of_sync));

    record_everywhere(record(out_of_sync));
    a().written = Lsn{wal_end.value + 100};
    Facts facts{{"primary", "a"}, {"since", format_time(WallTime{60s})}, {"lsn", "0/5000000"}, {"lag_bytes", 100}};
    EXPECT_EQ(alert(AlertCode::out_of_sync), (Alert{AlertCode::out_of_sync, Severity::warning, called("b"), facts}));

    const auto primary = a();
    lose_primary();
    publish("a", std::nullopt);
    facts.pop_back();
    EXPECT_EQ(alert(AlertCode::out_of_sync).value().facts, facts);

    a() = primary;
    lose(b());
    facts.pop_back();
    EXPECT_EQ(alert(AlertCode::out_of_sync).value().facts, facts);
}

TEST_F(StandbyOfTwo, TheElectionIsBlockedOnlyWithoutTheThirdVotersPromise) {
    lose_primary();
    EXPECT_FALSE(assess_election(view, policy));
    record_everywhere(record(out_of_sync));
    EXPECT_EQ(assess_election(view, policy).value().node, called("b"));

    policy.sync_adaptive = false;
    publish("b", record(in_sync, "a", 5, 4), " abstains");
    EXPECT_TRUE(assess_election(view, policy)) << "a record from before helps no strict cluster";
}

}  // namespace pgcm::failover::adaptive_election_test
