// What the tasks of the CoordinatorMachine do to the hosts.
#include <algorithm>

#include "hosts.hpp"

namespace pgcm::sim::upgrades {

void Cluster::run_coordinator(Worker& worker) {
    auto& host = primary();
    if (!worker.task) {
        worker.task = worker.coordinator.advance(worker.outcome, {host.request, host.is_agent_held, {}});
        worker.waited = 0;
        story_ += " " + std::string{name_of(*worker.task)};
        ++tasks_[0];
        return;  // so that a fault can strike before the task has any effect
    }

    if (worker.task == CoordinatorTask::retry_later) return host.worker.reset();
    if (worker.task == CoordinatorTask::end) {
        host.data().published_step.clear();
        return end_operation(host);
    }

    const auto outcome = has_failed() ? Outcome{fail("it failed")} : execute(*worker.task, worker);
    if (!outcome) return;
    if (!*outcome) story_ += "!";
    worker.outcome = *outcome;
    worker.task.reset();
    ++tasks_[0];
}

std::optional<Outcome> Cluster::execute(CoordinatorTask task, Worker& worker) {
    using enum CoordinatorTask;
    auto& host = primary();
    switch (task) {
        case save: host.record = worker.record; break;
        case publish:
            if (!host.server_runs) return fail("no primary");
            for (const auto& step : worker.record.operation.steps)
                if (step.state != StepState::planned) host.data().published_step = name_of(step.kind);
            break;
        case hold_standbys: return this->hold_standbys(worker);
        case await_holds: return wait_for(are_standbys_held(), worker);
        case hold_agent: host.is_agent_held = true; break;
        case await_agent_exit: return wait_for(!host.agent_is_connected, worker);
        case confirm_holds: return are_standbys_held() ? Outcome{} : fail("a standby has left");
        case stop_server: return stop_primary(worker);
        case pg_upgrade:
            if (auto stopped = stop_primary(worker); !stopped || !*stopped) return stopped;
            host.new_copy = host.old_copy;
            break;
        case select_copy: select(host, worker.coordinator.goes_forward()); break;
        case start_new_copy: start_server(host); break;
        case make_primary: return this->make_primary(worker);
        case serve:
        case await_standbys:
            if (worker.coordinator.is_holding()) this->keep_serving(worker);
            if (worker.coordinator.is_interrupted_by(host.request)) return fail("interrupted");
            return wait_for(are_standbys_back(), worker);
        case keep_serving: this->keep_serving(worker); break;
        case release_agent: host.is_agent_held = false; break;
        default: break;  // of no consequence for the roles of the servers and for their data
    }
    return Outcome{};
}

std::optional<Outcome> Cluster::wait_for(bool condition, Worker& worker) {
    constexpr int timeout = 100;
    if (condition) return Outcome{};
    if (++worker.waited < timeout) return std::nullopt;
    return fail("timed out");
}

bool Cluster::are_standbys_held() const {
    const auto shows_hold = [](const Host& host) { return host.worker && host.worker->has_session; };
    return std::all_of(hosts_.begin() + 1, hosts_.end(), shows_hold);
}

bool Cluster::are_standbys_back() const {
    return std::ranges::all_of(hosts_, [this](const Host& host) {
        return host.server_runs && host.is_on_new_copy == hosts_[0].is_on_new_copy;
    });
}

std::optional<Outcome> Cluster::hold_standbys(Worker& worker) {
    for (auto& standby : hosts_) {
        if (standby.needs_worker || worker.waited > 0) continue;
        standby.record.operation.id = worker.record.operation.id;
        standby.needs_worker = true;
    }
    return wait_for(are_standbys_held(), worker);
}

// Before pg_upgrade, every standby must get the last record.
std::optional<Outcome> Cluster::stop_primary(Worker& worker) {
    if (worker.coordinator.goes_forward()) {
        if (!are_standbys_back()) {
            if (!primary().server_runs) start_server(primary());
            return wait_for(false, worker);
        }
        for (auto& standby : hosts_) replicate(standby);
    }
    stop_server(primary());
    return Outcome{};
}

std::optional<Outcome> Cluster::make_primary(Worker& worker) {
    auto& host = primary();
    if (!host.is_on_new_copy && worker.record.is_old_copy_spent) {
        worker.asks_keeper = keeper().is_on_new_copy || !keeper().server_runs;
        if (worker.asks_keeper) return wait_for(false, worker);

        host.old_copy = keeper().old_copy;
        worker.record.is_old_copy_spent = false;
        host.record = worker.record;
    }
    start_server(host);
    return Outcome{};
}

void Cluster::keep_serving(Worker& worker) {
    start_server(primary());
    worker.has_session = true;
}

}  // namespace pgcm::sim::upgrades
