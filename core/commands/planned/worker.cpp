#include "commands/planned/worker.hpp"

#include <fmt/format.h>

#include "commands/restart.hpp"
#include "config/load.hpp"
#include "failover/manual_checks.hpp"
#include "model/request_expiry.hpp"
#include "node/workers.hpp"
#include "operation/command_lock.hpp"
#include "operation/preconditions.hpp"
#include "operation/store.hpp"
#include "os/files.hpp"
#include "output/units.hpp"
#include "postgres/protocol.hpp"

namespace pgcm::commands {
namespace {

// A switchover that was planned for the night must not happen in the morning.
constexpr milliseconds longest_delay = std::chrono::minutes{15};
constexpr milliseconds stop_delay = 3s;

class OperationWorker {
  public:
    explicit OperationWorker(config::Config config) : cluster_(std::move(config), postgres::worker_session) {}

    // Returns whether there may be another step for this process.
    Result<bool> run_next_step() {
        const auto primary = find_primary();
        auto is_alone = primary.and_then([this](const NodeName& node) { return take_lock(node); });
        if (!is_alone || !*is_alone) return is_alone;

        // An operation that begins at once is covered by the lock of its command.
        const auto& planned = cluster_.view().find(*primary)->planned;
        const bool begins_on_schedule = planned && planned->not_before && planned->step.empty();
        operation::CommandLock lock{config(), "scheduled operation", {}};
        if (begins_on_schedule && !lock.acquire()) return false;

        auto stored = operation::change_operation(
            cluster_, *primary, [this](operation::StoredOperation& found) { return begin_step(found); });
        if (!stored) return fail(stored.error());
        auto& operation = *stored;
        auto* step = operation && operation->is_active() ? operation->current_step() : nullptr;
        if (step == nullptr || step->state != StepState::running) return false;

        const auto outcome = execute(*step);
        step->end(outcome, cluster_.clock().wall());
        operation::record_in_history(config(), *operation, *step);
        const auto index = static_cast<std::size_t>(step - operation->steps.data());
        return end_step(*operation, index, outcome).map([&] { return outcome.has_value(); });
    }

  private:
    using Detail = Result<std::string>;
    const config::Config& config() const { return cluster_.config(); }

    Result<NodeName> find_primary() {
        cluster_.wait_until(config().command_timeout, [this](const View&) { return cluster_.primary().has_value(); });
        return cluster_.primary();
    }

    // After a switchover, the agent of the new primary may have started a worker of its own.
    Result<bool> take_lock(const NodeName& primary) {
        const auto sql = "SELECT pg_catalog.pg_try_advisory_lock" +
                         postgres::lock_arguments(config().cluster, postgres::TurnLock::operation_worker);
        return cluster_.query(primary, sql).map([](const postgres::Table& taken) { return taken.single() == "t"; });
    }

    Result<void> begin_step(operation::StoredOperation& operation) {
        const auto now = cluster_.clock().wall();
        if (!operation || !operation->is_active() || now < operation->not_before.value_or(now)) return {};
        if (operation->has_coordinator()) return end_if_abandoned(*operation);

        auto* step = operation->current_step();
        if (step == nullptr) {
            operation->state = operation::OperationState::done;
        } else if (step->state == StepState::running) {
            is_continued_ = true;  // its worker has died
        } else if (operation->is_cancelled) {
            operation->state = operation::OperationState::cancelled;
        } else if (!operation->has_begun() && now > operation->not_before.value_or(now) + longest_delay) {
            const auto error = fail("no agent could begin it within " + output::duration(longest_delay));
            step->end(error, now);
            operation->fail_with(error.value());
            operation::record_in_history(config(), *operation, *step);
        } else {
            if (step->kind == operation::PlannedStepKind::restart) step->before = start_time_of(step->node);
            step->begin(now);
        }
        return {};
    }

    // Without the coordinator on the primary's host, another node has taken over.
    Result<void> end_if_abandoned(operation::PlannedOperation& operation) const {
        if (exists(node::upgrade_marker(config().state_dir)).value_or(true))
            return fail(ErrorCode::busy, operation.title + " is in progress");
        operation.fail_with({ErrorCode::failed, operation.title + " was abandoned", "pgcm status; pgcm history"});
        return {};
    }

    Result<void> end_step(const operation::PlannedOperation& ours, std::size_t index, const Detail& outcome) {
        const auto record = [&](operation::StoredOperation& operation) -> Result<void> {
            const bool is_same = operation && operation->id == ours.id && operation->is_active();
            if (!is_same || operation->current_step() != &operation->steps.at(index)) return {};
            operation->steps[index] = ours.steps[index];
            if (!outcome) operation->fail_with(outcome.error());
            if (outcome && operation->current_step() == nullptr) operation->state = operation::OperationState::done;
            return {};
        };
        const auto primary = find_primary();
        if (!primary) return fail(primary.error());
        return operation::change_operation(cluster_, *primary, record).map([](const operation::StoredOperation&) {});
    }

    Detail execute(const operation::PlannedStep& step) {
        if (config().find(step.node) == nullptr) return fail(step.node.str() + " is no longer a node of the cluster");
        wait_for_earlier_requests();
        const auto primary = cluster_.primary();
        if (!primary) return fail(primary.error());

        if (step.kind == operation::PlannedStepKind::restart) return restart(step);
        if (step.kind == operation::PlannedStepKind::switchover) return switch_over_from(step, *primary);
        if (step.kind == operation::PlannedStepKind::maintenance) return begin_maintenance(step);
        return fail(fmt::format("the step {} does not belong to this operation", name_of(step.kind)));
    }

    // A worker that died may have left a request that an agent is carrying out.
    void wait_for_earlier_requests() {
        cluster_.wait_until(config().command_timeout, [this](const View& view) {
            const auto name = cluster_.primary();
            const auto* primary = name ? view.find(*name) : nullptr;
            if (primary == nullptr) return false;
            const auto& request = primary->rebuild;
            const bool is_restarting = request && request->restarts && stands(*request, view);
            return !is_restarting && operation::check_no_switchover(view).has_value();
        });
    }

    std::string start_time_of(const NodeName& node) {
        if (config().find(node) == nullptr) return "";
        const auto time = cluster_.query(node, "SELECT pg_catalog.pg_postmaster_start_time()");
        return time ? time->single().value_or("") : "";
    }

    Result<void> wait_until_back(const NodeName& name) {
        const auto is_back = [&](const View& view) {
            const auto& node = *view.find(name);
            const auto primary = cluster_.primary();
            if (!primary || !has_session(*view.find(*primary), agent_session(name))) return false;
            // A delayed standby connects only when it has replayed its own WAL.
            const bool is_delayed = config().find(name)->delay > 0ms && node.replays_own_wal;
            return name == *primary || is_delayed || (node.wal_receiver && node.wal_receiver->status == "streaming");
        };
        const auto timeout = config().command_timeout + config().policy.primary_start_timeout;
        if (cluster_.wait_until(timeout, is_back)) return {};
        return fail(ErrorCode::timeout,
                    fmt::format("{} does not stream from the primary after {}", name.str(), output::duration(timeout)),
                    "pgcm status; on its host: pgcm history");
    }

    Detail restart(const operation::PlannedStep& step) {
        // The node's agent may have just taken the earlier worker's request, and be about to stop the server.
        if (is_continued_)
            cluster_.wait_until(stop_delay, [&](const View&) { return start_time_of(step.node) != step.before; });
        auto done = wait_until_back(step.node);
        const bool was_restarted = !step.before.empty() && start_time_of(step.node) != step.before;
        if (done && !was_restarted) {
            const auto before = cluster_.view();
            done = primary_for_restart(before, step.node).and_then([&](const NodeName& primary) {
                return cluster_.run(restart_server(config(), cluster_.resolver(), step.node, primary));
            });
            if (done) done = cluster_.run(wait_for_replication(config(), before));
            if (done) done = wait_until_back(step.node);
        }
        return done.map([] { return std::string{}; });
    }

    Detail switch_over_from(const operation::PlannedStep& step, const NodeName& primary) {
        const auto to = NodeName::make(step.argument);
        if (primary != step.node) {
            if (to && primary != *to)
                return fail(ErrorCode::refused, primary.str() + " has become the primary meanwhile", "pgcm switchover");
            // Without a target, the aim was to move the primary away, and its host may be down.
            cluster_.wait_until(config().policy.follow_check_after, [&](const View& view) {
                return streams(*view.find(step.node), *view.find(primary), config().policy);
            });
            return primary.str() + " is the primary";
        }

        // A standby that has just returned may still be catching up.
        cluster_.wait_until(config().command_timeout, [&](const View& view) {
            return to ? failover::against_switchover(view, State{}, config().policy, *to).empty()
                      : failover::switchover_target(view, State{}, config().policy).has_value();
        });
        const auto done = switch_over(config(), {.to = to ? std::optional{*to} : std::nullopt});
        if (!done) return fail(done.error());
        cluster_.probe();
        return cluster_.primary().value_or(NodeName{}).str() + " is the primary";
    }

    Detail begin_maintenance(const operation::PlannedStep& step) {
        const auto done = change_members(config(), {.alters = {{step.node, {"maintenance=" + step.argument}}}});
        return done.map(
            [&](const CommandResult&) { return "end it with: pgcm resume " + shell_quoted(step.node.str()); });
    }

    operation::BlockingCluster cluster_;
    bool is_continued_ = false;
};

}  // namespace

Result<void> work_on_operation(const std::string& config_file) {
    // The membership may change between two steps.
    for (;;) {
        auto config = config::load(config_file);
        if (!config) return fail(config.error());
        if (!config->local) return {};

        const auto more = OperationWorker{std::move(*config)}.run_next_step();
        if (!more) return fail(more.error());
        if (!*more) return {};
    }
}

}  // namespace pgcm::commands
