#include "server/steps.hpp"
#include "model/assert.hpp"
#include "os/invocation.hpp"

namespace pgcm::server {

Step step_of(std::string name, std::string what, StepState state, std::string detail, milliseconds took) {
    return {std::move(name), std::move(what), state, took, std::move(detail), {}, {}};
}

StepRunner::StepRunner(OperationReport& report, const StepProgress& progress, std::string name, std::string what,
                       const Clock& clock)
    : report_(report),
      progress_(progress),
      clock_(clock),
      step_(step_of(std::move(name), std::move(what), StepState::running, "")) {}

bool StepRunner::begin() {
    if (report_.dry_run)
        end_as(StepState::planned, "");
    else if (progress_)
        progress_(step_);
    return !report_.dry_run;
}

Result<void> StepRunner::end(Result<void> outcome, const std::string& detail) {
    end_as(outcome ? StepState::done : StepState::failed, outcome ? detail : without_secrets(outcome.error().what));
    return outcome;
}

void StepRunner::end_as(StepState state, const std::string& detail) {
    PGCM_ASSERT(step_.state == StepState::running && state != StepState::running);
    step_.state = state;
    step_.detail = detail;
    step_.took = to_ms(clock_.now() - began_);
    if (progress_) progress_(step_);
    report_.steps.push_back(step_);
}

void StepRunner::copied(std::uint64_t done_bytes, std::uint64_t total_bytes) {
    step_.done_bytes = done_bytes;
    step_.total_bytes = total_bytes;
    if (progress_) progress_(step_);
}

Result<void> run_blocking_step(OperationReport& report, const StepProgress& progress, std::string name,
                               std::string what, const std::function<Result<void>()>& work) {
    StepRunner step{report, progress, std::move(name), std::move(what)};
    return step.begin() ? step.end(work()) : Result<void>{};
}

}  // namespace pgcm::server
