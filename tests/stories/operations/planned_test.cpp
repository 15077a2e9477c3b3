#include "operation/planned_coordinator.hpp"
#include "script.hpp"

namespace pgcm::scripted {
namespace {

struct PlannedTasks : operation::PlannedCoordinator {
    explicit PlannedTasks(Script& of) : PlannedCoordinator(of), script(of) {}
    Result<bool> take_locks(const NodeName& /*primary*/) override { return !script.failing.contains("lock"); }
    bool has_other_worker() const override { return script.held; }
    std::string state_before(const PlannedStep& /*step*/) override { return "fresh"; }
    Detail execute(const PlannedStep& step) override { return script.detail(step.what); }

    Script& script;
};

struct PlannedWork : testing::Test, Script {
    PlannedWork() { stored = planned; }
    std::string work() { return log_of(PlannedTasks{*this}.run()); }

    const PlannedOperation planned{.kind = OperationKind::rolling_restart,
                                   .title = "it",
                                   .steps = {{Kind::restart, "first"}, {Kind::restart, "second"}},
                                   .id = "id"};
};

TEST_F(PlannedWork, RunsOneStepAtATime) {
    EXPECT_EQ(work(), "publish first [done] history publish");
    EXPECT_EQ(stored->steps[0].before, "fresh");
    EXPECT_EQ(work(), "publish second [done] history publish");
    EXPECT_EQ(stored->state, OperationState::done);
    EXPECT_EQ(work(), "");
}

TEST_F(PlannedWork, WaitsForAPrimary) {
    down("a");
    on["sleep"] = [this] { up("b", Role::primary); };
    EXPECT_EQ(work(), "publish first [done] history publish");
}

TEST_F(PlannedWork, NeedsItsLockAndTheRecord) {
    failing = {"lock"};
    EXPECT_EQ(work(), "");
    failing = {"read"};
    EXPECT_EQ(work(), "(read failed)");
}

TEST_F(PlannedWork, EndsAtAFailedStep) {
    failing = {"first"};
    work();
    EXPECT_EQ(stored->state, OperationState::failed);
    EXPECT_EQ(stored->steps[1].state, StepState::planned);
}

TEST_F(PlannedWork, BeginsWithinFifteenMinutesOfItsTime) {
    const auto work_after = [this](milliseconds delay) {
        stored = planned;
        stored->not_before = wall() - delay;
        return work();
    };
    EXPECT_EQ(work_after(-1ms), "");
    EXPECT_EQ(work_after(16min), "[failed: no agent could begin it within 15 min] history publish");
    EXPECT_EQ(stored->state, OperationState::failed);
    EXPECT_EQ(work_after(0ms), "publish first [done] history publish");
    EXPECT_EQ(work_after(15min), "publish first [done] history publish");
    time += 1h;
    EXPECT_EQ(work(), "publish second [done] history publish");
}

TEST_F(PlannedWork, CompletesOnlyTheRunningStepAfterACancellation) {
    stored->steps[0].state = StepState::running;
    stored->is_cancelled = true;
    EXPECT_EQ(work(), "publish first [done] history publish");
    EXPECT_EQ(stored->steps[0].before, "");
    EXPECT_EQ(work(), "publish");
    EXPECT_EQ(stored->state, OperationState::cancelled);
}

TEST_F(PlannedWork, BeginsNoStepThatWasCancelledSinceItReadTheRecord) {
    on["publish"] = [this] { stored->is_cancelled = true; };
    EXPECT_EQ(work(), "publish (it has just been cancelled)");
}

TEST_F(PlannedWork, OverwritesNothingThatAnotherWorkerHasStored) {
    const std::vector<std::function<void()>> changes{
        [this] { stored->id = "other"; }, [this] { stored->state = OperationState::failed; },
        [this] { stored->steps[0].state = StepState::failed; }, [this] { stored->steps[0].state = StepState::done; }};
    for (const auto& change : changes) {
        stored = planned;
        on["first"] = change;
        EXPECT_EQ(work(), "publish first [done] history publish (it has gone on without this worker)");
    }
}

TEST_F(PlannedWork, EndsAnUpgradeWhoseCoordinatorWasReplaced) {
    stored->kind = OperationKind::upgrade;
    EXPECT_EQ(work(), "");
    held = false;
    EXPECT_EQ(work(), "publish");
    EXPECT_EQ(stored->error.value().what, "it was abandoned");
}

}  // namespace

}  // namespace pgcm::scripted
