#include "server/rejoin/retry.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>

#include "failover/repair.hpp"

namespace pgcm::server {
namespace {

// These are read back from operation.json.
using failover::unusable_clone_prefix;
constexpr const char* repeated_copy_prefix = "the clone failed twice with the same error: ";

constexpr const char* retry_hint = "fix the cause; to clone again, run: pgcm demote --method basebackup";

// Times, pids, LSNs and WAL file names differ between two occurrences of one error.
std::string without_numbers(std::string text) {
    std::erase_if(text, [](unsigned char c) { return std::isdigit(c) != 0 || (c >= 'A' && c <= 'F'); });
    return text;
}

std::string server_error_in(const std::string& failure) {
    return without_numbers(failure.substr(std::min({failure.find("FATAL:"), failure.find("PANIC:"), failure.size()})));
}

}  // namespace

Result<void> may_try_again(const OperationFile& before) {
    constexpr int most_attempts = 10;
    if (before.step != failed_step) return {};
    if (before.why.starts_with(repeated_copy_prefix)) return fail(ErrorCode::refused, before.why, retry_hint);
    if (before.attempts < most_attempts) return {};
    return fail(
        ErrorCode::refused,
        fmt::format("{} attempts to rejoin {} failed, giving up (fix the cause, then `pgcm demote` tries again): {}",
                    before.attempts, before.to, before.why));
}

Error as_unusable_clone(Error error) {
    if (error.code == ErrorCode::interrupted) return error;
    return {error.code, unusable_clone_prefix + error.what, retry_hint};
}

bool is_unusable_clone(const std::string& failure) {
    return failure.starts_with(unusable_clone_prefix);
}

bool same_server_error(const std::string& failure, const std::string& other) {
    return server_error_in(failure) == server_error_in(other);
}

Error as_failed_copy(Error error, const std::string& last_failure) {
    // A lost connection or a killed program says nothing about the next attempt.
    const auto mentions = [&error](const char* text) { return error.what.contains(text); };
    const bool transient = error.code != ErrorCode::failed || mentions("onnection") || mentions("SSL SYSCALL") ||
                           mentions("by signal") || mentions("terminated unexpectedly");
    if (transient || without_numbers(error.what) != without_numbers(last_failure)) return error;
    return {error.code, repeated_copy_prefix + error.what, retry_hint};
}

}  // namespace pgcm::server
