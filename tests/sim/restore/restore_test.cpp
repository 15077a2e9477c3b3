// The state machines of a restore on three hosts whose workers are killed, whose power fails and whose tasks fail.
// Agents that act elect a primary as soon as a majority of the servers runs without one.
#include <fmt/format.h>
#include <gtest/gtest.h>

#include <random>
#include <span>

#include "backup/restore_rules.hpp"

namespace pgcm::backup {
namespace {

using operation::OperationState;

struct Host {
    bool is_on = true, runs = true, is_primary = false, is_held = false, has_new_data = false;
    std::optional<RestoreRecord> record{};  // on disk

    // Of the worker.
    bool shows_hold = false, shows_stop = false, is_hidden = true;
    std::optional<Sighting> sighting{};  // on which it acts next, however old it is by then
    bool has_left_agent = false;         // the coordinator, between its hold and its second check

    bool acts() const { return is_on && !is_held; }
    bool serves() const { return is_on && runs && is_primary; }
    void lose_worker() {
        shows_hold = shows_stop = has_left_agent = false;
        is_hidden = true;
        sighting.reset();
    }
};

class RestoreWorld {
  public:
    RestoreWorld(unsigned seed, bool has_absent_node) : random_(seed), participants_(has_absent_node ? 1 : 2) {
        order_.coordinator = NodeName::make("a").value();
        if (seed % 4 != 0) order_.plan.emplace();
        hosts_[0].is_primary = true;
        hosts_[0].record = order_;
        hosts_[0].record->operation.steps = restore_steps(order_);
        published_ = hosts_[0].record->operation;
        hosts_[2].is_on = hosts_[2].runs = !has_absent_node;
    }

    // Returns whether the cluster has the restored data in the end.
    bool run(int faults_per_thousand) {
        constexpr int stormy = 600, calm = 5000;
        for (int tick = 0; tick < stormy + calm && !testing::Test::HasFailure(); ++tick) {
            fault_rate_ = tick < stormy ? faults_per_thousand : 0;
            auto& host = hosts_.at(random_() % hosts_.size());
            if (has_fault()) host.lose_worker();
            if (has_fault()) power_off(host);
            if (!host.is_on && random_() % 10 == 0) host.is_on = true;
            if (host.is_on) work(host);
            check();
            if (tick >= stormy && is_settled()) break;
        }
        EXPECT_TRUE(is_settled()) << described();
        EXPECT_EQ(hosts_[0].has_new_data, ended_as_ == OperationState::done);
        return hosts_[0].has_new_data;
    }

  private:
    bool has_fault() { return static_cast<int>(random_() % 1000) < fault_rate_; }
    std::string described() const {
        auto operation = hosts_[0].record.value_or(order_).operation;
        std::string text = operation.current_step() == nullptr ? "no step" : operation.current_step()->argument;
        for (const auto& host : hosts_)
            text += fmt::format("\nruns={} primary={} held={} new_data={} phase={}", host.runs, host.is_primary,
                                host.is_held, host.has_new_data, host.record ? name_of(host.record->phase) : "none");
        return text;
    }

    auto participants() { return std::span{hosts_}.subspan(1, participants_); }
    Host* primary() {
        auto* found = std::ranges::find_if(hosts_, &Host::serves);
        return found == hosts_.end() ? nullptr : found;
    }

    void power_off(Host& host) {
        host.is_on = false;
        host.lose_worker();
        stop(host);
    }

    void stop(Host& host) {
        host.runs = false;
        if (&host != hosts_.data()) return;
        for (auto& other : participants()) other.shows_hold = other.shows_stop = false;
    }

    void work(Host& host) {
        if (host.acts() && random_() % 2 == 0) return run_agent(host);
        if (host.record) &host == hosts_.data() ? coordinate(host) : participate(host);
    }

    // A server gives its vote whether or not its agent is held.
    void run_agent(Host& host) {
        if (!host.runs) host.is_primary = false;
        host.runs = true;
        const auto votes = std::ranges::count_if(hosts_, [](const Host& voter) { return voter.is_on && voter.runs; });
        const auto is_better = [&](const Host& other) {
            return other.is_on && other.runs && other.has_new_data && !host.has_new_data;
        };

        if (const auto* leader = primary()) {
            if (leader->has_new_data && !host.record) host.has_new_data = true;  // it rejoins
        } else if (votes >= 2 && std::ranges::none_of(hosts_, is_better)) {
            EXPECT_FALSE(has_stopped_all_ && !host.has_new_data) << "an unrestored node is elected";
            host.is_primary = true;
            if (&host != hosts_.data() || !host.has_new_data) has_failed_over_ = true;
        }
    }

    void check() { EXPECT_LE(std::ranges::count_if(hosts_, &Host::serves), 1); }

    bool is_settled() {
        return primary() != nullptr && std::ranges::all_of(hosts_, [this](const Host& host) {
                   return host.acts() && !host.record && host.has_new_data == hosts_[0].has_new_data;
               });
    }

    // --- the coordinator

    using Outcome = std::optional<bool>;  // empty: it still waits

    Outcome wait_until(bool condition) {
        constexpr int deadline = 200;
        if (!condition && ++waited_ < deadline && random_() % deadline != 0) return std::nullopt;
        waited_ = 0;
        return condition;
    }

    bool all(bool Host::*shown) { return std::ranges::all_of(participants(), shown); }
    bool leads() const { return hosts_[0].serves() && !has_failed_over_; }

    bool run_server(Host& host) {
        const bool has_anybody_left =
            std::ranges::any_of(participants(), [](const Host& other) { return other.acts() || other.serves(); });
        if (!host.runs && !has_anybody_left && primary() == nullptr) host.runs = true;
        return host.runs;
    }

    Outcome hold_agent(Host& host) {
        if (host.has_left_agent) return std::exchange(host.has_left_agent, false) && leads() && all(&Host::shows_hold);
        if (host.is_held && !run_server(host)) return false;
        const auto held = wait_until(leads() && all(&Host::shows_hold));
        if (held != true) return held;
        host.is_held = host.has_left_agent = true;
        return std::nullopt;
    }

    Outcome execute(CoordinatorTask task, Host& host) {
        using enum CoordinatorTask;
        const auto has_phase = [](Phase phase) {
            return [phase](const Host& other) { return other.record && other.record->phase == phase; };
        };
        const bool has_successor = primary() != nullptr && primary() != &host && primary()->has_new_data;
        if (is_void_after_failover(task) && has_successor) return true;

        switch (task) {
            case restore:
                for (auto& other : participants())
                    if (!other.record && leads()) other.record = order_;
                return leads();
            case await_copies: return wait_until(std::ranges::all_of(participants(), has_phase(Phase::restored)));
            case await_holds: return wait_until(leads() && all(&Host::shows_hold));
            case hold_agent: return this->hold_agent(host);
            case await_stops: return run_server(host) ? wait_until(leads() && all(&Host::shows_stop)) : false;
            case stop_server:
                if (!run_server(host)) return false;
                stop(host);
                return has_stopped_all_ = true;
            case swap: return host.has_new_data = true;
            case start_new: return run_server(host);
            case serve:
            case await_standbys:
                return run_server(host) ? wait_until(std::ranges::any_of(participants(), has_phase(Phase::following)))
                                        : false;
            case release_new:
                if (host.is_held && !has_successor && !run_server(host)) return false;
                host.is_held = false;
                return true;
            case start_old:
                has_stopped_all_ = false;
                if (host.is_held) run_server(host);
                return true;
            case release_old: host.is_held = false; return true;
            case promote:
            case discard: break;
        }
        return true;
    }

    void coordinate(Host& host) {
        auto record = *host.record;
        auto* step = record.operation.current_step();
        if (host.serves()) published_ = record.operation;
        if (step == nullptr) {
            ended_as_ = record.operation.state;
            host.record.reset();
            published_ = record.operation;
            return;
        }

        const auto task = task_of(*step);
        const auto outcome = has_fault() ? Outcome{false} : execute(task, host);
        if (!outcome || has_fault()) return;  // killed before the record is saved
        end_step(record, *outcome ? Result<std::string>{""} : fail("a fault"), WallTime{});
        if (!*outcome && task <= CoordinatorTask::stop_server) has_stopped_all_ = false;
        host.record = record;
    }

    // --- a participant

    Sighting sight() {
        const auto* leader = primary();
        if (leader != nullptr && leader->has_new_data) return {true, leader->acts()};

        const auto& coordinator = hosts_[0];
        Sighting sighting;
        sighting.is_old_agent_up = (leader != nullptr && leader->acts()) ||
                                   (coordinator.runs && coordinator.acts() && !coordinator.has_new_data);
        if (leader != &coordinator) return sighting;

        const auto* step = published_.is_active() ? published_.current_step() : nullptr;
        if (step != nullptr && task_of(*step) < CoordinatorTask::start_old) sighting.step = task_of(*step);
        sighting.is_going_back = !sighting.step;
        return sighting;
    }

    void participate(Host& host) {
        if (!host.sighting) {
            host.sighting = sight();
            return;
        }

        using enum ParticipantTask;
        auto& phase = host.record->phase;
        const auto task = next_task(*host.record, *std::exchange(host.sighting, std::nullopt), host.is_hidden);
        if (task == hold || task == stop || task == swap || task == follow ||
            (host.is_held && (task == keep_running || task == start_old))) {
            host.is_held = true;
            host.is_hidden = false;
            host.shows_hold = hosts_[0].runs;
        }
        if (task == stop || task == swap) host.runs = host.is_primary = false;
        if (task == stop) host.shows_stop = hosts_[0].runs;
        if (task == restore) phase = has_fault() ? Phase::failed : Phase::restored;
        if (task == swap) phase = Phase::swapping;
        if (task == follow) host.has_new_data = host.runs = true;
        if (task == follow && !has_fault()) phase = Phase::following;
        if ((task == keep_running || task == start_old) && host.is_held) host.runs = true;
        if (task == keep_running || task == start_old) host.shows_stop = false;
        if (task == hide) host.lose_worker();
        if (task != release_new && task != release_old) return;

        host.is_held = false;
        host.record.reset();
        host.lose_worker();
    }

    std::mt19937 random_;
    std::size_t participants_;
    std::array<Host, 3> hosts_;
    RestoreRecord order_;
    operation::PlannedOperation published_;
    OperationState ended_as_ = OperationState::active;
    int fault_rate_ = 0, waited_ = 0;
    bool has_failed_over_ = false, has_stopped_all_ = false;
};

TEST(RestoreSimulation, EndsWithOnePrimaryAndTheSameDataEverywhere) {
    constexpr unsigned worlds = 3000;
    int restored = 0;
    for (unsigned seed = 0; seed < worlds && !HasFailure(); ++seed) {
        SCOPED_TRACE(testing::Message() << "seed " << seed);
        restored += RestoreWorld{seed, seed % 3 == 0}.run(static_cast<int>(seed % 25)) ? 1 : 0;
    }
    EXPECT_GT(restored, worlds / 5);
    EXPECT_LT(restored, worlds * 9 / 10);
}

}  // namespace
}  // namespace pgcm::backup
