#include "os/blocking.hpp"

namespace pgcm {

void run_until_done(asio::io_context& io, asio::awaitable<void> task) {
    asio::co_spawn(io, std::move(task), [&](const std::exception_ptr& bug) {
        if (bug) std::rethrow_exception(bug);
        io.stop();
    });
    io.restart();
    io.run();
}

}  // namespace pgcm
