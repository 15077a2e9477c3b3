// The guard's own side. From "ready" on nothing here may touch a disk, or need memory that might not be there.
#include <fcntl.h>
#include <fmt/format.h>
#include <poll.h>
#include <sched.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/timerfd.h>

#include <csignal>
#include <cstdlib>
#include <cstring>
#include <ctime>

#include "os/guard.hpp"
#include "os/guard_watch.hpp"

namespace pgcm {
namespace {

// Its own, for it stands alone: nobody is there to hand it a Clock.
BootTime now() {
    timespec time{};
    ::clock_gettime(CLOCK_BOOTTIME, &time);
    return BootTime{std::chrono::seconds{time.tv_sec} + nanoseconds{time.tv_nsec}};
}

// What may end it is SIGKILL, its own fault, or its own decision.
void ignore_signals() {
    for (const int signal : {SIGINT, SIGTERM, SIGHUP, SIGQUIT, SIGPIPE, SIGALRM, SIGUSR1, SIGUSR2, SIGTSTP, SIGTTIN,
                             SIGTTOU, SIGVTALRM, SIGPROF, SIGXCPU, SIGXFSZ})
        ::signal(signal, SIG_IGN);
}

void write_word(const char* path, std::string_view word) {
    const Descriptor file{::open(path, O_WRONLY | O_CLOEXEC)};
    [[maybe_unused]] const auto written = file ? ::write(file.get(), word.data(), word.size()) : -1;
}

// Each as far as the system lets us: most of it is root's.
void claim_privileges() {
    ::prctl(PR_SET_NAME, "pgcm-guard");
    // Memory that the kernel needs on our behalf is not to be had by writing to a disk that may hang.
#ifdef PR_SET_IO_FLUSHER
    ::prctl(PR_SET_IO_FLUSHER, 1, 0, 0, 0);
#endif
    write_word("/proc/self/oom_score_adj", "-1000");
    sched_param lowest{};
    lowest.sched_priority = ::sched_get_priority_min(SCHED_FIFO);
    if (::sched_setscheduler(0, SCHED_FIFO, &lowest) != 0) ::setpriority(PRIO_PROCESS, 0, -20);
    // Text and libraries, too: a page that must be read back from a hung disk would hold it up for ever.
    ::mlockall(MCL_CURRENT | MCL_FUTURE);
}

class Waiting {
  public:
    Waiting(ServedDirectory directory, GuardOrders& orders, Descriptor wake, Descriptor agent, Descriptor journald)
        : watch_(std::move(directory), orders),
          orders_(orders),
          wake_(std::move(wake)),
          agent_(std::move(agent)),
          journald_(std::move(journald)),
          timer_(::timerfd_create(CLOCK_BOOTTIME, TFD_CLOEXEC | TFD_NONBLOCK)) {}
    bool ok() const { return static_cast<bool>(timer_); }

    void run() {
        for (;;) {
            const auto stops_before = orders_.acted.load();
            const auto next = watch_.look(now());
            if (orders_.acted != stops_before) log_stop();
            watch_.record_stop("/dev/null");
            if (gone_ && orders_.deadlines == deadlines::none) return;
            wait_until(next);
        }
    }

  private:
    // After the first signal, and without waiting for journald.
    void log_stop() const {
        constexpr std::string_view line = "<3>guard: stopping the local server: the lease was not renewed in time\n";
        if (journald_) ::send(journald_.get(), line.data(), line.size(), MSG_DONTWAIT | MSG_NOSIGNAL);
    }

    // Until then, or until the agent wakes us or ends, or one of the server's processes ends that we are stopping.
    void wait_until(BootTime time) {
        const auto since_boot =
            time == GuardWatch::never ? nanoseconds{0} : std::max(time.time_since_epoch(), nanoseconds{1});
        const auto whole = std::chrono::floor<std::chrono::seconds>(since_boot);
        itimerspec alarm{};  // all zero: none
        alarm.it_value.tv_sec = whole.count();
        alarm.it_value.tv_nsec = (since_boot - whole).count();
        ::timerfd_settime(timer_.get(), TFD_TIMER_ABSTIME, &alarm, nullptr);
        const auto process = watch_.stopping() > 0 ? open_pidfd(watch_.stopping()) : Descriptor{};
        std::array<pollfd, 4> waiting{{{wake_.get(), POLLIN, 0},
                                       {timer_.get(), POLLIN, 0},
                                       {gone_ ? -1 : agent_.get(), POLLIN, 0},
                                       {process.get(), POLLIN, 0}}};
        ::poll(waiting.data(), waiting.size(), -1);
        std::uint64_t ignored = 0;
        for (const auto* descriptor : {&wake_, &timer_})
            [[maybe_unused]] const auto drained = ::read(descriptor->get(), &ignored, sizeof ignored);
        gone_ = gone_ || waiting[2].revents != 0 || orders_.left != 0;
    }

    GuardWatch watch_;
    GuardOrders& orders_;
    Descriptor wake_, agent_, journald_, timer_;
    bool gone_ = false;  // the agent
};

int give_up(const char* what) {
    const auto text = fmt::format("{}: {}\n", what, std::strerror(errno));
    [[maybe_unused]] const auto written = ::write(STDOUT_FILENO, text.data(), text.size());
    return 1;
}

// Reports that the guard is ready, and closes its standard streams.
void announce() {
    constexpr std::string_view word = "ready\n";
    [[maybe_unused]] const auto written = ::write(STDOUT_FILENO, word.data(), word.size());
    const Descriptor nowhere{::open("/dev/null", O_RDWR | O_CLOEXEC)};
    for (const int stream : {STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO}) ::dup2(nowhere.get(), stream);
}

}  // namespace

int run_guard(std::span<char* const> arguments) {
    ignore_signals();
    errno = EINVAL;
    if (arguments.size() != 4 && arguments.size() != 5) return give_up("bad arguments");
    std::array<Descriptor, 4> inherited;  // the last one, for journald, is optional
    for (std::size_t i = 0; i + 1 < arguments.size(); ++i) {
        const int given = std::atoi(arguments[i + 1]);
        if (given < 3 || ::fcntl(given, F_SETFD, FD_CLOEXEC) != 0) return give_up("bad arguments");
        inherited[i].reset(given);
    }
    void* mapping = ::mmap(nullptr, sizeof(GuardOrders), PROT_READ | PROT_WRITE, MAP_SHARED, inherited[0].get(), 0);
    if (mapping == MAP_FAILED) return give_up("cannot map shared memory");
    inherited[0].reset();
    claim_privileges();
    static std::optional<Waiting> waiting;  // too large for the stack
    waiting.emplace(ServedDirectory{arguments[0]}, *static_cast<GuardOrders*>(mapping), std::move(inherited[1]),
                    std::move(inherited[2]), std::move(inherited[3]));
    if (!waiting->ok()) return give_up("cannot create a timer");
    announce();
    waiting->run();
    return 0;
}

}  // namespace pgcm
