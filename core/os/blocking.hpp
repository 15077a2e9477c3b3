#pragma once
// Waits for a coroutine, for code that does one thing at a time.
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/io_context.hpp>
#include <optional>

namespace pgcm {

namespace asio = boost::asio;

// Runs the loop until the task has ended. Other work stays in it for the next call.
void run_until_done(asio::io_context& io, asio::awaitable<void> task);

template <class T>
asio::awaitable<void> store_result(asio::awaitable<T> task, std::optional<T>* result) {
    result->emplace(co_await std::move(task));
}

// The same for a task with a result. All types share one co_spawn, which is slow to compile.
template <class T>
T block_on(asio::io_context& io, asio::awaitable<T> task) {
    std::optional<T> result;
    run_until_done(io, store_result(std::move(task), &result));
    return std::move(result).value();
}

template <class T>
T block_on(asio::awaitable<T> task) {
    asio::io_context io{1};
    return block_on(io, std::move(task));
}

}  // namespace pgcm
