#pragma once
// init and join do one thing at a time, so they wait for each coroutine of the shared modules.
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/io_context.hpp>
#include <optional>

namespace pgcm::bootstrap {

template <class T>
T block_on(boost::asio::awaitable<T> task) {
    boost::asio::io_context io{1};
    std::optional<T> result;
    boost::asio::co_spawn(io, std::move(task), [&](const std::exception_ptr& thrown, T value) {
        if (thrown) std::rethrow_exception(thrown);
        result = std::move(value);
        io.stop();
    });
    io.run();
    return std::move(result).value();
}

}  // namespace pgcm::bootstrap
