#pragma once
// Programs as coroutines: bounded in time and output, never left behind.
#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/awaitable.hpp>
#include <memory>

#include "model/error.hpp"
#include "os/invocation.hpp"

namespace pgcm {

namespace asio = boost::asio;
struct Spawned;

// How a program ended.
struct Outcome {
    int exit_status = -1;  // -1 when a signal ended it, or nothing did yet
    int signal = 0;
    bool timed_out = false;  // it was ended by us: over its time, or silent for too long
    bool truncated = false;  // the beginning of output or errors was dropped
    std::string output;      // the last 64 KiB
    std::string errors;      // the last 64 KiB

    bool ok() const { return exit_status == 0 && !timed_out; }
    // The last line that says something, of errors before output; passwords masked. For error texts.
    std::string last_words() const;
};

// Runs a program to its end. After its timeout, and when the coroutine is cancelled, the whole process group gets
// SIGTERM, and SIGKILL after `grace`; run() returns at most 250 ms later, even when the process cannot be killed.
// Unless it has detached_children, the rest of its group is killed when it ends, and it dies with the calling thread
// (PR_SET_PDEATHSIG).
// Error: it could not be started (the binary is named, with a hint); interrupted, when cancelled. A program that ran
// and failed is an Outcome.
asio::awaitable<Result<Outcome>> run(Invocation invocation);

// The same for those who have no loop and may block: the child that looks after the data directory.
Result<Outcome> wait_for(const Invocation& invocation);

// "ended with status 1", "was ended by signal 9 (Killed)".
std::string end_of(int exit_status, int signal);
std::string signal_name(int signal);

// An outcome that is not ok() as an Error: "pg_rewind failed: its last words"; timeout when timed_out.
Error to_error(const Outcome& outcome, const Invocation& invocation);

// With messages in English, and ten minutes of time. `run_as` applies only when pgcm runs as root.
Invocation program(std::vector<std::string> words, const std::string& run_as = {});
// These block. Error: the program's last message.
Result<std::string> output_of(const Invocation& invocation);
Result<void> run_program(const Invocation& invocation);

// A program that runs on beside pgcm, also after this object or pgcm has gone.
class Launched {
  public:
    Launched(Launched&&) noexcept;
    Launched& operator=(Launched&&) = delete;
    ~Launched();
    int pid() const { return pid_; }
    // Asks the system, never waits. What came of it: exited, killed, or never became the program. Empty: it runs.
    std::optional<Error> ended();

  private:
    friend Result<Launched> launch(const Invocation& invocation);
    Launched(Spawned child, Invocation invocation);
    int pid_ = 0;
    std::unique_ptr<Spawned> child_;
    Invocation invocation_;
};
// Needs detached_children and log_file.
Result<Launched> launch(const Invocation& invocation);

// Returns when that process of the host has ended, child or not, and after that time at the latest. Where the system
// has no means to wait for it, after a moment.
asio::awaitable<void> wait_for_end(int pid, nanoseconds longest);

// Reaps children that ended when nobody waited for them any more. Until then they are zombies, and a starting
// postmaster takes them for living processes.
void reap_ended();
// Makes reap_ended() reap that child, too.
void reap_later(int pid);

}  // namespace pgcm
