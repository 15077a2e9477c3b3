#include "operation/command.hpp"

#include <fmt/format.h>
#include "operation/follow.hpp"
#include "operation/worker_host.hpp"
#include "os/effective_user.hpp"
#include "output/units.hpp"

namespace pgcm::operation {

Result<void> Command::find_nodes() {
    if (!has_unix_users()) return fail(ErrorCode::usage, "this command is not supported on Windows");
    const auto is_up = [](const Observation* node) {
        return node->reach == Reach::accepting && has_acting_agent(*node);
    };
    // The workers of the last operation end a moment after it.
    cluster_.wait_until(5s, [&](const View& view) { return std::ranges::all_of(view.servers(), is_up); });
    if (auto ready = check_agents_can_operate(cluster_); !ready) return ready;

    nodes_ = {cluster_.primary().value()};
    for (const auto* node : cluster_.view().servers()) {
        if (node->node == primary()) continue;
        if (is_up(node) && node->role == Role::standby)
            nodes_.push_back(node->node);
        else
            absent_.push_back(node->node.str());
    }
    return {};
}

Result<void> Command::find_all_nodes() {
    if (auto found = find_nodes(); !found || absent_.empty()) return found;
    return fail(ErrorCode::refused,
                "the server or the agent of " + absent_.front() + " is not running, and all nodes take part",
                "start it, or remove the node; see `pgcm status`");
}

Result<PlannedOperation> Command::carry_out(const PlannedOperation& operation, const std::string& plan,
                                            milliseconds step_timeout,
                                            const std::function<Result<nlohmann::json>()>& begin) {
    // Each agent serves one client, and the coordinator needs the others.
    for (const auto& node : nodes_)
        if (node != primary()) agents_.close(node);
    if (auto agreed = options_.agree(plan); !agreed) return fail(agreed.error());
    if (options_.dry_run) return operation;

    const auto begun = begin();
    agents_.close(primary());
    if (!begun) return fail(begun.error());
    return follow_operation(cluster_, operation.id, {options_.progress, step_timeout}).and_then(outcome_of);
}

Result<OperationReport> Command::abandon(const HostRecord& record, LocalRequest request,
                                         const std::string& consequence) {
    const auto command = command_of(record.operation);
    const auto& coordinator = record.coordinator.str();
    const bool is_coordinator = record.coordinator == config().local;
    if (const auto* seen = cluster_.probe().find(record.coordinator);
        !is_coordinator && seen != nullptr && accepts_as(Role::primary, *seen))
        return fail(ErrorCode::refused, coordinator + " is running, and continues the " + command,
                    record.operation.is_of_upgrade() ? "to stop it, run `pgcm upgrade --rollback` on that host"
                                                     : "run this on that host first");
    const auto condition = is_coordinator
                               ? ", and its server starts as a standby."
                               : ". You guarantee that " + coordinator + " stays down until it has done the same.";
    if (auto agreed = options_.agree("This host leaves the " + command + condition + consequence); !agreed)
        return fail(agreed.error());

    const auto ask_worker = [&]() -> Result<void> {
        const auto& state_dir = config().state_dir;
        if (auto written = write_request(state_dir, record.operation, request); !written) return written;
        const auto timeout = 10 * config().command_timeout;
        if (cluster_.wait_until(timeout, [&](const View&) { return !is_worker_needed(state_dir); })) return {};
        return fail(ErrorCode::timeout,
                    fmt::format("the worker has not ended within {}; the request stands", output::duration(timeout)),
                    "check that pgcm-watch runs, and see " + state_dir + "/worker.log");
    };
    OperationReport report{
        record.operation.is_of_restore() ? "abandon_restore" : std::string{name_of(record.operation.kind)},
        options_.dry_run,
        {}};
    return server::run_blocking_step(report, options_.progress, "release",
                                     "start the server as a standby, and release the agent", ask_worker)
        .transform([&] { return report; });
}

}  // namespace pgcm::operation
