#pragma once
// Decision tests of the operations' engine: a test sets what the worker sees, and compares the tasks that it calls. The
// nodes are the primary a and its standbys b and c, and all three are held.
#include <gtest/gtest.h>

#include <set>

#include "operation/hold.hpp"

namespace pgcm::scripted {

using operation::Detail;
using operation::LocalRequest;
using operation::OperationState;
using operation::PlannedOperation;
using operation::PlannedStep;
using Kind = operation::PlannedStepKind;

inline NodeName named(const std::string& name) {
    return NodeName::make(name).value();
}

class Script : public operation::Cluster, public operation::Host, public Clock {
  public:
    explicit Script(const std::string& local = "a") {
        settings.local = seen.local = named(local);
        settings.command_timeout = 60s;
        settings.policy.primary_start_timeout = 30s;
        settings.policy.quorum = Quorum::majority;
        settings.policy.sync_strict = true;
        for (const std::string name : {"a", "b", "c"}) {
            settings.nodes.emplace_back().name = named(name);
            settings.policy.nodes.push_back({named(name), 100, false, {{name, 5432}}});
            seen.nodes.emplace_back().node = named(name);
            up(name, name == "a" ? Role::primary : Role::standby);
        }
        node("a").sessions = {"pgcm-holds/b", "pgcm-holds/c"};
    }

    Observation& node(const std::string& name) { return seen.nodes.at(static_cast<std::size_t>(name[0] - 'a')); }
    void down(const std::string& name) {
        node(name) = {};
        node(name).node = named(name);
        node(name).reach = Reach::refused;
        node(name).sessions.emplace();
        if (seen.local == named(name)) runs = false;
    }
    void up(const std::string& name, Role role, int version = 15) {
        auto& server = node(name);
        server.reach = Reach::accepting;
        server.role = role;
        server.server_version = version * 10000;
        server.timeline = Timeline{1};
        server.sessions = server.sessions.value_or(std::vector<std::string>{});
        server.wal_receiver.reset();
        if (role == Role::primary) return;
        server.upstream = Address{"a", 5432};
        server.wal_receiver.emplace().status = "streaming";
        server.wal_receiver->sender_host = "a";
        server.wal_receiver->sender_port = 5432;
    }
    void show(const std::string& name, std::string_view session) { node(name).sessions->emplace_back(session); }
    void acts(const std::string& name) { show(name, agent_session(named(name))); }

    // Logs the task, runs its hook, and fails if it is one of `failing`.
    Result<void> call(const std::string& task) const {
        note(task);
        const bool fails = failing.contains(task);
        trigger(task);
        return fails ? fail(failure, task + " failed") : Result<void>{};
    }
    Detail detail(const std::string& task) const { return call(task).transform(operation::no_detail); }

    // The tasks of a whole run, and its error.
    std::string log_of(const Result<void>& outcome) const {
        note(outcome ? "" : "(" + outcome.error().what + ")");
        return std::exchange(log_, "");
    }
    // Those of the next step alone, and how it ends.
    std::string step_of(operation::Coordinator& coordinator) {
        on["history"] = [this] { failing.insert("save"); };
        auto text = log_of(coordinator.run());
        failing.erase("save");
        for (const std::string routine : {"save publish ", " history save (save failed)", "save publish 2s "})
            if (const auto at = text.find(routine); at != std::string::npos) text.erase(at, routine.size());
        return text;
    }
    // Those of one iteration.
    std::string iteration_of(operation::Participant& participant) {
        on["sleep"] = [this] { time += 1h - 100ms; };
        return log_of(participant.run());
    }

    const config::Config& config() const override { return settings; }
    const Clock& clock() const override { return *this; }
    BootTime now() const override { return BootTime{time}; }
    WallTime wall() const override { return WallTime{time}; }
    void sleep(milliseconds duration) override {
        time += duration;
        waited_ += duration;
        trigger("sleep");
    }
    const View& probe() override { return view_ = seen; }
    Result<void> open_session(const NodeName& /*node*/, std::string_view name) override {
        return call(std::string{name});
    }
    void close_session(const NodeName& /*node*/, std::string_view /*name*/) override { (void)call("close"); }
    Result<operation::StoredOperation> read_operation(const NodeName& /*primary*/) override {
        if (failing.contains("read")) return fail("read failed");
        return stored;
    }
    Result<void> change_operation(const NodeName& /*primary*/, const Change& change) override {
        return call("publish").and_then([&] { return change(stored); });
    }
    void record_in_history(const PlannedOperation& /*operation*/, const PlannedStep& step) const override {
        note("[" + std::string{name_of(step.state)} + (step.detail.empty() ? "" : ": " + step.detail) + "]");
        (void)call("history");
    }

    Cluster& cluster() override { return *this; }
    Result<void> save() const override { return call("save"); }
    std::optional<LocalRequest> request() const override { return requested; }
    Result<void> end() override { return call("end"); }
    Result<void> abandon() override { return call("abandon"); }
    bool is_agent_held() const override { return held; }
    Result<void> hold_agent() override {
        return held && !failing.contains("hold") ? Result<void>{} : call("hold").transform([this] { held = true; });
    }
    Result<void> release_agent() override {
        for (const auto& name : returning_agents) show("a", agent_session(named(name)));
        return call("release").transform([this] { held = false; });
    }
    void write_first_lease(Term term) override { note("lease>" + std::to_string(term)); }
    bool is_running() const override { return runs; }
    Result<void> start(bool as_is) override {
        runs = true;
        if (seen.local == named("a")) up("a", Role::primary);
        return call(as_is ? "start" : "start_detached");
    }
    Result<void> stop() override { return call("stop"); }
    void checkpoint() override { note("checkpoint"); }

    config::Config settings;
    View seen;  // by the next probe
    operation::StoredOperation stored;
    std::optional<LocalRequest> requested;
    bool held = true, runs = true;
    std::vector<std::string> returning_agents{"a", "b", "c"};
    milliseconds time = 1h;
    std::set<std::string> failing;
    ErrorCode failure = ErrorCode::failed;
    std::map<std::string, std::function<void()>> on;

  private:
    void trigger(const std::string& event) const {
        if (const auto hook = on.find(event); hook != on.end()) hook->second();
    }
    // A wait appears in whole seconds.
    void note(const std::string& word) const {
        if (const auto seconds = std::exchange(waited_, 0ms) / 1s; seconds > 0) note(std::to_string(seconds) + "s");
        if (!word.empty()) log_ += (log_.empty() ? "" : " ") + word;
    }

    mutable std::string log_;
    mutable milliseconds waited_{0};
};

}  // namespace pgcm::scripted
