#include "os/process.hpp"

#include <fmt/format.h>

#include <boost/asio/co_spawn.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/asio/windows/object_handle.hpp>
#include <boost/asio/windows/stream_handle.hpp>
#include <csignal>
#include <mutex>

#include "model/assert.hpp"
#include "os/signals.hpp"
#include "os/supervise.hpp"
#include "spawn.hpp"
#include "system.hpp"

namespace pgcm {
namespace {

constexpr std::size_t keep_bytes = std::size_t{1024} * 1024;
constexpr std::size_t longest_line = 4096;
constexpr auto last_words_take = 250ms;  // what children that live on may keep a pipe open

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

    void begin() {
        boost::system::error_code error;
        if (spawned_.output) output_.handle.assign(spawned_.output.release(), error);
        if (spawned_.errors) errors_.handle.assign(spawned_.errors.release(), error);
        HANDLE copy = nullptr;
        ::DuplicateHandle(::GetCurrentProcess(), spawned_.process.get(), ::GetCurrentProcess(), &copy, 0, FALSE,
                          DUPLICATE_SAME_ACCESS);
        process_.assign(copy, error);
        for (auto* stream : {&output_, &errors_})
            if (stream->handle.is_open()) read(*stream);
        process_.async_wait([this, self = shared_from_this()](const boost::system::error_code& failed) {
            if (!failed && !over_) ended();
        });
        after(limit_, invocation_.timeout, &Child::too_late);
        watch_silence();
    }

    // There is no gentle way: a program without a window and a console hears nothing.
    void terminate() {
        if (over_) return;
        if (spawned_.job) ::TerminateJobObject(spawned_.job.get(), 1);
        ::TerminateProcess(spawned_.process.get(), 1);
        outcome_.signal = SIGTERM;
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
        if (invocation_.silence > 0ms && !has_ended_) after(silence_, invocation_.silence, &Child::report_silence);
    }

    bool over() const { return over_; }
    asio::steady_timer& news() { return news_; }

    Result<Outcome> result() {
        for (auto* stream : {&output_, &errors_}) {
            outcome_.truncated = outcome_.truncated || stream->text.size() > keep_bytes;
            if (stream->text.size() > keep_bytes) stream->text.erase(0, stream->text.size() - keep_bytes);
        }
        outcome_.output = std::move(output_.text);
        outcome_.errors = std::move(errors_.text);
        return std::move(outcome_);
    }

  private:
    struct Stream {
        explicit Stream(const asio::any_io_executor& executor) : handle(executor) {}
        asio::windows::stream_handle handle;
        std::array<char, 16384> buffer{};
        std::string text, line;
    };

    void after(asio::steady_timer& timer, milliseconds duration, void (Child::*act)()) {
        timer.expires_after(duration);
        timer.async_wait([=, this, self = shared_from_this()](const boost::system::error_code& cancelled) {
            if (!cancelled && !over_) (this->*act)();
        });
    }

    void report_silence() {
        silent_ = true;
        news_.cancel();
    }

    void read(Stream& stream) {
        stream.handle.async_read_some(
            asio::buffer(stream.buffer),
            [this, self = shared_from_this(), &stream](const boost::system::error_code& failed, std::size_t size) {
                if (over_) return;
                if (failed) return close(stream);
                take(stream, {stream.buffer.data(), size});
                watch_silence();
                read(stream);
            });
    }

    void take(Stream& stream, std::string_view piece) {
        for (const char c : piece) {
            if (c == '\r') continue;
            stream.text += c;
            if (!invocation_.on_line) continue;
            if (c == '\n') {
                if (!stream.line.empty()) invocation_.on_line(stream.line);
                stream.line.clear();
            } else if (stream.line.size() < longest_line) {
                stream.line += c;
            }
        }
        if (stream.text.size() <= 2 * keep_bytes) return;
        stream.text.erase(0, stream.text.size() - keep_bytes);
        outcome_.truncated = true;
    }

    void close(Stream& stream) {
        if (!stream.line.empty() && invocation_.on_line) invocation_.on_line(stream.line);
        stream.line.clear();
        boost::system::error_code ignored;
        stream.handle.close(ignored);
        if (has_ended_ && !output_.handle.is_open() && !errors_.handle.is_open()) finish();
    }

    void ended() {
        has_ended_ = true;
        silent_ = false;
        silence_.cancel();
        DWORD status = 0;
        ::GetExitCodeProcess(spawned_.process.get(), &status);
        if (outcome_.signal == 0) outcome_.exit_status = static_cast<int>(status);
        spawned_.job.reset();
        if (!output_.handle.is_open() && !errors_.handle.is_open()) return finish();
        after(limit_, last_words_take, &Child::finish);
    }

    void finish() {
        over_ = true;
        boost::system::error_code ignored;
        for (auto* stream : {&output_, &errors_}) stream->handle.close(ignored);
        process_.close(ignored);
        limit_.cancel();
        silence_.cancel();
        news_.cancel();
    }

    Invocation invocation_;
    Spawned spawned_;
    Stream output_, errors_;
    asio::windows::object_handle process_;
    asio::steady_timer limit_, silence_, news_;
    Outcome outcome_;
    bool silent_ = false;
    bool has_ended_ = false, over_ = false;
};

// What a thread and the coroutine that waits for it have in common. Either may end first.
struct Call {
    std::mutex guard;
    std::optional<asio::any_io_executor> loop;  // keeps it running; empty: nobody waits any more
    asio::steady_timer* done = nullptr;         // the loop's alone
    std::string output;
};

// A thread stands for the process that Linux has. One that hangs is left behind.
asio::awaitable<Result<Outcome>> call(Invocation invocation) {
    const auto executor = co_await asio::this_coro::executor;
    // The progress of a thread is not measured.
    asio::steady_timer done(executor, invocation.silence > 0ms ? invocation.silence : invocation.timeout);
    const auto shared = std::make_shared<Call>();
    shared->loop = asio::prefer(executor, asio::execution::outstanding_work.tracked);
    shared->done = &done;
    lone_thread("pgcm-call", [shared, function = std::move(invocation.function)] {
        auto output = function();
        const std::lock_guard lock{shared->guard};
        if (!shared->loop) return;
        asio::post(*shared->loop, [shared, output = std::move(output)]() mutable {
            if (shared->done == nullptr) return;
            shared->output = std::move(output);
            std::exchange(shared->done, nullptr)->cancel();
        });
    });
    boost::system::error_code ignored;
    co_await done.async_wait(asio::redirect_error(asio::use_awaitable, ignored));
    Outcome outcome;
    outcome.timed_out = std::exchange(shared->done, nullptr) != nullptr;
    outcome.exit_status = outcome.timed_out ? -1 : 0;
    outcome.output = std::move(shared->output);
    const std::lock_guard lock{shared->guard};
    shared->loop.reset();
    co_return outcome;
}

}  // namespace

asio::awaitable<Result<Outcome>> run(Invocation invocation) {
    if (invocation.function) co_return co_await call(std::move(invocation));
    auto spawned = spawn(invocation);
    if (!spawned) co_return fail(spawned.error());
    const auto executor = co_await asio::this_coro::executor;
    std::string name = invocation.argv.front();
    auto child = std::make_shared<Child>(executor, std::move(invocation), std::move(*spawned));
    auto supervised = supervise(std::move(child), std::move(name));
    co_return co_await asio::co_spawn(executor, std::move(supervised), asio::use_awaitable);
}

std::string signal_name(int signal) {
    return signal == SIGTERM ? "Terminated" : "Killed";
}

Launched::Launched(Spawned child, Invocation invocation)
    : pid_(child.pid), child_(std::make_unique<Spawned>(std::move(child))), invocation_(std::move(invocation)) {}
Launched::Launched(Launched&&) noexcept = default;
Launched::~Launched() = default;

std::optional<Error> Launched::ended() {
    DWORD status = 0;
    if (!child_ || ::WaitForSingleObject(child_->process.get(), 0) != WAIT_OBJECT_0) return std::nullopt;
    ::GetExitCodeProcess(child_->process.get(), &status);
    child_.reset();
    return Error{ErrorCode::failed, invocation_.argv.front() + " " + end_of(static_cast<int>(status), 0), {}};
}

Result<Launched> launch(const Invocation& invocation) {
    PGCM_ASSERT(invocation.detached_children && !invocation.log_file.empty());
    auto child = spawn(invocation);
    if (!child) return fail(child.error());
    return Launched{std::move(*child), invocation};
}

// A hundred times a second: Asio cannot end the wait for a process when the time is over.
asio::awaitable<void> wait_for_end(int pid, nanoseconds longest) {
    constexpr nanoseconds pace = 10ms;
    const Descriptor process{::OpenProcess(SYNCHRONIZE, FALSE, static_cast<DWORD>(pid))};
    asio::steady_timer timer{co_await asio::this_coro::executor};
    for (auto left = longest; left > 0ms && process; left -= pace) {
        if (::WaitForSingleObject(process.get(), 0) == WAIT_OBJECT_0) co_return;
        timer.expires_after(std::min(left, pace));
        co_await timer.async_wait(asio::use_awaitable);
    }
}

// There are no zombies.
void reap_ended() {}
void reap_later(int /*pid*/) {}

}  // namespace pgcm
