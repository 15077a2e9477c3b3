#pragma once
// The guard: a small process that stops the local server at a deadline, when the agent is dead, stuck or late
// (PROTOCOL.md, "The primary's duty"). It needs no disk, no network, and no more memory than it has at its start.
#include <span>

#include "descriptor.hpp"  // of this system
#include "model/error.hpp"
#include "model/time.hpp"
#include "os/host.hpp"

namespace pgcm {

struct GuardOrders;
struct ServedDirectory;

// argv[1] by which pgcm's binary becomes the guard.
inline constexpr std::string_view guard_command = "internal-guard";
// argv[1] of the process that records a stop for the guard. The state directory and the node's name follow.
inline constexpr std::string_view guard_report_command = "internal-guard-report";

// The guard's whole life; `arguments` are those after guard_command. Returns the exit status.
int run_guard(std::span<char* const> arguments);

// The guard as the agent sees it. There is one at a time: retire_guard() ends that of an earlier agent.
class Guard {
  public:
    // Starts a guard, which has no deadline yet. Blocks until the guard is ready, 5 s at most.
    // `real_data_dir` has its symbolic links resolved. `program` is the binary whose main() knows guard_command.
    // Error: it could not be started, with what it said.
    static Result<Guard> start(std::string real_data_dir, std::string program = own_program());

    Guard(Guard&& other) noexcept;
    Guard& operator=(Guard&& other) noexcept;
    // Ends a guard that has no deadline. One that has a deadline lives on: it stops the server then, and ends. Nobody
    // can change that deadline any more; the next agent ends the guard by retire_guard().
    ~Guard();

    // Sets the deadlines: an immediate shutdown from `immediate_at` on, SIGKILL to every process of the server from
    // `kill_at` on, until none is left; then the guard has no deadline any more. Replaces earlier deadlines, also while
    // the guard stops the server. In whole milliseconds; kill_at is at most 4 h after immediate_at. Never blocks; a
    // later deadline costs no system call.
    void arm(BootTime immediate_at, BootTime kill_at);
    void disarm();
    // Tells which data directory it is now: a clone may have replaced the one that the guard was started with.
    void watch(const ServedDirectory& directory);
    // From now on, each stop is recorded in the journal of that state directory. Only the first call counts.
    void record_stops_in(const std::string& state_dir, const std::string& node);

    // It has a deadline, and has not finished.
    bool armed() const;
    // How often it has had to act: grows before the first signal of each time.
    std::uint32_t acted() const;
    // Whether it has acted since this was last asked.
    bool acted_anew();
    // How often the guard has read its deadlines: when it is started, when a deadline comes earlier than before, and
    // when the deadline is reached that it read last. A guard that does not read them then is stopped, or gets no CPU.
    std::uint32_t looks() const;
    // False once it has ended; it does not by itself while the agent lives.
    bool alive() const;

    // For the lease file: what tells it from a later process of the same number (ticks since boot, /proc/PID/stat 22).
    int pid() const { return pid_; }
    std::uint64_t start_ticks() const { return start_ticks_; }

  private:
    Guard() = default;
    void order(std::uint64_t deadlines);
    void wake() const;
    void release();

    GuardOrders* orders_ = nullptr;  // the shared mapping
    Descriptor wake_;                // eventfd: look at once
    Descriptor process_;             // pidfd
    int pid_ = 0;
    std::uint64_t start_ticks_ = 0;
    std::uint32_t told_ = 0;
};

// Ends the guard of an earlier agent by SIGKILL, if that process began then and is a guard. The new agent has set the
// deadlines of its own guard before. True when the guard was there and has ended. Blocks for 1 s at most. Error: it
// cannot be signalled, or did not end.
Result<bool> retire_guard(int pid, std::uint64_t start_ticks);

}  // namespace pgcm
