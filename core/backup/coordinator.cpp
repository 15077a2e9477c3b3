#include "backup/coordinator.hpp"

#include "failover/membership/recovery.hpp"
#include "model/assert.hpp"

namespace pgcm::backup {
namespace {

const Error restore_cancelled{ErrorCode::interrupted, "cancelled by the operator", {}};

bool can_go_back_from(CoordinatorTask task) {
    const auto stage = stage_of(task);
    return stage == Stage::preparing || stage == Stage::holding || stage == Stage::stopping;
}

}  // namespace

Detail RestoreCoordinator::execute(const operation::PlannedStep& step) {
    using Task = CoordinatorTask;
    using operation::no_detail;
    const auto task = task_of(step);
    (void)publish();
    // The operator's command has accepted the cancellation, because it has not seen this step yet.
    if (operation_.is_cancelled && can_go_back_from(task)) return fail(restore_cancelled);
    if (stage_of(task) == Stage::serving && has_successor()) return "another node has become the primary";

    switch (task) {
        case Task::restore: return restore();
        case Task::await_copies: return await_copies().transform(no_detail);
        case Task::await_holds: return await_holds(operation::hold_timeout).transform(no_detail);
        case Task::hold_agent: return hold_agent().transform(no_detail);
        case Task::await_stops: return await_stops().transform(no_detail);
        case Task::stop_server: return stop_server().transform(no_detail);
        case Task::promote: return promote_kept_copy();
        case Task::swap: return check_nobody_left().and_then([this] { return swap(); });
        case Task::start_new: return run_server().transform(no_detail);
        case Task::serve: return run_server().and_then([this] { return serve(); });
        case Task::await_standbys: return run_server().and_then([this] { return await_standbys(); });
        case Task::release_new: return release_new().transform(no_detail);
        case Task::start_old: return start_old();
        case Task::release_old:
            if (host_.is_agent_held()) offer_first_lease(0);
            return release().transform(no_detail);
        case Task::discard: break;
    }
    return discard().transform(no_detail);
}

RestoreCoordinator::OnFailure RestoreCoordinator::on_failure(const operation::PlannedStep& step) const {
    return can_go_back_from(task_of(step)) ? OnFailure::go_back : OnFailure::repeat;
}

void RestoreCoordinator::go_back(const operation::PlannedStep& failed, Error error) {
    PGCM_ASSERT(can_go_back_from(task_of(failed)));
    operation_.skip_remaining_steps();
    error.what += "; the cluster keeps its data";
    if (!operation_.is_cancelled) operation_.error = std::move(error);
    std::ranges::copy(return_steps(record_.coordinator, task_of(failed)), std::back_inserter(operation_.steps));
}

// From the release on, the agents may have the new membership.
bool RestoreCoordinator::may_abandon() const {
    const auto* step = operation_.current_step();
    return step != nullptr && stage_of(task_of(*step)) != Stage::releasing;
}

// A failover and a return to this node leave the timeline from which the copies were made.
bool RestoreCoordinator::is_still_primary() const {
    return HoldCoordinator::is_still_primary() &&
           (local().timeline == record_.left || has_restored_data(local(), record_));
}

// A node that was down may have rejoined and been elected. Starting this server would then make two primaries.
bool RestoreCoordinator::has_successor() const {
    return std::ranges::any_of(cluster_.view().nodes, [this](const Observation& node) {
        return node.node != record_.coordinator && accepts_as(Role::primary, node) && has_restored_data(node, record_);
    });
}

Result<void> RestoreCoordinator::check_goes_on() {
    if (host_.is_asked_to_abandon()) return fail(ErrorCode::interrupted, "abandoned by the operator");
    cluster_.probe();
    if (cluster_.primary().value_or(record_.coordinator) != record_.coordinator)
        return fail(record_.coordinator.str() + " is no longer the primary", "run the restore again");
    const auto stored = cluster_.read_operation(record_.coordinator).value_or(std::nullopt);
    if (stored && stored->is_cancelled) operation_.is_cancelled = true;
    return operation_.is_cancelled ? fail(restore_cancelled) : Result<void>{};
}

Result<void> RestoreCoordinator::hold_agent() {
    return (host_.is_agent_held() ? run_server() : Result<void>{})
        .and_then([this] { return await_holds(operation::hold_timeout); })
        .transform([this] { host_.checkpoint(); })
        .and_then([this] { return hold_own_agent(); });
}

// The participants stop when they read this step.
Result<void> RestoreCoordinator::await_stops() {
    record_.outage_began = record_.outage_began.value_or(now());
    return run_server().and_then([this] { return publish(); }).and_then([this] {
        return await_sessions(postgres::stopped_session, "stop the servers", config().command_timeout);
    });
}

Result<void> RestoreCoordinator::stop_server() {
    return run_server().and_then([this] { return archive_last_commit(); }).and_then([this] { return host_.stop(); });
}

bool RestoreCoordinator::wait_while_running(milliseconds timeout, const std::function<bool()>& condition) {
    cluster_.wait_until(timeout,
                        [&](const View&) { return condition() || !host_.is_running() || host_.is_asked_to_abandon(); });
    return condition();
}

std::string RestoreCoordinator::not_streaming() const {
    return participants_that([this](const NodeName& name) {
        const auto& node = *cluster_.view().find(name);
        const bool is_delayed = config().find(name)->delay > 0ms && node.reach == Reach::accepting;
        return !is_delayed && !streams(node, local(), config().policy);
    });
}

Detail RestoreCoordinator::serve() {
    if (wait_while_running(config().command_timeout, [this] { return failover::can_commit(local()); }))
        return describe_outage();
    // The agents let commits go on without a standby, or rejoin a node that was down. That needs this agent's lease.
    const bool is_absent_node_back = std::ranges::any_of(cluster_.view().nodes, [this](const Observation& node) {
        return accepts_as(Role::standby, node) && !std::ranges::contains(participants_, node.node);
    });
    if (!config().policy.sync_strict || is_absent_node_back) return "no standby streams yet";
    return fail("commits still wait for a synchronous standby", "on the standbys: pgcm history");
}

Detail RestoreCoordinator::await_standbys() {
    wait_while_running(config().command_timeout, [this] { return not_streaming().empty(); });
    if (!accepts_as(Role::primary, local())) return fail("the server has stopped", "see the server log");
    return settle_for_majority(not_streaming(),
                               [](const Observation* voter) { return voter->reach == Reach::accepting; });
}

Result<void> RestoreCoordinator::release_new() {
    if (!host_.is_agent_held()) return release();
    // Participants that have abandoned the restore with its data may need this node for an election.
    const auto left = participants_that([this](const NodeName& name) {
        const auto& node = *cluster_.view().find(name);
        return operation::has_acting_agent(node) && has_restored_data(node, record_);
    });
    return (has_successor() || !left.empty() ? Result<void>{} : run_server())
        .and_then([this] { return adopt_membership(); })
        .transform([this] { offer_first_lease(record_.term); })
        .and_then([this] { return release(); });
}

// A server that stays down is the agent's to start, as a standby.
Detail RestoreCoordinator::start_old() {
    if (!host_.is_agent_held()) return "";
    if (const auto running = run_server(); !running) return running.error().what;
    (void)publish();
    wait_while_running(operation::hold_timeout, [this] { return not_streaming().empty(); });
    return "";
}

}  // namespace pgcm::backup
