// Preloaded into a standby, it provokes a rare race once (FACTS.md 69): the request for the second walreceiver comes
// before the first one has exited, and the postmaster sleeps through that exit.
#include <dlfcn.h>
#include <sys/mman.h>
#include <sys/select.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>
#include <csignal>
#include <new>

namespace {

const pid_t postmaster = ::getpid();

// Its pid, from when it begins to exit. All processes of the server share it.
auto& first_walreceiver =
    *new (::mmap(nullptr, sizeof(std::atomic<pid_t>), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0))
        std::atomic<pid_t>{0};

[[gnu::destructor]] void delay_exit() {
    const bool is_walreceiver = ::getpid() != postmaster && ::dlsym(RTLD_DEFAULT, "PQconnectPoll") != nullptr;
    pid_t none = 0;
    if (is_walreceiver && first_walreceiver.compare_exchange_strong(none, ::getpid())) ::usleep(300'000);
}

}  // namespace

// As if the signal of that exit had been handled just before the call.
extern "C" int select(int count, fd_set* readable, fd_set* writable, fd_set* failed, timeval* timeout) {
    static auto* const real_select = reinterpret_cast<decltype(&select)>(::dlsym(RTLD_NEXT, "select"));
    static bool has_missed_exit = false;
    const int ready = real_select(count, readable, writable, failed, timeout);
    if (ready >= 0 || errno != EINTR || ::getpid() != postmaster || has_missed_exit) return ready;

    has_missed_exit = first_walreceiver != 0 && ::kill(first_walreceiver, 0) != 0;
    errno = EINTR;
    return has_missed_exit ? real_select(count, readable, writable, failed, timeout) : ready;
}
