#include "backup/participant.hpp"
#include "operation/follow.hpp"
#include "script.hpp"

namespace pgcm::scripted {
namespace {

using backup::Phase;
using Task = backup::CoordinatorTask;

struct RestoreScript : Script {
    explicit RestoreScript(const std::string& local) : Script(local) {
        record.coordinator = named("a");
        record.participants = {named("b"), named("c")};
        record.term = 9;
        record.left = Timeline{1};
        reach(Task::restore);
    }
    // The steps before it are done.
    void reach(Task task) {
        auto& operation = record.operation = {.kind = OperationKind::restore, .title = "", .id = "id"};
        const bool returns = stage_of(task) == backup::Stage::returning;
        operation.steps = returns ? return_steps(named("a"), Task::stop_server) : restore_steps(record);
        while (backup::task_of(*operation.current_step()) != task) operation.current_step()->state = StepState::done;
    }
    void restored(const std::string& name, Term term = 9) {
        node(name).mark = PromotionMark{"mark", Timeline{2}, term};
    }

    backup::RestoreRecord record;
};

struct RestoreTasks : backup::RestoreCoordinator {
    explicit RestoreTasks(RestoreScript& of) : RestoreCoordinator(of, of.record), script(of) {}
    Detail restore() override {
        return script.call("restore").and_then([this] { return check_goes_on(); }).transform(operation::no_detail);
    }
    Result<void> await_copies() override { return script.call("await_copies"); }
    Result<void> archive_last_commit() override { return script.call("archive"); }
    Detail promote_kept_copy() override { return script.detail("promote"); }
    Detail swap() override { return script.detail("swap"); }
    Result<void> adopt_membership() override { return script.call("adopt"); }
    Result<void> discard() override { return script.call("discard"); }

    RestoreScript& script;
};

struct RestoringPrimary : testing::Test, RestoreScript {
    RestoringPrimary() : RestoreScript("a") {}

    std::string step(Task task) {
        reach(task);
        log_of({});  // forgets the calls of the operator
        RestoreTasks tasks{*this};
        return step_of(tasks);
    }
    std::string next_task() { return record.operation.current_step()->argument; }
};

TEST_F(RestoringPrimary, PromotesAfterTheStopOnlyInAnUndo) {
    const auto of_undo = restore_steps(record);
    record.plan.emplace();
    EXPECT_EQ(restore_steps(record).size(), of_undo.size() - 1);
}

TEST_F(RestoringPrimary, AFailureGoesBackUntilThePrimaryHasStopped) {
    failing = {"stop", "promote"};
    EXPECT_EQ(step(Task::stop_server), "archive stop [failed: stop failed]");
    EXPECT_EQ(next_task(), "start_old");
    EXPECT_EQ(record.operation.error.value().what, "stop failed; the cluster keeps its data");
    EXPECT_EQ(step(Task::promote), "promote (promote failed)");
    EXPECT_EQ(next_task(), "promote");
}

TEST_F(RestoringPrimary, HoldsOnlyOnTheTimelineOfItsCopies) {
    held = false;
    EXPECT_EQ(step(Task::hold_agent), "checkpoint hold [done]");
    node("a").timeline = Timeline{3};
    const std::string refusal = "20s [failed: the primary has changed since the restore began]";
    EXPECT_EQ(step(Task::hold_agent), refusal);
    EXPECT_EQ(next_task(), "start_old");
    up("a", Role::standby);
    up("b", Role::primary);
    EXPECT_EQ(step(Task::await_holds), refusal);
    EXPECT_EQ(next_task(), "discard");
}

TEST_F(RestoringPrimary, ALongTaskEndsForARequestOrAFailover) {
    EXPECT_EQ(step(Task::restore), "restore [done]");
    on["restore"] = [this] { stored->is_cancelled = true; };
    EXPECT_EQ(step(Task::restore), "restore [failed: cancelled by the operator]");
    EXPECT_FALSE(record.operation.error);
    on["restore"] = [this] { std::swap(node("a").role, node("b").role); };
    EXPECT_EQ(step(Task::restore), "restore [failed: a is no longer the primary]");
    on["restore"] = [this] { requested = LocalRequest::abandon; };
    EXPECT_EQ(step(Task::restore), "restore [failed: abandoned by the operator]");
}

TEST_F(RestoringPrimary, HeedsEachCancellationThatWasAccepted) {
    held = false;
    step(Task::await_copies);
    ASSERT_TRUE(operation::cancel_operation(*this, false));
    EXPECT_EQ(step(Task::await_holds), "[failed: cancelled by the operator]");
    EXPECT_FALSE(operation::cancel_operation(*this, false));
    EXPECT_EQ(step(Task::discard), "discard [done]");
    EXPECT_EQ(record.operation.state, OperationState::cancelled);
}

TEST_F(RestoringPrimary, IsNotCancelledThroughTheRestoredCatalog) {
    stored = record.operation.without_steps();
    EXPECT_FALSE(operation::cancel_operation(*this, false));
    stored->is_cancelled = true;  // by a command of 0.2.0
    step(Task::release_new);
    EXPECT_EQ(record.operation.state, OperationState::done);
}

TEST_F(RestoringPrimary, TimesTheOutageFromTheStopOfTheStandbys) {
    show("a", "pgcm-stops/b");
    EXPECT_EQ(step(Task::await_stops), "publish 60s [failed: could not stop the servers of c]");
    EXPECT_EQ(step(Task::serve), "[done: writes were unavailable for 1 min]");
}

TEST_F(RestoringPrimary, WaitsForCommitsUnlessTheAgentsCanBringThemAbout) {
    node("a").synchronous_standby_names = "ANY 1 (b, c)";
    EXPECT_EQ(step(Task::serve), "60s (commits still wait for a synchronous standby)");
    settings.policy.sync_strict = false;
    EXPECT_EQ(step(Task::serve), "60s [done: no standby streams yet]");
    settings.policy.sync_strict = true;
    record.participants.pop_back();
    EXPECT_EQ(step(Task::serve), "60s [done: no standby streams yet]");
}

TEST_F(RestoringPrimary, WaitsForAMajorityButNotForADelayedStream) {
    node("b").wal_receiver.reset();
    EXPECT_EQ(step(Task::await_standbys), "60s [done: still waiting for b]");
    settings.nodes[1].delay = 1h;
    EXPECT_EQ(step(Task::await_standbys), "[done]");
    down("b");
    down("c");
    EXPECT_EQ(step(Task::await_standbys), "60s (still waiting for b, c)");
}

TEST_F(RestoringPrimary, AWaitEndsForARequestOrACrash) {
    down("b");
    on["sleep"] = [this] { requested = LocalRequest::abandon; };
    EXPECT_EQ(step(Task::await_standbys), "[done: still waiting for b]");
    requested.reset();
    on["sleep"] = [this] { down("a"); };
    EXPECT_EQ(step(Task::await_standbys), "save 2s (the server has stopped)");
}

TEST_F(RestoringPrimary, DoesNotStartBesideASuccessor) {
    down("a");
    up("c", Role::primary);
    restored("b");
    EXPECT_EQ(step(Task::start_new), "(c has left the restore, so this server stays down)");
    restored("c");
    EXPECT_EQ(step(Task::start_new), "[done: another node has become the primary]");
    EXPECT_EQ(step(Task::release_new), "adopt 2s release [done]");
}

TEST_F(RestoringPrimary, StartsBesideTheAgentOfANodeThatTakesNoPart) {
    record.participants.pop_back();
    acts("c");
    restored("a");
    runs = false;
    EXPECT_EQ(step(Task::start_new), "start [done]");
    EXPECT_EQ(step(Task::release_new), "adopt release [done]");
}

TEST_F(RestoringPrimary, ReleasesItsAgentForParticipantsThatLeftWithTheRestoredData) {
    runs = false;
    restored("b");
    acts("c");
    EXPECT_EQ(step(Task::release_new), "(c has left the restore, so this server stays down)");
    acts("b");
    EXPECT_EQ(step(Task::release_new), "adopt lease>9 release [done]");
}

TEST_F(RestoringPrimary, CannotBeAbandonedFromTheReleaseOn) {
    requested = LocalRequest::abandon;
    restored("a");
    node("a").timeline = Timeline{2};
    EXPECT_EQ(step(Task::await_standbys), "abandon");
    EXPECT_EQ(step(Task::release_new), "adopt lease>9 release [done]");
    EXPECT_EQ(step(Task::release_new), "release [done]");
    EXPECT_EQ(log_of(RestoreTasks{*this}.run()), "publish end");
}

TEST_F(RestoringPrimary, RunsTheOldServerOnlyWhileItsAgentIsHeld) {
    runs = false;
    failing = {"start"};
    EXPECT_EQ(step(Task::start_old), "start [done: start failed]");
    down("b");
    EXPECT_EQ(step(Task::start_old), "publish 20s [done]");
    EXPECT_EQ(step(Task::release_old), "lease>0 release [done]");
    EXPECT_EQ(step(Task::start_old), "[done]");
    EXPECT_EQ(step(Task::release_old), "release [done]");
}

struct RestoreStandbyTasks : backup::RestoreParticipant {
    explicit RestoreStandbyTasks(RestoreScript& of) : RestoreParticipant(of, of.record), script(of) {}
    Result<void> restore() override {
        return script.call("restore").and_then([this] { return check_goes_on(); });
    }
    Result<void> prepare_swap() override { return script.call("prepare"); }
    Result<bool> swap_and_follow() override { return script.call("follow").has_value(); }
    Result<void> adopt_membership() override { return script.call("adopt"); }
    Result<void> discard() override { return script.call("discard"); }

    RestoreScript& script;
};

struct RestoringStandby : testing::Test, RestoreScript {
    RestoringStandby() : RestoreScript("b") {}
    RestoreStandbyTasks tasks{*this};

    std::string iteration() { return iteration_of(tasks); }
    std::string at(Task task) {
        reach(task);
        stored = record.operation;
        return iteration();
    }
};

TEST_F(RestoringStandby, FollowsTheStepsOfTheCoordinator) {
    held = false;
    EXPECT_EQ(at(Task::start_old), "");
    EXPECT_EQ(at(Task::restore), "restore save");
    EXPECT_EQ(record.phase, Phase::restored);
    EXPECT_EQ(at(Task::await_copies), "");
    EXPECT_EQ(at(Task::await_holds), "hold pgcm-holds/b");
    EXPECT_EQ(at(Task::await_stops), "pgcm-holds/b stop pgcm-stops/b");
    EXPECT_EQ(at(Task::start_old), "pgcm-holds/b start");
    down("a");
    EXPECT_EQ(iteration(), "");
}

TEST_F(RestoringStandby, ReportsAFailedCopyButRepeatsAnInterruptedOne) {
    acts("a");
    on["restore"] = [this] { stored.reset(); };
    EXPECT_EQ(at(Task::restore), "restore 2s (the restore was given up)");
    on["restore"] = [this] { requested = LocalRequest::abandon; };
    EXPECT_EQ(at(Task::restore), "restore 2s (the restore was given up)");
    requested.reset();
    failing = {"restore"};
    EXPECT_EQ(at(Task::restore), "restore save");
    EXPECT_EQ(record.phase, Phase::failed);
    EXPECT_EQ(record.error.value().what, "restore failed");
}

TEST_F(RestoringStandby, LeavesWithItsOldDataOnceTheRestoreIsGivenUp) {
    acts("a");
    EXPECT_EQ(at(Task::hold_agent), "pgcm-holds/b");
    stored->id = "other";
    EXPECT_EQ(iteration(), "close release discard end");
    stored = record.operation;
    stored->state = OperationState::failed;
    EXPECT_EQ(iteration(), "close release discard end");
    failing = {"read"};
    EXPECT_EQ(iteration(), "");
}

TEST_F(RestoringStandby, LeavesOnlyForTheAgentOfAPrimaryOrOfTheCoordinator) {
    up("a", Role::standby);
    acts("c");
    EXPECT_EQ(at(Task::await_stops), "");
    up("c", Role::primary);
    EXPECT_EQ(iteration(), "close release discard end");
    down("c");
    acts("a");
    EXPECT_EQ(iteration(), "close release discard end");
    restored("a");
    EXPECT_EQ(iteration(), "");
}

TEST_F(RestoringStandby, SwapsOnceItSeesTheNewPrimaryAndLeavesOnceItFollows) {
    restored("a");
    acts("a");
    failing = {"follow"};
    EXPECT_EQ(iteration(), "pgcm-holds/b stop prepare save follow");
    failing.clear();
    node("a").sessions->clear();
    EXPECT_EQ(iteration(), "pgcm-holds/b follow save");
    EXPECT_EQ(iteration(), "pgcm-holds/b start");
    acts("a");
    EXPECT_EQ(iteration(), "close adopt end");
}

TEST_F(RestoringStandby, NeverReturnsToItsOldDataAfterTheSwap) {
    record.phase = Phase::swapping;
    acts("a");
    EXPECT_EQ(at(Task::start_old), "");
    down("a");
    up("a", Role::standby);
    restored("a");
    EXPECT_EQ(iteration(), "");
    acts("a");
    EXPECT_EQ(iteration(), "close abandon");
}

}  // namespace

}  // namespace pgcm::scripted
