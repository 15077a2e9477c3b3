#include "operation/coordinator.hpp"

#include "model/assert.hpp"

namespace pgcm::operation {

Result<void> Coordinator::run() {
    for (;;) {
        const auto next = heed_requests();
        if (next != Next::go_on) return next.transform([](Next) {});
        conclude_after_last_step();
        if (!operation_.is_active()) return end();
        if (auto done = run_step(*operation_.current_step()); !done) return done;
    }
}

Result<void> Coordinator::run_step(PlannedStep& step) {
    is_repeated_ = step.state == StepState::running;
    step.begin(now());
    if (auto saved = save(); !saved) return saved;

    const auto outcome = execute(step);
    PGCM_ASSERT(operation_.current_step() == &step);
    if (!outcome) {
        switch (on_failure(step)) {
            case OnFailure::go_back: break;
            case OnFailure::heed_request: return {};
            case OnFailure::repeat:
                step.detail = std::string{repeated_step_prefix} + outcome.error().what;
                (void)save();
                (void)publish();
                cluster_.sleep(retry_interval);
                return fail(outcome.error());
        }
    }

    step.end(outcome, now());
    cluster_.record_in_history(operation_, step);
    if (!outcome) go_back(PlannedStep{step}, outcome.error());  // by a copy, because it may add steps
    PGCM_ASSERT(outcome || operation_.error || operation_.is_cancelled);
    conclude_after_last_step();
    return save();
}

void Coordinator::conclude_after_last_step() {
    using enum OperationState;
    if (operation_.current_step() == nullptr)
        operation_.state = operation_.error ? failed : operation_.is_cancelled ? cancelled : done;
}

}  // namespace pgcm::operation
