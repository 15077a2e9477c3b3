#pragma once
// What the commands share; private to this room.
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/io_context.hpp>

#include "commands/commands.hpp"
#include "os/clock.hpp"
#include "os/host.hpp"

namespace pgcm::commands {

namespace asio = boost::asio;

// The Unix user that runs this command (under sudo: root); the same with the host, "root@db1".
std::string user_and_host();

// "p2 lags by 16 MB (lag_over_max)"; several with "; " between them.
std::string told(const Reason& reason);
std::string told(const Reasons& reasons);

Step step_of(std::string name, std::string what, StepState state, std::string detail, milliseconds took = {});

// Asks the node's agent to restart the server, and waits until that lets sessions in again. `primary`: who leads.
asio::awaitable<Result<void>> restart_server(const config::Config& config, postgres::Resolver& resolver, NodeName node,
                                             NodeName primary);

// Times one step of a command, reports it as it begins and ends, and adds it to the report.
class StepRunner {
  public:
    // The references outlive it.
    StepRunner(OperationReport& report, const Progress& progress, std::string name, std::string what);

    // Returns false in a dry run, which only names the step.
    bool begin();
    Result<void> end(Result<void> outcome);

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

// Refused, for a command that needs one primary.
tl::unexpected<Error> many_primaries();
// The same; reports a failed login if that may hide the primary.
tl::unexpected<Error> no_primary(const View& view, std::string hint = "pgcm status");
// The error for the first node that rejects pgcm's login, if no primary was found.
std::optional<Error> failed_login(const View& view);

// Runs a command's coroutine to its end in a loop of its own. Nothing of the command needs to be undone when a signal
// ends the process.
template <class T = CommandResult>
Result<T> run_blocking(
    const std::type_identity_t<std::function<asio::awaitable<Result<T>>(asio::io_context& io)>>& command) {
    asio::io_context io{1};
    std::optional<Result<T>> answer;
    asio::co_spawn(io, command(io), [&](const std::exception_ptr& bug, Result<T> done) {
        if (bug) std::rethrow_exception(bug);
        answer = std::move(done);
        io.stop();
    });
    io.run();
    return std::move(*answer);
}

}  // namespace pgcm::commands
