#include "hosts.hpp"

#include <algorithm>
#include <stdexcept>

#include "upgrade/steps.hpp"

namespace pgcm::sim::upgrades {

Cluster::Cluster(std::uint64_t seed, bool links) : dice_(seed), story_("seed " + std::to_string(seed) + ":") {
    for (std::size_t i = 0; i < hosts_.size(); ++i) {
        hosts_.at(i).name = NodeName::make(std::string(1, static_cast<char>('a' + i))).value();
        hosts_.at(i).links = links && &hosts_.at(i) != &keeper();
    }
    for (auto& host : hosts_) {
        host.record.old_copy.version = old_version;
        host.record.new_copy.version = new_version;
        host.record.coordinator = primary().name;
        if (links) host.record.keeper = keeper().name;
        if (host.links) host.record.methods[host.name.str()] = FileTransfer::link;
    }
}

void Cluster::begin(operation::OperationKind kind) {
    const bool is_rollback = kind == operation::OperationKind::rollback;
    auto& record = primary().record;
    record.operation = {.kind = kind, .title = "", .id = std::to_string(++operations_)};
    record.operation.steps =
        (is_rollback ? upgrade::rollback_steps : upgrade::upgrade_steps)(primary().name, old_version, new_version);
    record.is_committed = record.is_released = record.goes_back = false;
    primary().needs_worker = true;
    primary().data().published_step.clear();
    has_asked_for_rollback_ = is_rollback;
    tasks_ = {};
}

void Cluster::require(bool holds, const std::string& rule) const {
    if (!holds) throw std::logic_error(rule + "\n" + story_);
}

void Cluster::check_rules() {
    const auto& record = primary().record;
    for (auto& host : hosts_) {
        if (host.is_agent_held) continue;
        require(!record.is_committed || record.is_released, host.name.str() + " could elect a second primary");
        require(host.is_on_new_copy == primary().is_on_new_copy, host.name.str() + " acts on the other version");
        require(host.data().commits && !host.data().is_corrupt, host.name.str() + " acts without usable data");
    }
}

void Cluster::step() {
    auto& host = hosts_.at(static_cast<std::size_t>(dice_.below(3)));
    const int event = dice_.below(8);
    if (event == 0)
        commit();
    else if (event == 1)
        replicate(host);
    else if (event == 2)
        run_agent(host);
    else
        run_worker(host);
    check_rules();
}

void Cluster::strike(Fault fault, std::size_t host) {
    auto& victim = hosts_.at(host);
    story_ += " [" + std::string{name_of(fault)} + " " + victim.name.str() + "]";
    if (fault == Fault::kill_worker || fault == Fault::power_off) victim.worker.reset();
    if (fault == Fault::power_off) stop_server(victim);
    if (fault == Fault::fail_task) next_task_fails_ = true;
    if (fault == Fault::request_rollback && primary().needs_worker) {
        primary().request = upgrade::LocalRequest::rollback;
        has_asked_for_rollback_ = true;
    }
}

bool Cluster::has_failed() {
    return std::exchange(next_task_fails_, false);
}

bool Cluster::has_ended() const {
    return std::ranges::none_of(hosts_, &Host::needs_worker);
}

void Cluster::finish() {
    constexpr int most_steps = 50'000;
    for (int steps = 0; !has_ended(); ++steps) {
        require(steps < most_steps, "the operation does not end");
        step();
    }
    next_task_fails_ = false;

    for (auto& host : hosts_) require(!host.is_agent_held, host.name.str() + " is still held");
    // Only the operator may give up the commits of the new version.
    if (has_asked_for_rollback_ && version() == old_version) acknowledged_ = acknowledged_by_old_version_;
    require(primary().data().commits >= acknowledged_, "acknowledged commits are lost");
}

// Clients connect as soon as the server runs. A commit is acknowledged once one standby has it.
void Cluster::commit() {
    if (!primary().server_runs) return;
    const int commits = ++*primary().data().commits;

    auto& standby = hosts_.at(1 + static_cast<std::size_t>(dice_.below(2)));
    replicate(standby);
    if (standby.is_on_new_copy != primary().is_on_new_copy || standby.data().commits != commits) return;

    const bool was_given_up = has_asked_for_rollback_ && !primary().is_on_new_copy;
    require(commits > (was_given_up ? acknowledged_by_old_version_ : acknowledged_), "a commit overwrites another");
    acknowledged_ = commits;
    if (!primary().is_on_new_copy) acknowledged_by_old_version_ = commits;
}

void Cluster::replicate(Host& standby) {
    if (standby.server_runs && primary().server_runs && standby.is_on_new_copy == primary().is_on_new_copy)
        standby.data().commits = primary().data().commits;
}

void Cluster::run_agent(Host& host) {
    if (!host.is_agent_held && !host.server_runs) start_server(host);
    host.agent_is_connected = !host.is_agent_held && host.server_runs;
}

void Cluster::run_worker(Host& host) {
    if (!host.needs_worker) return;
    if (!host.worker) host.worker.emplace(host.record);
    if (&host == &primary())
        run_coordinator(*host.worker);
    else
        run_participant(host, *host.worker);
}

void Cluster::start_server(Host& host) {
    require(host.data().commits && !host.data().is_corrupt, host.name.str() + " starts an unusable copy");
    host.server_runs = true;
    if (host.is_on_new_copy && host.links) host.old_copy.is_corrupt = true;
}

void Cluster::stop_server(Host& host) {
    host.server_runs = host.agent_is_connected = false;
    if (&host != &primary()) return;
    for (auto& other : hosts_)
        if (other.worker) other.worker->has_session = false;
}

void Cluster::select(Host& host, bool new_copy) {
    if (host.is_on_new_copy == new_copy) return;
    stop_server(host);
    host.is_on_new_copy = new_copy;
}

void Cluster::end_operation(Host& host) {
    host.is_agent_held = host.needs_worker = false;
    host.request.reset();
    host.record = host.worker->record;
    host.worker.reset();
}

}  // namespace pgcm::sim::upgrades
