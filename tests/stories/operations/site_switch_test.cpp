// A switch from site A (a, b, c) to site B (d, e, f). A step reads "+d" (active), "-c" (passive), ">d" (switchover) or
// "=B" (the final check).
#include "operation/planned_coordinator.hpp"
#include "script.hpp"

namespace pgcm::scripted {
namespace {

struct SiteSwitch : testing::Test, Script {
    struct Worker : operation::PlannedCoordinator {
        explicit Worker(SiteSwitch& of) : PlannedCoordinator(of), sites(of) {}
        Result<bool> take_locks(const NodeName& /*primary*/) override { return true; }
        bool has_other_worker() const override { return false; }
        std::string state_before(const PlannedStep& /*step*/) override { return {}; }
        Detail execute(const PlannedStep& step) override {
            const auto done = sites.apply(step);
            sites.probe();
            if (done && step.kind == Kind::verify_site) judge_site_switch();
            return done.transform(operation::no_detail);
        }

        SiteSwitch& sites;
    };

    SiteSwitch() {
        for (const std::string name : {"d", "e", "f"}) {
            settings.nodes.emplace_back().name = seen.nodes.emplace_back().node = named(name);
            settings.policy.nodes.push_back({named(name), 100, false, {{name, 5432}}});
            up(name, Role::standby);
        }
        for (std::size_t i = 0; i < settings.nodes.size(); ++i) {
            auto& member = settings.nodes[i];
            member.site = settings.policy.nodes[i].site = std::string{i < 3 ? "A" : "B"};
            settings.policy.site_members.push_back({member.name, member.site, i >= 3, false, true, true, true});
            acts(member.name.str());
        }
        stored = PlannedOperation{.kind = OperationKind::site_switch, .title = "it", .goal = {{"B"}}};
    }

    Result<void> apply(const PlannedStep& step) {
        const bool flips = step.kind == Kind::activate || step.kind == Kind::passivate;
        const std::map<Kind, char> signs{
            {Kind::activate, '+'}, {Kind::passivate, '-'}, {Kind::switchover, '>'}, {Kind::verify_site, '='}};
        const auto task = signs.at(step.kind) + (flips ? step.node.str() : step.argument);
        steps += task;
        if (auto done = call(task); !done) return done;

        if (step.kind == Kind::switchover) move_primary(step.argument);
        for (auto& member : settings.policy.site_members)
            if (flips && member.name == step.node) member.is_passive = step.kind == Kind::passivate;
        return {};
    }

    // The next worker runs on that host.
    void move_primary(const std::string& name) {
        up(settings.local.value().str(), Role::standby);
        up(name, Role::primary);
        settings.local = named(name);
    }

    // The steps that so many workers in a row attempt.
    std::string work(int workers = 20) {
        for (int i = 0; i < workers; ++i) (void)Worker{*this}.run();
        return std::exchange(steps, "");
    }

    void cancel() { stored.value().is_cancelled = true; }
    std::string outcome() const {
        const auto& operation = stored.value();
        return std::string{name_of(operation.state)} + (operation.error ? ": " + operation.error->what : "");
    }

    std::string steps;
};

TEST_F(SiteSwitch, MovesTheVotesAndThePrimary) {
    EXPECT_EQ(work(), "+d-c+e>d-b+f-a=B");
    EXPECT_EQ(outcome(), "done");
}

TEST_F(SiteSwitch, RunsOnlyOnTheHostOfThePrimary) {
    settings.local = named("b");
    EXPECT_EQ(work(), "");
    EXPECT_EQ(outcome(), "active");
}

TEST_F(SiteSwitch, IsUndoneAfterAFailedStep) {
    failing = {"+e"};
    EXPECT_EQ(work(), "+d-c+e+c-d=A");
    EXPECT_EQ(outcome(), "failed: +e failed; the switch was undone");
}

TEST_F(SiteSwitch, IsUndoneWhenTheOtherSiteIsLost) {
    EXPECT_EQ(work(1), "+d");
    down("e");
    down("f");
    EXPECT_EQ(work(), "-d=A");
    EXPECT_EQ(outcome(), "failed: too few nodes of site B are up; the switch was undone");
}

TEST_F(SiteSwitch, SucceedsIfThePrimaryArrivesAfterAFailedSwitchover) {
    failing = {">d"};
    EXPECT_EQ(work(4), "+d-c+e>d");
    move_primary("d");
    EXPECT_EQ(work(), "-b+f-a=B");
    EXPECT_EQ(outcome(), "done");
}

TEST_F(SiteSwitch, IsUndoneHoweverOftenItIsCancelled) {
    EXPECT_EQ(work(2), "+d-c");
    cancel();
    EXPECT_EQ(work(1), "+c");
    cancel();
    EXPECT_EQ(work(), "-d=A");
    EXPECT_EQ(outcome(), "cancelled");
}

TEST_F(SiteSwitch, LeavesABlockedWayBackAtTheSecondCancellation) {
    failing = {"-d"};
    EXPECT_EQ(work(1), "+d");
    cancel();
    EXPECT_EQ(work(3), "-d-d-d");
    cancel();
    EXPECT_EQ(work(), "");
    EXPECT_EQ(outcome(), "failed: it has ended with votes in both sites: it was cancelled twice");
    EXPECT_EQ(stored.value().steps.back().state, StepState::skipped);
}

TEST_F(SiteSwitch, KeepsASecondCancellationThatArrivesDuringTheFirstStepBack) {
    failing = {"-d"};
    EXPECT_EQ(work(1), "+d");
    cancel();
    on["-d"] = [this] { cancel(); };
    EXPECT_EQ(work(), "-d");
    EXPECT_EQ(outcome(), "failed: it has ended with votes in both sites: it was cancelled twice");
}

TEST_F(SiteSwitch, IsCompletedAfterTheSwitchoverInSpiteOfAFailureAndACancellation) {
    failing = {"+f"};
    EXPECT_EQ(work(7), "+d-c+e>d-b+f+f");
    failing.clear();
    cancel();
    EXPECT_EQ(work(), "+f-a=B");
    EXPECT_EQ(outcome(), "done");
}

TEST_F(SiteSwitch, RepeatsAStepForFiveMinutes) {
    failing = {"-b"};
    const auto began = time;
    EXPECT_EQ(work(5), "+d-c+e>d-b");
    time = began + 5min - 1ms;
    EXPECT_EQ(work(1), "-b");
    time = began + 5min;
    EXPECT_EQ(work(), "-b");
    EXPECT_EQ(outcome(), "failed: it has ended with votes in both sites: -b failed");
}

TEST_F(SiteSwitch, RepeatsTheFinalCheckAfterAFailover) {
    failing = {"=B"};
    on["=B"] = [this] { down("d"); };
    on["sleep"] = [this] { move_primary("e"); };
    EXPECT_EQ(work(8), "+d-c+e>d-b+f-a=B");
    EXPECT_EQ(outcome(), "active");
    failing.clear();
    EXPECT_EQ(work(), "=B");
    EXPECT_EQ(outcome(), "done");
}

}  // namespace
}  // namespace pgcm::scripted
