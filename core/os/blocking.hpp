#pragma once
// Waits for a coroutine, for code that does one thing at a time.
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/io_context.hpp>
#include <optional>

namespace pgcm {

namespace asio = boost::asio;

// Runs the loop until the task has ended. Other work stays in it for the next call.
template <class T>
T block_on(asio::io_context& io, asio::awaitable<T> task) {
    std::optional<T> result;
    asio::co_spawn(io, std::move(task), [&](const std::exception_ptr& bug, T value) {
        if (bug) std::rethrow_exception(bug);
        result = std::move(value);
        io.stop();
    });
    io.restart();
    io.run();
    return std::move(result).value();
}

template <class T>
T block_on(asio::awaitable<T> task) {
    asio::io_context io{1};
    return block_on(io, std::move(task));
}

}  // namespace pgcm
