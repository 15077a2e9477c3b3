#include "host.hpp"

#include "failover/membership/members.hpp"
#include "observe.hpp"

namespace pgcm::sim {

void exchange_data(Server& one, Server& other) {
    const auto exchange = [&](auto... members) { (std::swap(one.*members, other.*members), ...); };
    exchange(&Server::upgraded, &Server::lineage, &Server::timeline, &Server::history, &Server::wal, &Server::replayed,
             &Server::upstream, &Server::standby_signal, &Server::rewinding, &Server::shut_down, &Server::led_last,
             &Server::term, &Server::slots, &Server::sync_names);
}

SimulatedCluster::SimulatedCluster(Operations& all, int local, bool is_worker)
    : operations(all), node(local), is_worker_(is_worker) {
    config_.local = node_name(node);
    config_.policy = policy_of(world.setting, node, operations.agent(node).disk.members);
    config_.command_timeout = 8s;
    for (const auto& name : all_nodes(world.setting)) config_.nodes.emplace_back().name = name;
}

WallTime SimulatedCluster::wall() const {
    return date_of(world, node);
}

void SimulatedCluster::pause(Time duration) const {
    if (!is_worker_) return;
    world.schedule.after(duration, [worker = std::weak_ptr{disk.worker}] {
        if (const auto alive = worker.lock()) alive->resume();
    });
    disk.worker->yield();
}

// Nothing in a world takes longer than some seconds, so the rest of a wait of minutes passes faster.
void SimulatedCluster::sleep(milliseconds duration) {
    waited_ += duration;
    if (node == 0 && waited_ > 8s) skipped_ += 100 * duration;
    pause(duration);
}

Result<void> SimulatedCluster::task(const std::string& name, Time takes) const {
    if (!is_worker_) return {};
    const auto mishap = operations.reach(node, name);
    pause(mishap == Mishap::stall ? 4s : world.dice.between(takes / 2, takes));
    if (mishap == Mishap::error) return fail(name + " failed");
    return {};
}

const View& SimulatedCluster::probe() {
    view_ = operations.probe(node);
    pause(world.dice.between(1ms, 10ms));
    return view_;
}

Result<void> SimulatedCluster::open_session(const NodeName& name, std::string_view session) {
    const int other = number_of(name);
    const std::pair key{other, std::string{session}};
    if (disk.sessions[key] == world.server(other).life) return {};
    if (auto done = task("open_" + key.second); !done) return done;
    if (!answers(other)) return fail(name.str() + " does not answer");
    disk.sessions[key] = world.server(other).life;
    return {};
}

void SimulatedCluster::close_session(const NodeName& name, std::string_view session) {
    (void)task("close_session");
    disk.sessions.erase({number_of(name), std::string{session}});
}

Result<operation::StoredOperation> SimulatedCluster::read_operation(const NodeName& primary) {
    const auto& there = world.server(number_of(primary));
    if (!answers(there.number) || !there.primary) return fail(primary.str() + " is no longer the primary");
    return operations.stored_on(there);
}

Result<void> SimulatedCluster::change_operation(const NodeName& primary, const Change& change) {
    auto stored = task("publish").and_then([&] { return read_operation(primary); });
    return stored.and_then(change).transform([&] { operations.store(number_of(primary), stored->value()); });
}

void SimulatedCluster::record_in_history(const operation::PlannedOperation& /*operation*/,
                                         const operation::PlannedStep& step) const {
    waited_ = 0s;
    world.note(step.what + ": " + std::string{name_of(step.state)} + " " + step.detail);
}

void SimulatedHost::require_hold(const std::string& action) const {
    operations.require(is_agent_held() && !operations.agent(node).lives(), "a worker " + action + " beside its agent");
}

Result<void> SimulatedHost::hold_agent() {
    if (!is_agent_held())
        if (auto done = task("hold_agent"); !done) return done;
    world.host(node).held = true;
    while (operations.agent(node).lives()) pause(10ms);
    return {};
}

Result<void> SimulatedHost::release_agent() {
    if (!is_agent_held()) return {};
    return task("release_agent").transform([this] {
        world.host(node).held = false;
        world.at(node, world.boot(node) + 60ms, [&agent = operations.agent(node)] { agent.start(); });
    });
}

Result<void> SimulatedHost::end() {
    return release_agent().and_then([this] { return task("end"); }).transform([this] {
        disk.needs_worker = false;
        disk.request.reset();
    });
}

void SimulatedHost::write_first_lease(Term term) {
    if (!task("write_first_lease") || !is_running()) return;
    auto seen = view();
    seen.host.emplace().postmaster_pid = static_cast<int>(server.life);
    auto lease = failover::initial_lease(seen, State{}, config_.policy);
    if (!lease) return;
    lease->term = std::max(lease->term, term + 1);
    require_hold("writes a lease");
    operations.grant_first_lease(node, *lease);
}

Result<void> SimulatedHost::start(bool as_is) {
    if (is_running()) return {};
    if (auto done = task("start"); !done) return done;
    require_hold("starts the server");
    if (!as_is) {
        server.standby_signal = true;
        server.upstream.reset();
    }
    return world.start_server(node) ? Result<void>{} : fail("the data directory is incomplete");
}

Result<void> SimulatedHost::stop() {
    if (!is_running()) return {};
    if (auto done = task("stop"); !done) return done;
    require_hold("stops the server");
    world.shut_down(node, [] {});
    for (int polls = 0; is_running() && polls < 50; ++polls) pause(10ms);
    world.kill_server(node);
    server.shut_down = true;
    return {};
}

Result<void> SimulatedHost::enlist(int other, const operation::PlannedOperation& operation) {
    if (!answers(other) || !operations.agent(other).lives()) return fail("the agent did not answer");
    if (!operations.host(other).needs_worker) operations.enlist(other, operation);
    return {};
}

void SimulatedHost::become_standby(const Server& data, int upstream) {
    require_hold("replaces the data");
    operations.require(!is_running(), "a worker replaces the data of a running server");
    auto copy = data;
    copy.standby_signal = true;
    copy.led_last = false;
    copy.upstream = upstream;
    copy.promise_tag.clear();
    copy.replayed = copy.wal.size();
    copy.sync_names = server.sync_names;
    copy.slots.assign(copy.slots.size(), false);
    exchange_data(server, copy);
    world.server(upstream).slots.at(static_cast<std::size_t>(node)) = true;
}

}  // namespace pgcm::sim
