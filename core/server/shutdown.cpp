#include "server/shutdown.hpp"

#include <fmt/format.h>

#include <boost/asio/co_spawn.hpp>
#include <boost/asio/io_context.hpp>
#include <csignal>
#include <list>
#include <map>

#include "os/host_shutdown.hpp"
#include "server/local_server.hpp"

namespace pgcm::server {

constexpr auto signal_again = 100ms;

namespace {

// The postmaster waits for each client that connects during its shutdown, until authentication_timeout (FACTS.md 65).
class StalledLogins {
  public:
    void terminate(const std::vector<int>& running, const ServedDirectory& directory, BootTime now) {
        for (const int pid : running) {
            if (!awaits_startup_packet(pid)) continue;

            const auto since = first_seen_.try_emplace(pid, now).first->second;
            if (now - since >= grace_period) signal_server_process(pid, directory, SIGTERM);
        }
    }

  private:
    // A client that is only far away still gets the server's error message.
    static constexpr auto grace_period = 500ms;
    std::map<int, BootTime> first_seen_;
};

}  // namespace

bool Shutdown::gone() const {
    reap_ended();
    return server_is_gone(directory_);
}

// SIGINT goes only to a process that is certainly the postmaster, because it has children. A backend would cancel its
// wait for a standby and acknowledge the commit (FACTS.md 35).
void Shutdown::shut_down_fast(const std::vector<int>& running) const {
    const auto postmaster = postmaster_among(running);
    if (postmaster && running.size() > 1)
        signal_server_process(*postmaster, directory_, SIGINT);
    else
        quit_server(running, directory_);
}

// All that is done is repeated: a postmaster may have forked, or left orphans, in between.
asio::awaitable<Result<void>> Shutdown::bring_down(BootTime immediate_at, BootTime kill_at, BootTime give_up_at) {
    std::optional<int> postmaster;
    StalledLogins stalled_logins;
    for (bool tried = false; !gone(); tried = true) {
        const auto now = clock_.now();
        if (tried && now >= give_up_at) {
            const auto left = processes();
            co_return fail(ErrorCode::timeout,
                           left.empty() ? std::string{"cannot determine whether server processes are still running"}
                                        : fmt::format("{} processes of the server are left in spite of all signals, "
                                                      "one is {}",
                                                      left.size(), left.front()),
                           "pgcm must run as root or as the server's user; a process in state D waits for a disk");
        }
        const auto running = processes();
        // Alone at the end of a fast shutdown, the postmaster would be taken for an orphaned backend.
        const bool is_exiting = running.size() == 1 && running.front() == postmaster;
        if (running.size() > 1) postmaster = postmaster_among(running);

        if (now >= kill_at)
            kill_server(running, directory_);
        else if (now >= immediate_at)
            quit_server(running, directory_);
        else if (!is_exiting)
            shut_down_fast(running);
        stalled_logins.terminate(running, directory_, now);

        auto limit = now + signal_again;
        for (const auto deadline : {immediate_at, kill_at, give_up_at})
            if (deadline > now) limit = std::min(limit, deadline);
        co_await one_ends_before(limit);
    }
    co_return Result<void>{};
}

// A process of the server ends (as a rule its postmaster, the last one), or that time comes.
asio::awaitable<void> Shutdown::one_ends_before(BootTime limit) {
    const auto running = processes();
    const auto left = limit - clock_.now();
    if (running.empty())
        co_await pause_for(to_ms(std::min<nanoseconds>(left, look_interval)));
    else
        co_await wait_for_end(running.front(), left);
}

asio::awaitable<bool> Shutdown::wait_gone(milliseconds timeout) {
    const auto deadline = clock_.now() + timeout;
    for (;;) {
        if (gone()) co_return true;
        const auto now = clock_.now();
        if (now >= deadline) co_return false;
        co_await one_ends_before(std::min(deadline, now + signal_again));
    }
}

Result<void> stop_with_host(const std::vector<ServedDirectory>& servers, const Clock& clock) {
    const auto deadline = clock.now() + host_shutdown_timeout;
    Result<void> result;
    const auto finished = [&result](const std::exception_ptr& bug, Result<void> stopped) {
        if (bug) std::rethrow_exception(bug);
        if (!stopped) result = std::move(stopped);
    };

    asio::io_context io{1};
    std::list<Shutdown> shutdowns;
    for (const auto& directory : servers) {
        auto& shutdown = shutdowns.emplace_back(directory, clock);
        asio::co_spawn(io, shutdown.bring_down(deadline - 30s, deadline - 20s, deadline - 10s), finished);
    }
    io.run();
    return result;
}

}  // namespace pgcm::server
