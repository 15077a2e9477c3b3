#include "script.hpp"
#include "upgrade/participant.hpp"

namespace pgcm::scripted {
namespace {

struct UpgradeScript : Script {
    explicit UpgradeScript(const std::string& local) : Script(local) {
        record.operation = {.kind = OperationKind::upgrade, .title = "", .id = "id"};
        record.coordinator = named("a");
        record.old_copy.version = 15;
        record.new_copy.version = 17;
    }
    upgrade::UpgradeRecord record;
};

struct UpgradeTasks : upgrade::UpgradeCoordinator {
    explicit UpgradeTasks(UpgradeScript& of) : UpgradeCoordinator(of, of.record), script(of) {}
    Detail prepare() override { return script.detail("prepare"); }
    Result<void> order_holds() override { return script.call("order"); }
    Result<void> pause_poolers() override { return script.call("pause"); }
    void resume_poolers() override { (void)script.call("resume"); }
    Term highest_term() const override { return script.held ? 3 : 7; }
    Result<void> shut_down_cleanly() override { return script.call("shut_down"); }
    Result<void> upgrade_data() override { return script.call("pg_upgrade"); }
    Result<void> select_copy() override { return script.call("select_" + std::to_string(target().version)); }
    Result<void> start_new_copy() override { return script.call("start_new"); }
    Result<void> make_primary() override { return script.call("make_primary"); }
    Detail serve() override { return await_commits().transform(operation::no_detail); }
    Detail report_standbys() override { return await_standbys(); }
    void note_probe(const View& /*view*/) override { ++probes; }
    void remove_seed() override { (void)script.call("remove_seed"); }
    Detail analyze() override { return script.detail("analyze"); }
    Detail remove_copy(const NodeName& /*node*/) override { return script.detail("remove_copy"); }

    UpgradeScript& script;
    int probes = 0;
};

struct UpgradingPrimary : testing::Test, UpgradeScript {
    UpgradingPrimary() : UpgradeScript("a") {}
    UpgradeTasks tasks{*this};
    PlannedOperation& operation = record.operation;

    // With one more step after it.
    std::string step(Kind kind, StepState state = StepState::planned) {
        operation.steps = {{kind, "", {}, "", state}, {Kind::analyze, ""}};
        operation.state = OperationState::active;
        return step_of(tasks);
    }
    std::string failing_step(Kind kind, const std::string& task) {
        record.goes_back = false;
        failing = {task};
        return step(kind);
    }
    std::string remaining() const {
        std::string names;
        for (const auto& one : operation.steps)
            if (one.state == StepState::planned) names += std::string{name_of(one.kind)} + " ";
        return names;
    }
    void serve_new_version() {
        record.is_committed = record.has_new_data = true;
        for (auto& server : seen.nodes) server.server_version = 170000;
    }
};

TEST_F(UpgradingPrimary, StoresEachStepBeforeAndAfterAndPublishesTheResultBeforeItEnds) {
    operation.steps = {{Kind::prepare, ""}};
    auto saved = operation;
    on["save"] = [&] { saved = operation; };
    on["prepare"] = [&] { EXPECT_EQ(saved.steps[0].state, StepState::running); };
    EXPECT_EQ(log_of(tasks.run()), "save publish prepare [done] history save publish end");
    EXPECT_EQ(saved.state, OperationState::done);
    EXPECT_EQ(stored.value().state, OperationState::done);
}

TEST_F(UpgradingPrimary, EndsARecordOfTheLastReleaseWhoseStepsAreAllDone) {
    EXPECT_EQ(log_of(tasks.run()), "publish end");
}

TEST_F(UpgradingPrimary, BeginsNoStepThatItCannotStore) {
    EXPECT_EQ(failing_step(Kind::prepare, "save"), "save (save failed)");
}

TEST_F(UpgradingPrimary, HoldsItsAgentAgainAfterARestart) {
    serve_new_version();
    held = false;
    EXPECT_EQ(step(Kind::analyze), "hold analyze [done]");
}

TEST_F(UpgradingPrimary, ReplacesOnlyAnEndedOperationOrTheUpgradeThatItRollsBack) {
    const auto replaces = [this](OperationKind ours, OperationKind theirs, OperationState state) {
        operation.kind = ours;
        stored = {.kind = theirs, .title = "", .id = "other", .state = state};
        step(Kind::analyze);
        return stored->id == "id";
    };
    using enum OperationKind;
    EXPECT_TRUE(replaces(upgrade, switchover, OperationState::done));
    EXPECT_TRUE(replaces(rollback, upgrade, OperationState::active));
    EXPECT_FALSE(replaces(rollback, switchover, OperationState::active));
    EXPECT_FALSE(replaces(upgrade, upgrade, OperationState::active));
}

TEST_F(UpgradingPrimary, OrdersOnlyTheHoldsThatItMisses) {
    EXPECT_EQ(step(Kind::hold), "[done]");
    node("a").sessions = {"pgcm-holds/c"};
    EXPECT_EQ(step(Kind::hold), "order 20s [failed: could not hold the agents of b]");
    failing = {"order"};
    EXPECT_EQ(step(Kind::hold, StepState::running), "2s order 20s [failed: order failed]");
    on["order"] = [this] { show("a", "pgcm-holds/b"); };
    EXPECT_EQ(step(Kind::hold), "order [done]");
}

TEST_F(UpgradingPrimary, CommitsInAHigherTermOnceAllAreHeld) {
    held = false;
    EXPECT_EQ(step(Kind::stop), "checkpoint pause hold save shut_down [done]");
    EXPECT_TRUE(record.is_committed);
    EXPECT_EQ(record.term, 8U);
    EXPECT_EQ(record.stopped_at, wall());
    EXPECT_EQ(record.outage_began, wall());
    EXPECT_EQ(step(Kind::stop, StepState::running), "shut_down [done]");
}

TEST_F(UpgradingPrimary, ARollbackKeepsTheTimeOfTheOldVersionsLastWrite) {
    operation.kind = OperationKind::rollback;
    EXPECT_EQ(step(Kind::stop), "checkpoint pause save stop [done]");
    EXPECT_FALSE(record.stopped_at);
}

TEST_F(UpgradingPrimary, DoesNotCommitAfterAFailure) {
    held = false;
    EXPECT_EQ(failing_step(Kind::stop, "publish"), "[failed: publish failed]");
    EXPECT_EQ(failing_step(Kind::stop, "pause"), "checkpoint pause [failed: pause failed]");
    EXPECT_EQ(failing_step(Kind::stop, "hold"), "checkpoint pause hold [failed: hold failed]");
    EXPECT_FALSE(record.is_committed);
    EXPECT_EQ(remaining(), "release ");
    EXPECT_EQ(operation.error.value().what.substr(0, 52), "publish failed; the cluster still runs PostgreSQL 15");
}

TEST_F(UpgradingPrimary, DoesNotCommitIfAStandbyLeavesWhileItHoldsItsAgent) {
    held = false;
    on["hold"] = [this] { node("a").sessions->pop_back(); };
    EXPECT_EQ(step(Kind::stop), "checkpoint pause hold [failed: could not hold the agents of c]");
    EXPECT_EQ(step(Kind::stop), "checkpoint 20s [failed: could not hold the agents of c]");
    EXPECT_EQ(remaining(), "") << "it goes back once";
}

TEST_F(UpgradingPrimary, DoesNotCommitBesideItsAgentOrAnotherPrimary) {
    acts("a");
    EXPECT_EQ(step(Kind::stop), "checkpoint pause 2s [failed: the local agent is still connected]");
    up("a", Role::standby);
    up("b", Role::primary);
    EXPECT_EQ(step(Kind::stop), "checkpoint 20s [failed: the primary has changed since the upgrade began]");
}

TEST_F(UpgradingPrimary, ReturnsToTheOldCopyUntilTheNewOneMayHaveCommits) {
    record.is_committed = true;
    EXPECT_EQ(failing_step(Kind::start, "select_17"), "select_17 [failed: select_17 failed]");
    EXPECT_EQ(remaining(), "start standbys release serve ");
    failing = {"make_primary"};
    EXPECT_EQ(step(Kind::start), "select_15 make_primary (make_primary failed)");
    EXPECT_EQ(failing_step(Kind::start, "start_new"), "select_17 save start_new (start_new failed)");
    EXPECT_EQ(stored.value().steps[0].detail, "to be repeated: start_new failed");
}

TEST_F(UpgradingPrimary, GivesUpALinkedCopyBeforeTheFirstStart) {
    record.is_committed = true;
    record.methods["a"] = FileTransfer::link;
    on["start_new"] = [this] { EXPECT_TRUE(record.is_old_copy_spent && record.has_new_data); };
    EXPECT_EQ(step(Kind::start), "select_17 save start_new make_primary [done]");
    EXPECT_EQ(step(Kind::start), "select_17 make_primary [done]");
}

TEST_F(UpgradingPrimary, StaysDownOnceSomebodyHasLeft) {
    serve_new_version();
    down("a");
    up("c", Role::primary);
    EXPECT_EQ(step(Kind::start), "(c has left the upgrade, so this server stays down)");
    acts("b");
    EXPECT_EQ(step(Kind::serve), "(b has left the upgrade, so this server stays down)");
}

TEST_F(UpgradingPrimary, WaitsForAServerThatStartsButNotForOneThatHasExited) {
    serve_new_version();
    runs = false;
    EXPECT_EQ(step(Kind::serve), "start pgcm-upgrade-serving pgcm-upgrade-serving [done]");
    runs = false;
    on["start"] = [this] { node("a").reach = Reach::rejecting; };
    EXPECT_EQ(step(Kind::serve), "start 30s save 2s (the server does not accept connections: )");
    runs = false;
    on["start"] = [this] { down("a"); };
    EXPECT_EQ(step(Kind::serve), "save start save 2s (the server does not accept connections: )");
}

TEST_F(UpgradingPrimary, WaitsForCommitsOnWhicheverNodeIsPrimaryAfterTheRelease) {
    record.is_committed = record.is_released = true;
    up("a", Role::standby);
    up("b", Role::primary);
    EXPECT_EQ(step(Kind::serve), "[done]");
    EXPECT_EQ(tasks.probes, 1);
    node("b").synchronous_standby_names = "ANY 1 (c)";
    EXPECT_EQ(step(Kind::serve), "600s [failed: commits still wait for a synchronous standby]");
    EXPECT_EQ(remaining(), "");
    EXPECT_EQ(operation.state, OperationState::failed);
}

TEST_F(UpgradingPrimary, ARequestEndsAWait) {
    serve_new_version();
    down("b");
    on["sleep"] = [this] { requested = LocalRequest::abandon; };
    EXPECT_EQ(step(Kind::standbys), "pgcm-upgrade-serving abandon");
    requested.reset();
    on["sleep"] = [this] { requested = LocalRequest::rollback; };
    EXPECT_EQ(step(Kind::standbys), "pgcm-upgrade-serving save publish select_15 make_primary [done]");
    EXPECT_TRUE(operation.is_cancelled);
    EXPECT_EQ(step_of(tasks).substr(0, 20), "pgcm-upgrade-serving");
}

TEST_F(UpgradingPrimary, IgnoresARollbackAfterTheRelease) {
    record.is_released = true;
    requested = LocalRequest::rollback;
    EXPECT_EQ(step(Kind::analyze), "analyze [done]");
}

TEST_F(UpgradingPrimary, NeedsAMajorityOfVotersBack) {
    serve_new_version();
    record.is_released = true;  // keeps the log short
    EXPECT_EQ(step(Kind::standbys), "[done]");
    node("b").wal_receiver.reset();
    EXPECT_EQ(step(Kind::standbys), "600s [done: still waiting for b]");
    up("c", Role::standby, 15);
    EXPECT_EQ(step(Kind::standbys), "600s [failed: still waiting for b, c]");
    settings.policy.quorum = Quorum::any;
    EXPECT_EQ(step(Kind::standbys), "600s [done: still waiting for b, c]");
}

TEST_F(UpgradingPrimary, CountsOnlyStandbysThatHaveRecordedTheirCopy) {
    record.goes_back = true;
    node("a").sessions = {"pgcm-holds/c"};
    EXPECT_EQ(step(Kind::standbys), "20s [done: still waiting for b]");
    show("a", "pgcm-fills/c");
    EXPECT_EQ(step(Kind::standbys), "20s [failed: still waiting for b, c]");
}

TEST_F(UpgradingPrimary, NeedsNoStreamAfterARollback) {
    record.goes_back = true;
    node("b").wal_receiver.reset();
    EXPECT_EQ(step(Kind::standbys), "[done]");
}

TEST_F(UpgradingPrimary, ReleasesItsAgentWithAFirstLease) {
    serve_new_version();
    record.term = 8;
    EXPECT_EQ(failing_step(Kind::release, "pgcm-upgrade-serving"),
              "pgcm-upgrade-serving (pgcm-upgrade-serving failed)");
    EXPECT_EQ(failing_step(Kind::release, "release"), "pgcm-upgrade-serving lease>8 save release (release failed)");
    EXPECT_EQ(failing_step(Kind::release, ""), "release remove_seed [done]");
}

TEST_F(UpgradingPrimary, StoresTheReleaseFirst) {
    serve_new_version();
    on["pgcm-upgrade-serving"] = [this] { failing = {"save"}; };
    EXPECT_EQ(step(Kind::release), "pgcm-upgrade-serving lease>0 save (save failed)");
}

TEST_F(UpgradingPrimary, WritesNoFirstLeaseUnlessAllAreHeld) {
    node("a").sessions->pop_back();
    returning_agents = {"a", "b"};
    EXPECT_EQ(step(Kind::release), "resume 2s save release 20s remove_seed [done]");
}

TEST_F(UpgradingPrimary, WritesNoFirstLeaseWithoutAHoldOrAQuorum) {
    held = false;
    returning_agents = {"b", "c"};
    EXPECT_EQ(step(Kind::release), "resume release 20s remove_seed [done]");
    held = true;
    settings.policy.quorum = Quorum::any;
    EXPECT_EQ(step(Kind::release), "resume save release 20s remove_seed [done]");
}

TEST_F(UpgradingPrimary, AFailedRemovalHasNothingToUndo) {
    operation.kind = OperationKind::finish_upgrade;
    failing_step(Kind::remove_copy, "remove_copy");
    EXPECT_EQ(remaining(), "");
}

struct UpgradeStandbyTasks : upgrade::UpgradeParticipant {
    explicit UpgradeStandbyTasks(UpgradeScript& of) : UpgradeParticipant(of, of.record), script(of) {}
    bool is_on_new_copy() const override { return is_new; }
    Result<void> select(const upgrade::Copy& copy) override {
        return script.call("select_" + std::to_string(copy.version));
    }
    Result<void> start() override { return script.call("start"); }
    Result<void> clone() override { return script.call("clone"); }
    Result<void> restore_old_copy(const NodeName& primary) override {
        return script.call("restore_old_from_" + primary.str());
    }
    bool must_delete_new_copy() const override { return lacks_space; }

    UpgradeScript& script;
    bool is_new = false, lacks_space = false;
};

struct UpgradingStandby : testing::Test, UpgradeScript {
    UpgradingStandby() : UpgradeScript("b") {}
    UpgradeStandbyTasks tasks{*this};

    std::string iteration() { return iteration_of(tasks); }
    bool leaves() { return iteration().ends_with("close end"); }
    upgrade::Abandonment plan(bool has_new_files = true) {
        return plan_abandonment(*this, record, tasks.is_new, has_new_files);
    }
};

TEST_F(UpgradingStandby, DoesNothingUnlessItsAgentIsHeld) {
    failing = {"hold"};
    EXPECT_EQ(iteration(), "hold (hold failed)");
    held = false;
    EXPECT_EQ(iteration(), "hold 2s (hold failed)");
}

TEST_F(UpgradingStandby, AbandonsOnRequestOrWithoutItsCoordinator) {
    requested = LocalRequest::abandon;
    EXPECT_EQ(iteration(), "abandon");
    requested.reset();
    settings.nodes.erase(settings.nodes.begin());
    EXPECT_EQ(iteration(), "abandon");
}

TEST_F(UpgradingStandby, IsElectedAloneOnlyWithTheOldCopyOfTwoNodes) {
    const auto waits = [this] {
        State state;
        state.memory_lost = true;
        state.asked = 5000;
        plan().apply_to(state);
        EXPECT_EQ(state.asked, 5000);
        return state.memory_lost;
    };
    record.has_new_data = true;
    EXPECT_TRUE(waits());
    settings.nodes.pop_back();
    EXPECT_FALSE(waits());
    record.has_new_data = false;
    EXPECT_TRUE(waits());
    record.has_new_data = record.is_cloned = tasks.is_new = true;
    EXPECT_TRUE(waits());
    tasks.is_new = false;
    record.coordinator = *settings.local;
    EXPECT_TRUE(waits());
}

TEST_F(UpgradingStandby, RunsTheVersionThatTheCoordinatorServes) {
    up("a", Role::primary, 17);
    EXPECT_EQ(iteration(), "pgcm-holds/b start");
    show("a", postgres::serving_session);
    EXPECT_EQ(iteration(), "pgcm-fills/b pgcm-holds/b clone");
    record.is_cloned = record.is_old_copy_spent = tasks.is_new = true;
    EXPECT_EQ(iteration(), "pgcm-holds/b select_17 start");
    up("a", Role::primary, 15);
    EXPECT_EQ(iteration(), "pgcm-fills/b pgcm-holds/b restore_old_from_a");
    record.is_old_copy_spent = false;
    EXPECT_EQ(iteration(), "pgcm-holds/b select_15 start");
}

TEST_F(UpgradingStandby, ShowsThatItCopiesUntilItsRecordIsComplete) {
    tasks.is_new = true;
    EXPECT_EQ(iteration(), "pgcm-fills/b pgcm-holds/b");
    show("a", "pgcm-fills/b");
    record.is_cloned = true;
    EXPECT_EQ(iteration(), "close pgcm-holds/b start");
}

TEST_F(UpgradingStandby, CopiesNothingUnlessItCanShowThat) {
    up("a", Role::primary, 17);
    show("a", postgres::serving_session);
    failing = {"pgcm-fills/b"};
    held = false;
    EXPECT_EQ(iteration(), "pgcm-fills/b hold 2s (pgcm-fills/b failed)");
}

struct StandbyWithoutSpace : UpgradingStandby {
    StandbyWithoutSpace() {
        record.is_cloned = record.is_old_copy_spent = tasks.is_new = tasks.lacks_space = true;
        show("a", postgres::serving_session);
        up("b", Role::standby, 17);
        up("c", Role::standby, 17);
    }
    const std::string waits = "pgcm-fills/b pgcm-holds/b", restores = waits + " pgcm-fetch/b restore_old_from_a close";
};

TEST_F(StandbyWithoutSpace, BeginsAtOnceIfItIsTheFirst) {
    for (auto& one : settings.policy.nodes) one.synchronous = false;
    EXPECT_EQ(iteration(), restores);
}

TEST_F(StandbyWithoutSpace, GivesASynchronousStandbyAHeadStart) {
    settings.policy.nodes.at(1).synchronous = false;
    EXPECT_EQ(iteration(), waits);
    EXPECT_EQ(iteration(), restores);
}

TEST_F(StandbyWithoutSpace, KeepsItsCopyUntilAnotherStandbyHasOneAgain) {
    show("a", "pgcm-fetch/c");
    EXPECT_EQ(iteration(), waits);
    EXPECT_EQ(iteration(), waits);
    up("c", Role::standby, 15);
    EXPECT_EQ(iteration(), restores);
}

TEST_F(StandbyWithoutSpace, KeepsItsCopyUnlessItCanShowItsTurn) {
    failing = {"pgcm-fetch/b"};
    EXPECT_EQ(iteration(), waits + " pgcm-fetch/b 2s (pgcm-fetch/b failed)");
}

TEST_F(StandbyWithoutSpace, GivesUpItsTurnIfTheCloneFails) {
    failing = {"restore_old_from_a"};
    EXPECT_EQ(iteration(), restores + " 2s (restore_old_from_a failed)");
}

TEST_F(UpgradingStandby, RestoresItsOldCopyFromTheCoordinatorsSuccessor) {
    record.is_old_copy_spent = true;
    up("a", Role::standby);
    acts("a");
    EXPECT_EQ(iteration().find("restore_old"), std::string::npos) << "nothing is erased without a source";
    up("c", Role::primary);
    EXPECT_EQ(iteration(), "pgcm-fills/b pgcm-holds/b restore_old_from_c");
}

TEST_F(UpgradingStandby, GetsTheOldDataFromTheKeeperOrFromANodeThatHasLeft) {
    record.keeper = named("a");
    acts("c");
    EXPECT_EQ(source_of_old_data(seen, record), &node("a"));
    down("a");
    EXPECT_EQ(source_of_old_data(seen, record), &node("c"));
    up("c", Role::standby, 17);
    EXPECT_EQ(source_of_old_data(seen, record), nullptr);
}

TEST_F(UpgradingStandby, TheKeeperOffersItsOldCopy) {
    down("a");
    tasks.is_new = true;
    runs = false;
    EXPECT_EQ(iteration(), "");
    record.keeper = named("b");
    EXPECT_EQ(iteration(), "select_15 start_detached");
    EXPECT_EQ(iteration(), "") << "a new copy that runs may have confirmed commits";
    record.is_cloned = true;
    runs = false;
    EXPECT_EQ(iteration(), "start");
    show("b", postgres::old_copy_session);
    EXPECT_EQ(iteration(), "select_15 start_detached");
}

TEST_F(UpgradingStandby, LeavesOnlyWithACompleteCopyOfTheCoordinatorsVersion) {
    acts("a");
    EXPECT_TRUE(leaves());
    up("a", Role::primary, 17);
    EXPECT_FALSE(leaves());
    tasks.is_new = true;
    EXPECT_FALSE(leaves());
    record.is_cloned = true;
    EXPECT_TRUE(leaves());
}

TEST_F(UpgradingStandby, StaysWhileTheCoordinatorIsAboutToStop) {
    acts("a");
    auto& planned = node("a").planned.emplace();
    planned.id = "id";
    for (const std::string name : {"release", "hold", "stop"}) {
        planned.step = name;
        EXPECT_EQ(leaves(), name == "release");
    }
    planned.id = "other";
    EXPECT_TRUE(leaves());
    planned.id = "id";
    up("a", Role::standby);
    EXPECT_TRUE(leaves());
}

TEST_F(UpgradingStandby, ChecksAgainAfterClosingItsSession) {
    acts("a");
    on["close"] = [this] { node("a").sessions->clear(); };
    EXPECT_EQ(iteration(), "pgcm-holds/b select_15 start close");
}

TEST_F(UpgradingStandby, AbandonsAboveAnyTermOfTheLostCoordinator) {
    record.term = 7;
    EXPECT_EQ(plan().term, 0U) << "there is a primary";
    down("a");
    EXPECT_EQ(plan().term, 1007U);
    record.coordinator = named("b");
    EXPECT_EQ(plan().term, 0U);
}

TEST_F(UpgradingStandby, AbandonsWithANewCopyThatIsCompleteAndInUse) {
    tasks.is_new = true;
    EXPECT_FALSE(plan().keeps_new_copy);
    up("b", Role::standby, 17);
    EXPECT_TRUE(plan().keeps_new_copy);
    down("b");
    record.is_cloned = true;
    EXPECT_TRUE(plan().keeps_new_copy);
    tasks.is_new = false;
    EXPECT_FALSE(plan().keeps_new_copy);
    up("a", Role::primary, 17);
    EXPECT_TRUE(plan().keeps_new_copy);
}

TEST_F(UpgradingStandby, AbandonsWithItsOnlyCopyUnlessAskedToRollBack) {
    record.is_old_copy_spent = true;
    EXPECT_TRUE(plan().keeps_new_copy);
    EXPECT_FALSE(plan(false).keeps_new_copy);
    requested = LocalRequest::abandon_to_old;
    EXPECT_FALSE(plan().keeps_new_copy);
}

}  // namespace

}  // namespace pgcm::scripted
