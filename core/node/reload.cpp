#include "node/reload.hpp"

#include "os/clock.hpp"
#include "server/local_server.hpp"

namespace pgcm::node {

// The postmaster signals our backend during its own reload, and accepts no connection until that is complete.
asio::awaitable<Result<void>> reload_and_wait(postgres::Session& session, std::string called, milliseconds timeout) {
    const std::string load_time = "SELECT pg_catalog.date_part('epoch', pg_catalog.pg_conf_load_time())";
    const auto before = co_await session.query(load_time + ", pg_catalog.pg_reload_conf()", timeout);
    if (!before) co_return fail(postgres::to_error(before.error(), "cannot reload " + called));

    const SystemClock clock;
    for (const auto deadline = clock.now() + timeout; clock.now() < deadline;) {
        co_await server::pause_for(20ms);
        const auto after = co_await session.query(load_time, timeout);
        if (!after) co_return fail(postgres::to_error(after.error(), "cannot reload " + called));
        if (after->back().single() != before->back().single()) co_return Result<void>{};
    }
    co_return fail(ErrorCode::timeout, called + " did not reload its configuration in time", "check the server log");
}

}  // namespace pgcm::node
