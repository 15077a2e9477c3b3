#include "operation/follow.hpp"

#include <fmt/format.h>

#include <boost/asio/signal_set.hpp>
#include <csignal>

#include "model/unfinished_operation.hpp"
#include "output/units.hpp"
#include "output/words.hpp"

namespace pgcm::operation {
namespace {

constexpr milliseconds follow_interval = 150ms;
// A new primary may show an older operation until the worker has written to it.
constexpr milliseconds missing_operation_timeout = 60s;

// Reports each state of each step once, and in order.
class StepReporter {
  public:
    explicit StepReporter(server::StepProgress progress) : progress_(std::move(progress)) {}

    bool report_changes(const PlannedOperation& operation) {
        reported_.resize(std::max(reported_.size(), operation.steps.size()));
        bool changed = false;
        for (std::size_t i = 0; i < operation.steps.size(); ++i) {
            const auto step = operation.steps[i].report();
            auto& last = reported_[i];
            if (operation.goal && step.what != last.what) last = Step{};  // it was planned anew
            if (operation.goal && step.state == StepState::planned) continue;
            if (step.state < last.state || (step.state == last.state && step.detail == last.detail)) continue;
            last = step;
            changed = true;
            if (progress_) progress_(step);
        }
        return changed;
    }

    // Without a primary no step is reported, and the coordinator's host may be dead.
    void report_obstacle(const Cluster& cluster, nanoseconds unchanged_for) {
        const auto alert = unfinished_operation(cluster.view(), cluster.config().policy.instance);
        if (!alert || !progress_ || unchanged_for < 30s || std::exchange(has_reported_obstacle_, true)) return;
        progress_(server::step_of("wait", "wait for a primary: " + output::words(*alert), StepState::running, ""));
    }

  private:
    bool has_reported_obstacle_ = false;
    server::StepProgress progress_;
    std::vector<Step> reported_;
};

// A switch of sites promotes a node that was passive when this command read the membership.
Result<NodeName> primary_of_any_site(const Cluster& cluster) {
    auto primary = cluster.primary();
    for (const auto& copy : cluster.view().copies)
        if (!primary && accepts_as(Role::primary, copy) && cluster.config().policy.is_passive(copy.node))
            return copy.node;
    return primary;
}

// Probes only when the last primary no longer answers as one.
Result<StoredOperation> read_from_primary(BlockingCluster& cluster) {
    const auto read = [&](const NodeName& primary) { return cluster.read_operation(primary); };
    if (auto stored = primary_of_any_site(cluster).and_then(read)) return stored;
    cluster.probe();
    return primary_of_any_site(cluster).and_then(read);
}

}  // namespace

Result<PlannedOperation> follow_operation(BlockingCluster& cluster, const std::string& id,
                                          const FollowOptions& options) {
    const auto& clock = cluster.clock();
    const auto patience = options.patience > 0ms ? options.patience : 10 * cluster.config().command_timeout;
    const auto signalled = std::make_shared<bool>(false);
    asio::signal_set signals{cluster.executor()};
    if (options.cancels_on_signal) {
        signals.add(SIGINT);
        signals.add(SIGTERM);
        signals.async_wait([signalled](const boost::system::error_code& error, int) { *signalled = !error; });
    }

    StepReporter reporter{options.progress};
    auto changed_at = clock.now(), found_at = clock.now();
    for (; clock.now() < changed_at + patience; cluster.sleep(follow_interval)) {
        if (*signalled && cancel_operation(cluster, false)) {
            *signalled = false;
            signals.clear();
        }
        const auto stored = read_from_primary(cluster);
        const bool is_ours = stored && *stored && (*stored)->id == id;
        if (!stored || is_ours) found_at = clock.now();
        if (clock.now() >= found_at + missing_operation_timeout)
            return fail("the operation is no longer stored: a failover lost it, or another one followed",
                        "pgcm operation; pgcm history");
        if (!stored) reporter.report_obstacle(cluster, clock.now() - changed_at);
        if (!is_ours) continue;

        const auto& operation = **stored;
        const bool is_waiting = operation.not_before && clock.wall() < *operation.not_before;
        if (reporter.report_changes(operation) || is_waiting) changed_at = clock.now();
        if (!operation.is_active()) return operation;
    }
    return fail(
        ErrorCode::timeout,
        fmt::format("the operation has made no progress for {}; the agents continue it", output::duration(patience)),
        "pgcm operation --wait; pgcm history");
}

Result<PlannedOperation> outcome_of(PlannedOperation operation) {
    if (operation.error) return fail(*operation.error);
    if (operation.state != OperationState::cancelled) return operation;
    return fail(ErrorCode::interrupted, operation.title + " was cancelled", "pgcm operation");
}

Result<PlannedOperation> run_operation(BlockingCluster& cluster, const PlannedOperation& operation,
                                       const FollowOptions& options) {
    if (operation.steps.empty()) return operation;
    const auto submitted = cluster.primary().and_then(
        [&](const NodeName& primary) { return submit_operation(cluster, primary, operation); });
    if (!submitted) return fail(submitted.error());
    if (operation.not_before) return operation;
    return follow_operation(cluster, operation.id, options).and_then(outcome_of);
}

Result<PlannedOperation> cancel_operation(Cluster& cluster, bool dry_run, std::optional<OperationKind> only_kind) {
    PlannedOperation cancelled;
    const auto cancel = [&](StoredOperation& operation) -> Result<void> {
        const auto kind = operation && !operation->goal ? operation->kind : OperationKind::switchover;
        if (!operation || !operation->is_active() || kind != only_kind.value_or(kind))
            return fail(ErrorCode::refused,
                        fmt::format("there is no {} to cancel", only_kind ? name_of(*only_kind) : "operation"),
                        "pgcm operation");
        if (operation->is_of_upgrade())
            return fail(ErrorCode::refused, operation->title + " cannot be cancelled", "pgcm upgrade --rollback");
        const auto holds = std::ranges::find(operation->steps, PlannedStepKind::hold, &PlannedStep::kind);
        if (operation->is_of_restore() && (holds == operation->steps.end() || holds->state != StepState::planned))
            return fail(ErrorCode::refused, operation->title + " is about to end, and cannot be cancelled",
                        "pgcm restore --undo");
        operation->is_cancelled = true;
        if (!operation->has_begun() && !operation->has_coordinator()) operation->state = OperationState::cancelled;
        cancelled = *operation;
        return {};
    };
    cluster.probe();
    const auto primary = primary_of_any_site(cluster);
    if (!primary) return fail(primary.error());

    const auto try_on_copy = [&](StoredOperation copy) { return cancel(copy); };
    const auto done =
        dry_run ? cluster.read_operation(*primary).and_then(try_on_copy) : cluster.change_operation(*primary, cancel);
    return done.transform([&] { return cancelled; });
}

}  // namespace pgcm::operation
