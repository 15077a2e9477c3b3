#include "server/operation_runner.hpp"

#include <fmt/format.h>

namespace pgcm::server {

PlannedStep::PlannedStep(std::string step_name, std::string meaning, std::function<Done()> work)
    : PlannedStep(std::move(step_name), std::move(meaning),
                  [work = std::move(work)]() -> Detail { co_return with_detail(co_await work(), ""); }) {}

OperationRunner::OperationRunner(Site& site, std::string operation, std::optional<OperationFile> file, Log log)
    : site_(site), report_{std::move(operation), site.dry_run, {}}, file_(std::move(file)), log_(log) {
    if (!file_) return;
    file_->operation = report_.operation;
    file_->from = site.node.str();
    if (file_->started == WallTime{}) file_->started = site.server.data().clock().wall();
}

StepRunner OperationRunner::new_step(std::string name, std::string what) {
    return {report_, site_.progress, std::move(name), std::move(what), site_.server.data().clock()};
}

Detail OperationRunner::perform(const PlannedStep& step) {
    if (file_ && (log_ == Log::each_step || file_->step.empty())) {
        // On disk before the step begins, or the step does not begin.
        file_->step = step.name;
        const auto written = co_await site_.server.data().write_operation(*file_);
        if (!written) co_return fail(written.error());
    }
    co_return co_await step.effect();
}

Done OperationRunner::take(PlannedStep step, bool may_fail) {
    if (!current_.emplace(new_step(step.name, step.what)).begin()) co_return Result<void>{};
    auto result = co_await perform(step);
    if (result) co_return current_->end({}, *result);

    auto error = std::move(result.error());
    current_->end_as(may_fail ? StepState::skipped : StepState::failed, without_secrets(error.what));
    if (may_fail && error.code != ErrorCode::interrupted) co_return Result<void>{};
    error.what = fmt::format("{}: {}", step.what, without_secrets(error.what));
    co_return fail(std::move(error));
}

Done OperationRunner::begin(std::string step) {
    if (!file_ || dry_run()) co_return Result<void>{};
    file_->step = std::move(step);
    co_return co_await site_.server.data().write_operation(*file_);
}

Done OperationRunner::run(Steps steps) {
    for (auto& step : steps)
        if (auto done = co_await take(std::move(step), false); !done) co_return done;
    co_return Result<void>{};
}

void OperationRunner::skip(std::string name, std::string what, const std::string& why) {
    new_step(std::move(name), std::move(what)).end_as(StepState::skipped, without_secrets(why));
}

void OperationRunner::found(std::string name, std::string what, const std::string& detail) {
    new_step(std::move(name), std::move(what))
        .end_as(dry_run() ? StepState::planned : StepState::done, without_secrets(detail));
}

asio::awaitable<Result<OperationReport>> OperationRunner::finish(Result<void> done) {
    // An operation that was interrupted goes on later: its file stays.
    const bool over = done || done.error().code != ErrorCode::interrupted;
    if (file_ && !dry_run() && over) {
        auto& data = site_.server.data();
        if (!done && log_ == Log::each_step) {
            file_->step = failed_step;
            file_->why = without_secrets(done.error().what);
            (void)co_await data.write_operation(*file_);
        } else if (const auto removed = co_await data.remove_operation(); done && !removed) {
            co_return fail(removed.error());
        }
    }
    if (!done) co_return fail(std::move(done.error()));
    co_return std::move(report_);
}

}  // namespace pgcm::server
