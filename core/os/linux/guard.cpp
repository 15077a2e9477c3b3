#include "os/guard.hpp"

#include <fmt/format.h>
#include <poll.h>
#include <sys/eventfd.h>
#include <sys/mman.h>
#include <sys/wait.h>

#include <csignal>
#include <cstring>
#include <new>

#include "os/guard_orders.hpp"
#include "os/linux/journald.hpp"
#include "os/linux/spawn.hpp"
#include "os/process.hpp"
#include "os/server_processes.hpp"

namespace pgcm {
namespace {

constexpr auto start_patience = 5s;
constexpr auto end_patience = 1s;

Error failure(std::string_view what) {
    return {ErrorCode::failed, fmt::format("cannot start the guard: {}: {}", what, std::strerror(errno)), {}};
}

bool readable_within(const Descriptor& descriptor, milliseconds longest) {
    pollfd waiting{descriptor.get(), POLLIN, 0};
    int ready = 0;
    do ready = ::poll(&waiting, 1, static_cast<int>(longest.count()));
    while (ready < 0 && errno == EINTR);
    return ready > 0;
}

// No disk behind it, and of a size that nobody can change.
Result<Descriptor> shared_memory() {
    auto memory = above_streams(Descriptor{::memfd_create("pgcm-guard", MFD_CLOEXEC | MFD_ALLOW_SEALING)});
    if (!memory || ::ftruncate(memory.get(), sizeof(GuardOrders)) != 0 ||
        ::fcntl(memory.get(), F_ADD_SEALS, F_SEAL_SHRINK | F_SEAL_GROW | F_SEAL_SEAL) != 0)
        return fail(failure("no shared memory"));
    return memory;
}

// What it says before it takes its place; empty when it says nothing in time, or has ended.
std::string first_words(const Spawned& child) {
    std::array<char, 1024> buffer{};
    if (!readable_within(child.output, start_patience)) return {};
    const auto size = ::read(child.output.get(), buffer.data(), buffer.size());
    return {buffer.data(), size > 0 ? static_cast<std::size_t>(size) : 0};
}

// SIGKILL to a child of ours, which is buried now or later.
void end_child(int pid, const Descriptor& process) {
    ::kill(pid, SIGKILL);  // not yet buried, so the number is still its own
    if (readable_within(process, end_patience) && ::waitpid(pid, nullptr, WNOHANG) == pid) return;
    reap_later(pid);
}

Error not_ready(const Spawned& child, const Invocation& invocation, std::string words) {
    const bool ended = readable_within(child.process, end_patience);
    if (const auto error = exec_error(child, invocation)) words = error->what;
    while (words.ends_with('\n')) words.pop_back();
    if (words.empty()) words = ended ? "it ended at once" : "it was not ready in time";
    return {ErrorCode::failed, "cannot start the guard: " + words, {}};
}

// /proc/PID/cmdline: each argument ends with a NUL.
bool is_guard(int pid) {
    const Descriptor file{::open(fmt::format("/proc/{}/cmdline", pid).c_str(), O_RDONLY | O_CLOEXEC)};
    std::array<char, 256> buffer{};
    const auto size = file ? ::read(file.get(), buffer.data(), buffer.size()) : -1;
    const std::string_view text{buffer.data(), size > 0 ? static_cast<std::size_t>(size) : 0};
    return text.starts_with(fmt::format("pgcm{}{}{}", '\0', guard_command, '\0'));
}

}  // namespace

Result<Guard> Guard::start(std::string real_data_dir, std::string program) {
    Guard guard;
    auto memory = shared_memory();
    if (!memory) return fail(memory.error());
    guard.wake_ = above_streams(Descriptor{::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)});
    // A pipe would be held open by each child of ours that hangs between fork and exec.
    const auto ourselves = above_streams(open_pidfd(::getpid()));
    if (!guard.wake_ || !ourselves) return fail(failure("no descriptors"));
    void* mapping = ::mmap(nullptr, sizeof(GuardOrders), PROT_READ | PROT_WRITE, MAP_SHARED, memory->get(), 0);
    if (mapping == MAP_FAILED) return fail(failure("no shared memory"));
    guard.orders_ = new (mapping) GuardOrders;

    Invocation invocation;
    invocation.program = std::move(program);
    invocation.argv = {"pgcm", std::string{guard_command}, std::move(real_data_dir)};
    invocation.inherited = {memory->get(), guard.wake_.get(), ourselves.get()};
    // Only the journal: the reader of a pipe would wait for a guard that outlives the agent.
    const Descriptor journald{stderr_is_journald() ? ::fcntl(STDERR_FILENO, F_DUPFD_CLOEXEC, 3) : -1};
    if (journald) invocation.inherited.push_back(journald.get());
    for (const int number : invocation.inherited) invocation.argv.push_back(std::to_string(number));
    invocation.detached_children = true;  // a session of its own: no terminal's Ctrl-C, no signal to our group
    auto child = spawn(invocation);
    if (!child) return fail(child.error());
    guard.pid_ = child->pid;
    const auto words = child->process ? first_words(*child) : "";
    if (words != "ready\n") {
        auto error = not_ready(*child, invocation, words);
        guard.process_ = std::move(child->process);
        return fail(std::move(error));  // and ~Guard ends what there is
    }
    guard.process_ = std::move(child->process);
    guard.start_ticks_ = pgcm::start_ticks(guard.pid_).value_or(0);
    return guard;
}

void Guard::wake() const {
    ::eventfd_write(wake_.get(), 1);
}

void Guard::release() {
    if (orders_ == nullptr) return;
    if (pid_ != 0 && armed()) {
        orders_->left = 1;
        wake();
        reap_later(pid_);
    } else if (pid_ != 0) {
        end_child(pid_, process_);
    }
    ::munmap(orders_, sizeof(GuardOrders));
    orders_ = nullptr;
    pid_ = 0;
}

bool Guard::alive() const {
    return !readable_within(process_, 0ms);
}

Result<bool> retire_guard(int pid, std::uint64_t start_ticks) {
    // The descriptor pins the process; what is checked after it is true of the one that gets the signal.
    const auto process = pid > 0 ? open_pidfd(pid) : Descriptor{};
    // For the number of a thread, older kernels return EINVAL and newer ones ENOENT.
    if (!process && pid > 0 && errno != ESRCH && errno != EINVAL && errno != ENOENT)
        return fail(fmt::format("cannot check the previous guard (pid {}): {}", pid, std::strerror(errno)));
    if (!process || pgcm::start_ticks(pid) != start_ticks || !is_guard(pid)) return false;
    if (!signal_pidfd(process, SIGKILL) && errno != ESRCH)
        return fail(fmt::format("cannot terminate the previous guard (pid {}): {}", pid, std::strerror(errno)),
                    "run pgcm as the owner of that process");
    if (!readable_within(process, end_patience))
        return fail(ErrorCode::timeout, fmt::format("the previous guard (pid {}) did not exit", pid));
    return true;
}

}  // namespace pgcm
