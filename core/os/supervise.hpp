#pragma once
// Waits for a child process; private to process.cpp of each system.
#include <boost/asio/redirect_error.hpp>
#include <boost/asio/this_coro.hpp>
#include <boost/asio/use_awaitable.hpp>

#include "os/process.hpp"
#include "os/silent_progress.hpp"

namespace pgcm {

// `Child` has begin(), terminate(), over(), result(), and news(): a timer that is cancelled whenever it is over
// or silent(). A silent child gets more time by watch_silence(), or is ended by too_late().
// A coroutine thread of its own: when the caller's is cancelled, this one must still wait for the child's end.
template <class Child>
asio::awaitable<Result<Outcome>> supervise(std::shared_ptr<Child> child, std::string name) {
    co_await asio::this_coro::throw_if_cancelled(false);
    child->begin();
    bool interrupted = false;
    SilentProgress progress;
    while (!child->over()) {
        const auto state = co_await asio::this_coro::cancellation_state;
        if (state.cancelled() != asio::cancellation_type::none) {
            co_await asio::this_coro::reset_cancellation_state(asio::disable_cancellation());
            interrupted = true;
            child->terminate();
            continue;
        }
        if (child->silent() && !interrupted) {
            const bool working = co_await progress.measure(child->pid(), child->invocation());
            if (child->over() || !child->silent()) continue;
            if (working)
                child->watch_silence();
            else
                child->too_late();
            continue;
        }
        boost::system::error_code ignored;
        co_await child->news().async_wait(asio::redirect_error(asio::use_awaitable, ignored));
    }
    if (interrupted) co_return fail(ErrorCode::interrupted, name + " was interrupted");
    co_return child->result();
}

}  // namespace pgcm
