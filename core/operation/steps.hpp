#pragma once
// Runs and reports the steps of a command.
#include <boost/asio/awaitable.hpp>
#include <functional>

#include "model/error.hpp"
#include "model/operation.hpp"
#include "os/clock.hpp"

namespace pgcm::operation {

namespace asio = boost::asio;

using Progress = std::function<void(const Step&)>;

Step step_of(std::string name, std::string what, StepState state, std::string detail, milliseconds took = {});

// Times one step of a command, reports it as it begins and ends, and adds it to the report.
class StepRunner {
  public:
    // The references outlive it.
    StepRunner(OperationReport& report, const Progress& progress, std::string name, std::string what);

    // Returns false in a dry run, which only names the step.
    bool begin();
    // `detail` describes a success.
    Result<void> end(Result<void> outcome, std::string detail = {});

  private:
    void publish(StepState state, std::string detail);

    OperationReport& report_;
    const Progress& progress_;
    std::string name_, what_;
    SystemClock clock_;
    BootTime began_ = clock_.now();
};

template <class Work>
asio::awaitable<Result<void>> run_step(OperationReport& report, const Progress& progress, std::string name,
                                       std::string what, Work work) {
    StepRunner step{report, progress, std::move(name), std::move(what)};
    if (!step.begin()) co_return Result<void>{};
    Result<void> done = co_await work();
    co_return step.end(std::move(done));
}

Result<void> run_blocking_step(OperationReport& report, const Progress& progress, std::string name, std::string what,
                               const std::function<Result<void>()>& work);

}  // namespace pgcm::operation
