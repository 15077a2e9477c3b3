#include "os/process.hpp"

#include <fmt/format.h>
#include <sys/wait.h>

#include <algorithm>
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/experimental/awaitable_operators.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/posix/stream_descriptor.hpp>
#include <boost/asio/redirect_error.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/asio/this_coro.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <csignal>
#include <cstring>
#include <ctime>
#include <mutex>

#include "model/assert.hpp"
#include "os/linux/spawn.hpp"
#include "os/supervise.hpp"

namespace pgcm {
namespace {

constexpr std::size_t keep_bytes = std::size_t{1024} * 1024;
constexpr std::size_t longest_line = 4096;
constexpr auto readable = asio::posix::descriptor_base::wait_read;
constexpr auto after_kill = 250ms;  // what SIGKILL may take before we stop waiting

std::mutex left_guard;
std::vector<int> left_children;

// All of it happens on the executor's one thread. Pending operations keep it alive.
class Child : public std::enable_shared_from_this<Child> {
  public:
    Child(const asio::any_io_executor& executor, Invocation invocation, Spawned spawned)
        : invocation_(std::move(invocation)),
          spawned_(std::move(spawned)),
          output_(executor),
          errors_(executor),
          process_(executor),
          limit_(executor),
          silence_(executor),
          news_(executor, asio::steady_timer::time_point::max()) {}

    // Kills what still runs.
    ~Child() {
        if (reaped_ || over_) return;
        // The loop ended under us: nobody will look again.
        kill_group(SIGKILL);
        constexpr timespec moment{0, 1'000'000};
        for (int i = 0; i < 100 && ::waitpid(spawned_.pid, nullptr, WNOHANG) == 0; ++i) ::nanosleep(&moment, nullptr);
    }
    Child(const Child&) = delete;
    Child& operator=(const Child&) = delete;

    void begin() {
        boost::system::error_code error;
        if (spawned_.output) output_.descriptor.assign(spawned_.output.release(), error);
        if (spawned_.errors) errors_.descriptor.assign(spawned_.errors.release(), error);
        if (spawned_.process) process_.assign(spawned_.process.release(), error);
        if (!process_.is_open()) {  // out of descriptors, or a kernel before 5.3
            exec_error_ = Error{ErrorCode::failed, "cannot watch " + invocation_.argv.front() + ": no pidfd", {}};
            kill_group(SIGKILL);
            reap_later(spawned_.pid);
            return finish();
        }
        if (output_.descriptor.is_open()) read(output_);
        if (errors_.descriptor.is_open()) read(errors_);
        process_.async_wait(readable, [this, self = shared_from_this()](const boost::system::error_code& failed) {
            if (!failed && !over_) ended();
        });
        after(limit_, invocation_.timeout, &Child::too_late);
        watch_silence();
    }

    // SIGTERM to the group, SIGKILL after the grace, and then no more waiting.
    void terminate() {
        if (terminating_ || over_) return;
        terminating_ = true;
        silence_.cancel();
        if (invocation_.grace > 0ms) kill_group(SIGTERM);
        after(limit_, invocation_.grace, &Child::kill);
    }

    int pid() const { return spawned_.pid; }
    const Invocation& invocation() const { return invocation_; }
    bool silent() const { return silent_; }

    void too_late() {
        silent_ = false;
        outcome_.timed_out = true;
        terminate();
    }

    void watch_silence() {
        silent_ = false;
        if (invocation_.silence > 0ms && !terminating_) after(silence_, invocation_.silence, &Child::report_silence);
    }

    bool over() const { return over_; }
    // Never expires; cancelled whenever over() or silent() becomes true.
    asio::steady_timer& news() { return news_; }

    // Once over: how it went.
    Result<Outcome> result() {
        if (exec_error_) return fail(*exec_error_);
        for (auto* stream : {&output_, &errors_}) {
            outcome_.truncated = outcome_.truncated || stream->truncated || stream->text.size() > keep_bytes;
            if (stream->text.size() > keep_bytes) stream->text.erase(0, stream->text.size() - keep_bytes);
        }
        outcome_.output = std::move(output_.text);
        outcome_.errors = std::move(errors_.text);
        return std::move(outcome_);
    }

  private:
    struct Stream {
        explicit Stream(const asio::any_io_executor& executor) : descriptor(executor) {}
        asio::posix::stream_descriptor descriptor;
        std::array<char, 16384> buffer{};
        std::string text;  // what was read, cut at the front
        std::string line;  // the line that is not complete yet
        bool truncated = false;
    };

    // Calls that function then, unless the child is over or the timer was set anew.
    void after(asio::steady_timer& timer, milliseconds duration, void (Child::*act)()) {
        timer.expires_after(duration);
        const auto expiry = timer.expiry();
        timer.async_wait([=, this, self = shared_from_this(), &timer](const boost::system::error_code& cancelled) {
            if (!cancelled && !over_ && timer.expiry() == expiry) (this->*act)();
        });
    }

    void kill() {
        kill_group(SIGKILL);
        after(limit_, after_kill, &Child::abandon);
    }

    void report_silence() {
        silent_ = true;
        news_.cancel();
    }

    // Only waits: what asio itself had read already, when the child's end is noticed, would be lost to drain().
    void read(Stream& stream) {
        stream.descriptor.async_wait(
            readable, [this, self = shared_from_this(), &stream](const boost::system::error_code& failed) {
                if (!over_ && !failed && stream.descriptor.is_open()) read_now(stream);
            });
    }

    void read_now(Stream& stream) {
        const auto size = ::read(stream.descriptor.native_handle(), stream.buffer.data(), stream.buffer.size());
        if (size == 0 || (size < 0 && errno != EAGAIN && errno != EINTR)) return close(stream);
        if (size > 0) {
            take(stream, {stream.buffer.data(), static_cast<std::size_t>(size)});
            watch_silence();
        }
        read(stream);
    }

    void take(Stream& stream, std::string_view piece) {
        stream.text += piece;
        if (stream.text.size() > 2 * keep_bytes) {
            stream.text.erase(0, stream.text.size() - keep_bytes);
            stream.truncated = true;
        }
        if (!invocation_.on_line) return;
        for (const char c : piece) {
            if (c == '\n' || c == '\r') {
                if (!stream.line.empty()) invocation_.on_line(stream.line);
                stream.line.clear();
            } else if (stream.line.size() < longest_line) {
                stream.line += c;
            }
        }
    }

    // Whatever it wrote before it ended is in the pipe now; its surviving children may hold the pipe open for ever.
    void drain(Stream& stream) {
        if (!stream.descriptor.is_open()) return;
        boost::system::error_code ignored;
        stream.descriptor.cancel(ignored);
        const int number = stream.descriptor.native_handle();
        for (std::size_t total = 0; total < 16 * keep_bytes;) {
            const auto size = ::read(number, stream.buffer.data(), stream.buffer.size());
            if (size < 0 && errno == EINTR) continue;
            if (size <= 0) break;
            take(stream, {stream.buffer.data(), static_cast<std::size_t>(size)});
            total += static_cast<std::size_t>(size);
        }
        close(stream);
    }

    void close(Stream& stream) {
        // What came without a newline is a line, too.
        if (!stream.line.empty() && invocation_.on_line) invocation_.on_line(stream.line);
        stream.line.clear();
        boost::system::error_code ignored;
        stream.descriptor.close(ignored);
    }

    void kill_group(int signal) const {
        // Not yet reaped, so neither number can belong to anybody else.
        if (::kill(-spawned_.pid, signal) != 0) ::kill(spawned_.pid, signal);
    }

    void abandon() {
        reap_later(spawned_.pid);
        finish();
    }

    void ended() {
        siginfo_t info{};
        while (::waitid(P_PID, static_cast<id_t>(spawned_.pid), &info, WEXITED | WNOHANG | WNOWAIT) != 0 &&
               errno == EINTR) {
        }
        if (!invocation_.detached_children) kill_group(SIGKILL);
        drain(output_);
        drain(errors_);
        ::waitpid(spawned_.pid, nullptr, WNOHANG);
        reaped_ = true;
        if (info.si_code == CLD_EXITED)
            outcome_.exit_status = info.si_status;
        else
            outcome_.signal = info.si_status;
        exec_error_ = exec_error(spawned_, invocation_);
        finish();
    }

    void finish() {
        over_ = true;
        boost::system::error_code ignored;
        for (auto* descriptor : {&output_.descriptor, &errors_.descriptor, &process_})
            if (descriptor->is_open()) descriptor->close(ignored);
        limit_.cancel();
        silence_.cancel();
        news_.cancel();
    }

    Invocation invocation_;
    Spawned spawned_;
    Stream output_, errors_;
    asio::posix::stream_descriptor process_;
    asio::steady_timer limit_, silence_, news_;
    Outcome outcome_;
    bool silent_ = false;
    std::optional<Error> exec_error_;
    bool over_ = false;
    bool reaped_ = false;
    bool terminating_ = false;
};

}  // namespace

asio::awaitable<void> wait_for_end(int pid, nanoseconds longest) {
    using namespace asio::experimental::awaitable_operators;
    constexpr nanoseconds moment = 20ms;
    const auto executor = co_await asio::this_coro::executor;
    auto process = open_pidfd(pid);
    asio::steady_timer timer{executor, process ? longest : std::min(longest, moment)};
    if (!process) {
        co_await timer.async_wait(asio::use_awaitable);
        co_return;
    }
    asio::posix::stream_descriptor descriptor{executor, process.release()};
    co_await (descriptor.async_wait(readable, asio::use_awaitable) || timer.async_wait(asio::use_awaitable));
}

std::string signal_name(int signal) {
    return ::strsignal(signal);
}

void reap_later(int pid) {
    const std::lock_guard lock{left_guard};
    left_children.push_back(pid);
}

void reap_ended() {
    const std::lock_guard lock{left_guard};
    std::erase_if(left_children, [](int pid) { return ::waitpid(pid, nullptr, WNOHANG) != 0; });
}

asio::awaitable<Result<Outcome>> run(Invocation invocation) {
    reap_ended();
    auto spawned = spawn(invocation);
    if (!spawned) co_return fail(spawned.error());
    const auto executor = co_await asio::this_coro::executor;
    std::string name = invocation.argv.front();
    auto child = std::make_shared<Child>(executor, std::move(invocation), std::move(*spawned));
    auto supervised = supervise(std::move(child), std::move(name));
    co_return co_await asio::co_spawn(executor, std::move(supervised), asio::use_awaitable);
}

Launched::Launched(Spawned child, Invocation invocation)
    : pid_(child.pid), child_(std::make_unique<Spawned>(std::move(child))), invocation_(std::move(invocation)) {}
Launched::Launched(Launched&&) noexcept = default;
Launched::~Launched() {
    if (child_) reap_later(pid_);
}

std::optional<Error> Launched::ended() {
    if (!child_) return std::nullopt;
    int status = 0;
    if (::waitpid(pid_, &status, WNOHANG) == 0) return std::nullopt;
    auto error = exec_error(*child_, invocation_);
    child_.reset();
    if (error) return error;
    const bool killed = WIFSIGNALED(status);
    return Error{ErrorCode::failed,
                 invocation_.argv.front() + " " + end_of(WEXITSTATUS(status), killed ? WTERMSIG(status) : 0),
                 {}};
}

Result<Launched> launch(const Invocation& invocation) {
    PGCM_ASSERT(invocation.detached_children && !invocation.log_file.empty());
    reap_ended();
    auto child = spawn(invocation);
    if (!child) return fail(child.error());
    return Launched{std::move(*child), invocation};
}

}  // namespace pgcm
