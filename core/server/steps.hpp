#pragma once
// Runs and reports the steps of a command, or of an action on a node.
#include <boost/asio/awaitable.hpp>
#include <functional>

#include "model/error.hpp"
#include "model/operation.hpp"
#include "os/clock.hpp"

namespace pgcm::server {

namespace asio = boost::asio;

using StepProgress = std::function<void(const Step&)>;

Step step_of(std::string name, std::string what, StepState state, std::string detail, milliseconds took = {});

// Times one step, reports it as it begins and ends, and adds it to the report.
class StepRunner {
  public:
    // The references outlive it.
    StepRunner(OperationReport& report, const StepProgress& progress, std::string name, std::string what,
               const Clock& clock = system_clock);

    // Returns false in a dry run, which only names the step.
    bool begin();
    // `detail` describes a success.
    Result<void> end(Result<void> outcome, const std::string& detail = {});
    void end_as(StepState state, const std::string& detail);
    // Reports how far a step that copies has come.
    void copied(std::uint64_t done_bytes, std::uint64_t total_bytes);
    const Step& step() const { return step_; }

  private:
    static inline const SystemClock system_clock;

    OperationReport& report_;
    const StepProgress& progress_;
    const Clock& clock_;
    BootTime began_ = clock_.now();
    Step step_;
};

template <class Work>
asio::awaitable<Result<void>> run_step(OperationReport& report, const StepProgress& progress, std::string name,
                                       std::string what, Work work) {
    StepRunner step{report, progress, std::move(name), std::move(what)};
    if (!step.begin()) co_return Result<void>{};
    Result<void> done = co_await work();
    co_return step.end(std::move(done));
}

Result<void> run_blocking_step(OperationReport& report, const StepProgress& progress, std::string name,
                               std::string what, const std::function<Result<void>()>& work);

}  // namespace pgcm::server
