#include "operation/steps.hpp"

namespace pgcm::operation {

Step step_of(std::string name, std::string what, StepState state, std::string detail, milliseconds took) {
    return {std::move(name), std::move(what), state, took, std::move(detail), {}, {}};
}

StepRunner::StepRunner(OperationReport& report, const Progress& progress, std::string name, std::string what)
    : report_(report), progress_(progress), name_(std::move(name)), what_(std::move(what)) {}

bool StepRunner::begin() {
    publish(report_.dry_run ? StepState::planned : StepState::running, "");
    return !report_.dry_run;
}

Result<void> StepRunner::end(Result<void> outcome, std::string detail) {
    publish(outcome ? StepState::done : StepState::failed, outcome ? std::move(detail) : outcome.error().what);
    return outcome;
}

void StepRunner::publish(StepState state, std::string detail) {
    auto step = step_of(name_, what_, state, std::move(detail), to_ms(clock_.now() - began_));
    if (progress_) progress_(step);
    if (state != StepState::running) report_.steps.push_back(std::move(step));
}

Result<void> run_blocking_step(OperationReport& report, const Progress& progress, std::string name, std::string what,
                               const std::function<Result<void>()>& work) {
    StepRunner step{report, progress, std::move(name), std::move(what)};
    return step.begin() ? step.end(work()) : Result<void>{};
}

}  // namespace pgcm::operation
