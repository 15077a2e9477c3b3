#include "os/process.hpp"

#include <fmt/format.h>

#include <boost/asio/co_spawn.hpp>
#include <boost/asio/io_context.hpp>
#include "os/host.hpp"

namespace pgcm {
namespace {

std::string last_line(std::string_view text) {
    for (;;) {
        const auto end = text.find_last_not_of(" \t\r\n");
        if (end == std::string_view::npos) return {};
        text = text.substr(0, end + 1);
        const auto begin = text.find_last_of("\r\n");
        return std::string{begin == std::string_view::npos ? text : text.substr(begin + 1)};
    }
}

// What PostgreSQL's programs died of, or a server that they started; they may tell of their tidying up afterwards.
std::string first_error(const std::string& text) {
    const auto at = std::min(text.find(": error: "), text.find(" FATAL:  "));
    if (at == std::string::npos) return {};
    const auto begin = text.rfind('\n', at) + 1;  // npos + 1 is the beginning
    return text.substr(begin, text.find('\n', at) - begin);
}

}  // namespace

std::string Outcome::last_words() const {
    auto words = last_line(errors);
    if (words.empty()) words = last_line(output);
    return without_secrets(words);
}

Result<Outcome> wait_for(const Invocation& invocation) {
    asio::io_context loop;
    std::optional<Result<Outcome>> outcome;
    asio::co_spawn(loop, run(invocation), [&](const std::exception_ptr& thrown, Result<Outcome> ended) {
        if (!thrown) outcome = std::move(ended);
    });
    loop.run();
    if (!outcome) return fail("could not run " + describe(invocation));
    return std::move(*outcome);
}

std::string end_of(int exit_status, int signal) {
    if (signal != 0) return fmt::format("was ended by signal {} ({})", signal, signal_name(signal));
    return fmt::format("ended with status {}", exit_status);
}

Error to_error(const Outcome& outcome, const Invocation& invocation) {
    const auto& program = invocation.argv.front();
    auto words = without_secrets(first_error(outcome.errors));
    if (words.empty()) words = outcome.last_words();
    const std::string tail = words.empty() ? "" : ": " + words;
    if (outcome.timed_out) {
        const bool silent = invocation.silence > 0ms;
        return {ErrorCode::timeout,
                fmt::format("{} was ended after {} ms {}{}", program,
                            silent ? invocation.silence.count() : invocation.timeout.count(),
                            silent ? "without progress" : "", tail),
                {}};
    }
    return {ErrorCode::failed, fmt::format("{} {}{}", program, end_of(outcome.exit_status, outcome.signal), tail), {}};
}

Invocation program(std::vector<std::string> words, const std::string& run_as) {
    Invocation invocation;
    invocation.argv = std::move(words);
    invocation.run_as = is_superuser() ? run_as : "";
    invocation.timeout = std::chrono::minutes{10};
    invocation.c_locale = true;
    return invocation;
}

Result<std::string> output_of(const Invocation& invocation) {
    const auto ended = wait_for(invocation);
    if (!ended) return fail(ended.error());
    if (!ended->ok()) return fail(to_error(*ended, invocation));
    return ended->output;
}

Result<void> run_program(const Invocation& invocation) {
    if (const auto output = output_of(invocation); !output) return fail(output.error());
    return {};
}

}  // namespace pgcm
