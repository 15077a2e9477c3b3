#include "node/workers.hpp"

#include "node/child_call.hpp"
#include "node/hold_signal.hpp"
#include "os/files.hpp"

namespace pgcm::node {
namespace {

constexpr milliseconds marker_poll_interval = 50ms;
// pg_upgrade --check connects to every database.
constexpr milliseconds upgrade_order_timeout = std::chrono::hours{1};
constexpr milliseconds privileges_timeout = 30s;

}  // namespace

WorkerLauncher::Seen WorkerLauncher::read_markers(const std::string& state_dir) {
    return {exists(server::worker_marker_path(state_dir)).value_or(false), is_held(state_dir, HoldReason::operation)};
}

void WorkerLauncher::check_markers() {
    seen_ = read_markers(config_.state_dir);
}

Invocation WorkerLauncher::invocation_of(std::string_view command) const {
    Invocation invocation;
    invocation.program = own_program();
    invocation.argv = {"pgcm", std::string{command}, config_.path};
    invocation.environment = {{"PGCM_NODE", config_.local->str()}, {"NOTIFY_SOCKET", ""}, {"JOURNAL_STREAM", ""}};
    return invocation;
}

void WorkerLauncher::start(Worker& worker, std::string_view command) {
    if (worker.process && !worker.process->ended()) return;
    worker.process.reset();  // it reports its end only once
    if (clock_.now() < worker.started_at + worker.restart_interval) return;
    worker.started_at = clock_.now();

    auto invocation = invocation_of(command);
    invocation.detached_children = true;
    invocation.log_file = config_.state_dir + "/worker.log";
    auto launched = launch(invocation);
    if (launched)
        worker.process.emplace(std::move(*launched));
    else
        log_.say(Level::error, "operation", "could not start the worker: " + launched.error().what);
}

void WorkerLauncher::start_operation() {
    if (!seen_.running) start(worker_, operation_worker_command);
}

void WorkerLauncher::start_backup() {
    if (!seen_.running) start(backup_worker_, backup_worker_command);
}

asio::awaitable<Result<std::string>> WorkerLauncher::run_upgrade_order(std::string order) {
    auto invocation = invocation_of(upgrade_order_command);
    invocation.input = std::move(order);
    invocation.timeout = upgrade_order_timeout;

    // The order may begin an upgrade, whose record must not start the worker of other operations. If this coroutine is
    // cancelled, the next agent reads the markers.
    seen_.running = true;
    const auto outcome = co_await pgcm::run(invocation);
    reading_ = {};
    poll_later();
    if (!outcome) co_return fail(outcome.error());
    if (!outcome->ok()) co_return fail(pgcm::to_error(*outcome, invocation));
    // The reply of the admin channel is a list of fields.
    co_return unpack_result(outcome->output).transform([](const std::string& answer) { return pack({answer}); });
}

asio::awaitable<Result<void>> WorkerLauncher::update_privileges() {
    auto invocation = invocation_of(privileges_command);
    invocation.timeout = privileges_timeout;
    const auto outcome = co_await pgcm::run(invocation);
    if (!outcome) co_return fail(outcome.error());
    if (!outcome->ok()) co_return fail(pgcm::to_error(*outcome, invocation));
    co_return Result<void>{};
}

void WorkerLauncher::supervise(const asio::any_io_executor& executor, bool is_held, std::function<void()> changed) {
    was_held_ = is_held;
    changed_ = std::move(changed);
    reading_ = {};
    timer_.emplace(executor);
    poll_later();
}

void WorkerLauncher::poll_later() {
    if (!timer_) return;
    timer_->expires_after(marker_poll_interval);
    timer_->async_wait([this](const boost::system::error_code& cancelled) {
        if (!cancelled && timer_) poll();
    });
}

// The markers are read on the disk's thread, so each call sees what the call before asked for.
void WorkerLauncher::poll() {
    if (reading_.valid()) {
        if (reading_.wait_for(0s) != std::future_status::ready) return poll_later();

        seen_ = reading_.get();
        if (seen_.running) start(worker_, upgrade_worker_command);
        if (seen_.holds_agent != was_held_ && changed_) std::exchange(changed_, {})();
        if (!seen_.running && !seen_.holds_agent) return;
    }

    const auto task = std::make_shared<std::packaged_task<Seen()>>(
        [directory = config_.state_dir] { return read_markers(directory); });
    if (auto result = task->get_future(); disk_.submit([task] { (*task)(); })) reading_ = std::move(result);
    poll_later();
}

}  // namespace pgcm::node
