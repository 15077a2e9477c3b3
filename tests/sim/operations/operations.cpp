#include "operations.hpp"

#include "backup/restore_steps.hpp"
#include "failover/membership/recovery.hpp"
#include "host.hpp"
#include "model/unfinished_operation.hpp"
#include "observe.hpp"
#include "operation/follow.hpp"
#include "postgres/role_settings.hpp"
#include "upgrade/steps.hpp"

namespace pgcm::sim {
namespace {

constexpr int old_version = 15, new_version = 17;

Scenario scenario_for(Layout layout, std::uint64_t seed) {
    Scenario scenario;
    scenario.seed = seed;
    scenario.heals_at = 1h;
    // Some checks of the World apply only if no server is stopped on purpose.
    scenario.faults = {{1h, FaultKind::operator_stop}};
    auto& setting = scenario.setting;
    setting.strict = layout != Layout::loose;
    setting.sync = setting.strict ? SyncMode::quorum : SyncMode::automatic;
    if (layout == Layout::five) setting.nodes = 5;
    if (layout == Layout::witnessed) {
        setting.nodes = 2;
        setting.witnesses = 1;
        setting.adaptive = true;
    }
    return scenario;
}

}  // namespace

Operations::Operations(OperationKind operation_kind, Layout cluster_layout, std::uint64_t seed)
    : scenario(scenario_for(cluster_layout, seed)),
      kind(operation_kind),
      layout(cluster_layout),
      hosts_(static_cast<std::size_t>(world.nodes())) {
    world.begin();
    supervise();
    run_until(600ms, [] { return false; });
    backup = world.server(0);
    run_until(600ms, [] { return false; });
    if (layout == Layout::absent) cut_power(2, world.dice.between(200ms, 1500ms));

    if (kind != OperationKind::rollback && kind != OperationKind::undo_restore) return;
    kind = is_upgrade() ? OperationKind::upgrade : OperationKind::restore;
    run();
    kind = operation_kind;
}

// The stacks of the workers refer to the hosts.
Operations::~Operations() {
    for (auto& one : hosts_) one.worker.reset();
}

void Operations::require(bool holds, const std::string& violation) const {
    if (!holds) world.violated(violation);
}

void Operations::begin() {
    using Kind = operation::PlannedStepKind;
    const auto primary = node_name(0);
    result = {.kind = kind,
              .title = kind == OperationKind::upgrade ? "upgrade to 17" : "back to 15",
              .id = std::string{name_of(kind)}};
    auto& order = host(0).restore = {};
    order.coordinator = primary;
    order.term = (kind == OperationKind::restore ? 1 : 2) * failover::recovery_term_step;
    order.left = world.server(0).timeline;
    if (kind == OperationKind::restore) order.plan.emplace();
    for (int node = 1; node < world.nodes(); ++node)
        if (world.host(node).on) order.participants.push_back(node_name(node));

    if (is_planned())
        result.steps = {{Kind::restart, "restart b", node_name(1)},
                        {Kind::switchover, "switch over", primary},
                        {Kind::restart, "restart c", node_name(2), "last"}};
    else if (is_upgrade())
        result.steps = (kind == OperationKind::upgrade ? upgrade::upgrade_steps : upgrade::rollback_steps)(
            primary, old_version, new_version);
    else
        result.steps = backup::restore_steps(order);
    store(0, result);
    if (!is_planned()) enlist(0, result);
}

void Operations::enlist(int node, const operation::PlannedOperation& operation) {
    auto& there = host(node);
    there.needs_worker = true;
    there.has_swapped = false;
    there.restore = host(0).restore;
    there.restore.operation = operation;

    auto& record = there.upgrade;
    record.operation = operation;
    record.coordinator = node_name(0);
    record.old_copy.version = old_version;
    record.new_copy.version = new_version;
    record.is_committed = record.is_released = record.goes_back = false;
    if (layout != Layout::linked && layout != Layout::kept) return;
    record.keeper = node_name(layout == Layout::kept ? 0 : 2);
    for (int other = 0; other < world.nodes(); ++other)
        if (node_name(other) != record.keeper) record.methods[name_of_host(other)] = FileTransfer::link;
}

void Operations::run(Mishaps mishaps) {
    mishaps_ = std::move(mishaps);
    points.clear();
    begin();
    while (run_until(60s, [this] { return dead_ || is_settled(); }) && dead_) outlast(*dead_);
    require(!has_workers(), "the operation does not end");
    require(commits(), "no client commits after the operation");
    require(is_settled(), "the cluster does not settle after the operation");
    check_rows();
    check_result();
}

bool Operations::run_until(Time limit, const std::function<bool()>& condition) {
    for (const auto end = world.schedule.now() + limit; !condition();) {
        if (world.schedule.now() >= end) return false;
        for (const auto next = world.schedule.now() + 50ms; world.schedule.step(next);) check_holds();
    }
    return true;
}

// As `pgcm status` advises on that host.
LocalRequest Operations::way_to_abandon(int node) {
    auto view = probe(node);
    view.planned = postgres::parse_planned(operation_text(host(node).restore.operation));
    view.planned.value().coordinator = node_name(0);
    const auto facts = unfinished_operation(view).value().facts;
    const auto advice = std::ranges::find(facts, "abandon", &Fact::key);
    require(advice != facts.end(), "status names no way out");

    const auto command = std::get<std::string>(advice->value);
    world.note("on " + name_of_host(node) + ": " + command);
    // If only the dead host has the old data, the command refuses, and its hint is to keep the new version.
    bool is_old_data_left = false;
    for (int other = 0; other < world.nodes(); ++other)
        is_old_data_left |= other != dead_ && !host(other).upgrade.is_old_copy_spent;
    const bool rolls_back = command.find("--rollback") != std::string::npos && is_old_data_left;
    is_abandoned_ = true;
    is_way_back_requested_ |= rolls_back;
    return rolls_back ? LocalRequest::abandon_to_old : LocalRequest::abandon;
}

void Operations::outlast(int dead) {
    const auto is_over = [this] { return !has_workers() && commits(); };
    mishaps_.clear();
    run_until(1s, [] { return false; });
    if (dead == 0 && !run_until(3s, is_over))
        for (int node = 1; node < world.nodes(); ++node)
            if (host(node).needs_worker) host(node).request = way_to_abandon(node);
    require(run_until(40s, is_over) || needs_host(dead), "the others do not go on without the dead host");
    if (commits()) check_rows();

    world.note(name_of_host(dead) + " boots");
    dead_.reset();
    world.host(dead).on = true;
    agent(dead).host_booted();
    agent(dead).start();
    if (dead == 0 && !run_until(4s, [this] { return !host(0).needs_worker || !result.is_active(); }))
        host(0).request = way_to_abandon(0);
}

void Operations::supervise() {
    for (int node = 0; node < world.nodes(); ++node)
        if (world.host(node).on) supervise(node);
    world.schedule.after(50ms, [this] { supervise(); });
}

// As node::WorkerLauncher and the agent do.
void Operations::supervise(int node) {
    auto& there = host(node);
    if (auto& own = agent(node); world.host(node).held && own.lives() && !own.at_work() && !own.fencing()) {
        world.arm_guard(node, std::nullopt, std::nullopt);
        own.kill();
        own.disk.record = {};
    }
    if (there.worker && there.worker->has_ended()) kill_worker(node);
    if (there.worker || world.schedule.now() < there.started_at + 1s) return;

    const auto stored =
        world.server(node).writable() && agent(node).lives() ? stored_on(world.server(node)) : std::nullopt;
    if (!there.needs_worker && !(stored && stored->is_active())) return;
    const auto work = !there.needs_worker ? work_on_planned : is_upgrade() ? work_on_upgrade : work_on_restore;
    there.started_at = world.schedule.now();
    there.worker = std::make_shared<WorkerProcess>([this, work, node] {
        if (const auto done = work(*this, node); !done)
            world.note("the worker of " + name_of_host(node) + ": " + done.error().what);
    });
    there.worker->resume();
}

std::optional<Mishap> Operations::reach(int node, const std::string& task) {
    const auto* step = result.current_step();
    const auto step_name = step == nullptr          ? "end"
                           : step->argument.empty() ? std::string{name_of(step->kind)}
                                                    : step->argument;
    auto point = name_of_host(node) + " " + step_name + " " + task;
    if (std::ranges::count(points, point) > 0) point += " again";
    if (std::ranges::count(points, point) > 0) return std::nullopt;
    points.push_back(point);

    const auto found = mishaps_.find(point);
    world.note("  " + point + (found == mishaps_.end() ? "" : ": " + std::string{name_of(found->second)}));
    if (found == mishaps_.end()) return std::nullopt;
    world.schedule.after(0ms, [this, node, mishap = found->second] { strike(node, mishap); });
    return found->second;
}

void Operations::strike(int node, Mishap mishap) {
    struck_.insert(mishap);
    switch (mishap) {
        case Mishap::error:
        case Mishap::stall: return;
        case Mishap::kill: return kill_worker(node);
        case Mishap::crash: return world.kill_server(node);
        case Mishap::power_cut: return cut_power(node, world.dice.between(200ms, 4s));
        case Mishap::blackout:
            for (int other = 0; other < world.nodes(); ++other) cut_power(other, world.dice.between(200ms, 3s));
            return;
        case Mishap::request: return request_way_back();
        case Mishap::dead_peer: node = (node + 1) % world.nodes(); break;
        case Mishap::dead_host: break;
    }
    if (dead_ || !world.host(node).on) return;
    dead_ = node;
    cut_power(node, 1h);
}

void Operations::kill_worker(int node) {
    host(node).worker.reset();
    host(node).sessions.clear();
}

void Operations::cut_power(int node, Time lasts) {
    kill_worker(node);
    world.crash_host(node, lasts);
}

void Operations::request_way_back() {
    if (kind == OperationKind::upgrade && host(0).needs_worker && !host(0).upgrade.is_released) {
        host(0).request = LocalRequest::rollback;
        is_way_back_requested_ = true;
    }
    SimulatedCluster command{*this, 1, false};
    is_way_back_requested_ |= operation::cancel_operation(command, false).has_value();
}

View Operations::probe(int node) {
    auto view = look_around(world, node, world.first_list);
    for (auto& seen : view.nodes) {
        if (seen.reach != Reach::accepting) continue;
        const auto& server = world.server(number_of(seen.node));
        for (const auto& other : hosts_)
            for (const auto& [session, life] : other.sessions)
                if (session.first == server.number && life == server.life) seen.sessions->push_back(session.second);
        for (auto& replica : *seen.replicas) replica.sync_state = "quorum";

        const auto stored = stored_on(server);
        if (!stored || !stored->is_active()) continue;
        seen.planned.emplace().id = stored->id;
        for (const auto& step : stored->steps)
            if (step.state != StepState::planned) seen.planned->step = name_of(step.kind);
    }
    return view;
}

operation::StoredOperation Operations::stored_on(const Server& server) const {
    const auto* order = world.order_at(server, FaultKind::operation);
    if (order == nullptr) return std::nullopt;
    return records.at(static_cast<std::size_t>(order - world.orders.data()));
}

void Operations::store(int primary, const operation::PlannedOperation& operation) {
    records[world.orders.size()] = operation;
    world.keep(primary, {FaultKind::operation, {}, {}});
    if (is_planned()) result = operation;
}

void Operations::grant_first_lease(int node, const failover::LeaseRecord& lease) {
    agent(node).disk.record = lease;
    for (const auto& vote : lease.votes) {
        if (vote.valid_until <= world.boot(node)) continue;
        const int voter = number_of(vote.voter);
        require(voter >= world.nodes() || world.host(voter).held, "a first lease is written while another agent acts");
        world.voted_by_proxy(voter, node);
    }
    world.handed_over_at_ = world.schedule.now();
}

void Operations::mark(Server& server, Term term) {
    world.marks.push_back({"m" + std::to_string(world.marks.size()), server.timeline, term});
    server.wal.push_back(-static_cast<Record>(world.marks.size()));
    server.slots.assign(server.slots.size(), true);
    server.term = term;
}

}  // namespace pgcm::sim
