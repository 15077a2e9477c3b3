#include "backup/programs.hpp"

#include <algorithm>
#include <boost/asio/bind_cancellation_slot.hpp>
#include <boost/asio/cancellation_signal.hpp>
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/signal_set.hpp>
#include <csignal>

#include "node/cipher.hpp"
#include "os/clock.hpp"
#include "os/files.hpp"
#include "output/units.hpp"
#include "postgres/conninfo.hpp"

namespace pgcm::backup {

// pgBackRest ends with hints, and its first error is the cause.
Error failure_of(const Outcome& outcome, const Invocation& invocation) {
    auto error = to_error(outcome, invocation);
    const auto lines = postgres::split(outcome.errors, '\n');
    const auto cause = std::ranges::find_if(lines, [](const std::string& line) { return line.starts_with("ERROR: "); });
    if (cause != lines.end() && !outcome.timed_out)
        error.what =
            base_name(invocation.argv.front()) + " failed: " + output::printable(without_secrets(cause->substr(7)));
    return error;
}

Watch once_a_second(Watch watch) {
    return [watch = std::move(watch), due = BootTime{}]() mutable -> Result<void> {
        const auto now = SystemClock{}.now();
        if (now < due) return {};
        due = now + 1s;
        return watch();
    };
}

Result<Outcome> run_watched(Invocation invocation, const Watch& watch) {
    constexpr milliseconds watch_interval = 100ms;
    asio::io_context io{1};
    asio::cancellation_signal cancel;
    std::optional<Result<Outcome>> ended;
    Result<void> goes_on;

    asio::signal_set signals{io, SIGINT, SIGTERM};
    signals.async_wait([&](const boost::system::error_code& error, int) {
        if (!error) goes_on = fail(ErrorCode::interrupted, "interrupted by a signal");
    });
    const auto finish = [&](const std::exception_ptr& thrown, Result<Outcome> outcome) {
        if (thrown && goes_on) std::rethrow_exception(thrown);
        ended = std::move(outcome);
        io.stop();
    };
    asio::co_spawn(io, pgcm::run(std::move(invocation)), asio::bind_cancellation_slot(cancel.slot(), finish));

    for (bool is_cancelled = false; !ended; io.run_for(watch_interval)) {
        if (goes_on && watch) goes_on = watch();
        if (goes_on || std::exchange(is_cancelled, true)) continue;
        io.poll();  // a coroutine that has not begun misses the signal
        if (!ended) cancel.emit(asio::cancellation_type::terminal);
    }
    return goes_on.and_then([&] { return *ended; });
}

Result<void> run_to_success(const Invocation& invocation, const Watch& watch) {
    return run_watched(invocation, watch).and_then([&](const Outcome& outcome) -> Result<void> {
        if (outcome.ok()) return {};
        return fail(failure_of(outcome, invocation));
    });
}

Result<std::string> long_output_of(const Invocation& invocation, const std::string& work_dir) {
    constexpr std::size_t most_bytes = std::size_t{1} << 30U;
    const auto path = work_dir + "/output." + node::random_secret();
    auto redirected = invocation;
    redirected.argv.insert(redirected.argv.begin(), {"/bin/sh", "-c", R"(exec "$@" >"$0")", path});

    const auto outcome = run_watched(redirected, {});
    const auto text = read_whole(path, most_bytes, Pipe::passed_over);
    (void)remove_file(path);
    if (!outcome) return fail(outcome.error());
    if (!outcome->ok()) return fail(failure_of(*outcome, invocation));
    if (!text) return fail(system_error("could not read", path, text.error().value()));
    return *text;
}

}  // namespace pgcm::backup
