// When the agent starts its worker processes.
#include "agent/agent.hpp"
#include "failover/manual_checks.hpp"
#include "failover/readiness.hpp"
#include "postgres/protocol.hpp"

namespace pgcm::agent {

// The primary's agent runs the worker, so the operation continues after a switchover or a failover.
void Agent::start_planned_operation(const View& view) {
    const auto* local = view.local_node();
    if (around_.workers == nullptr || !accepts_as(Role::primary, *local) || !local->planned) return;

    const bool is_due = view.taken_at >= local->planned->not_before.value_or(WallTime{});
    if (is_due && !has_session(*local, std::string{postgres::worker_session})) around_.workers->start_operation();
}

// It also runs on a standby, which may have joined since `pgcm backup setup`.
void Agent::start_backup_worker(const View& view) {
    const auto* local = view.local_node();
    if (around_.workers == nullptr || local->reach != Reach::accepting || !local->archives || at_work_) return;
    if (host_checks_->is_backup_worker_due(local->role == Role::primary, view.taken_at))
        around_.workers->start_backup();
}

// An intermediate version may block commits or a failover. Until it does, the operator may repeat the command.
void Agent::settle_interrupted_change(const failover::Turn& turn) {
    const auto& view = turn.view;
    const auto* local = view.local_node();
    if (around_.workers == nullptr || !accepts_as(Role::primary, *local) || failover::paused(view, turn.state) ||
        !failover::is_change_interrupted(*local, config_.policy))
        return change_interrupted_at_.reset();

    if (!change_interrupted_at_) change_interrupted_at_ = view.at;
    const auto patience = local->commit_wait > config_.policy.scan_period ? 5s : 30s;
    if (view.at < *change_interrupted_at_ + patience) return;
    change_interrupted_at_ = view.at;
    around_.workers->start_operation();
}

}  // namespace pgcm::agent
