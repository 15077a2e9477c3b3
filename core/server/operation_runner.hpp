#pragma once
// Runs the steps of an action on a node with a StepRunner, and records each in operation.json first.

#include "server/operations.hpp"
#include "server/steps.hpp"

namespace pgcm::server {

using Done = asio::awaitable<Result<void>>;
using Detail = asio::awaitable<Result<std::string>>;  // what came of a step, for the report

inline Result<std::string> with_detail(const Result<void>& done, std::string_view detail) {
    if (!done) return fail(done.error());
    return std::string{detail};
}

struct PlannedStep {
    // `meaning` is for people.
    PlannedStep(std::string step_name, std::string meaning, std::function<Detail()> work)
        : name(std::move(step_name)), what(std::move(meaning)), effect(std::move(work)) {}
    PlannedStep(std::string step_name, std::string meaning, std::function<Done()> work);

    std::string name, what;
    std::function<Detail()> effect;
};
using Steps = std::vector<PlannedStep>;

class OperationRunner {
  public:
    enum class Log { each_step, first_step };
    // With a `file`, operation.json is written before each step (or the first one, where every millisecond counts), and
    // removed by finish(). An orderly failure leaves failed_step in it where each step is written, else removes it.
    OperationRunner(Site& site, std::string operation, std::optional<OperationFile> file = std::nullopt,
                    Log log = Log::each_step);

    // Error: why the step failed, with its name.
    template <class Effect>
    Done step(std::string name, std::string what, Effect effect) {
        return take(PlannedStep{std::move(name), std::move(what), std::move(effect)}, false);
    }
    // The same, but a failure is only told. Error: it was interrupted.
    template <class Effect>
    Done attempt(std::string name, std::string what, Effect effect) {
        return take(PlannedStep{std::move(name), std::move(what), std::move(effect)}, true);
    }
    // Writes operation.json already before the first step, which `step` will be: something else can be done meanwhile.
    Done begin(std::string step);
    // For operation.json, from the next step on.
    void note_commits_may_lack() { file_.value().has_all_commits = false; }
    // One step after the other, until one fails.
    Done run(Steps steps);
    // Something that will not be done, and why; or was found done already.
    void skip(std::string name, std::string what, const std::string& why);
    // What was found out before anything is touched; stands in the report as a step.
    void found(std::string name, std::string what, const std::string& detail);
    // Called by a step that copies: how far it is.
    void copied(std::uint64_t done_bytes, std::uint64_t total_bytes) {
        current_.value().copied(done_bytes, total_bytes);
    }
    std::uint64_t total_bytes() const { return current_.value().step().total_bytes.value_or(0); }

    // What the operation returns: its report, or the error that ended it.
    asio::awaitable<Result<OperationReport>> finish(Result<void> done);

    bool dry_run() const { return report_.dry_run; }

  private:
    Done take(PlannedStep step, bool may_fail);
    Detail perform(const PlannedStep& step);
    StepRunner new_step(std::string name, std::string what);

    Site& site_;
    OperationReport report_;
    std::optional<OperationFile> file_;
    Log log_;
    std::optional<StepRunner> current_;
};

}  // namespace pgcm::server
