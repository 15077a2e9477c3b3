#include "operation/command_lock.hpp"

#include <fmt/format.h>

#include "operation/request.hpp"
#include "postgres/protocol.hpp"

namespace pgcm::operation {
namespace {

// The server ends the sessions of a command a moment after that has exited.
constexpr milliseconds lock_wait = 1s;
constexpr milliseconds lock_query_timeout = 5s;

config::Config with_lock_timeout(config::Config config) {
    config.command_timeout = std::min(config.command_timeout, lock_query_timeout);
    return config;
}

bool has_server(const View& view, Reach reach) {
    return std::ranges::contains(view.servers(), reach, &Observation::reach);
}

std::unexpected<Error> held_by(const std::string& session) {
    return fail(ErrorCode::busy, "another command is in progress: " + session.substr(command_session.size()),
                "retry when it has finished, or interrupt it");
}

}  // namespace

CommandLock::CommandLock(config::Config config, const std::string& title, std::vector<Precondition> preconditions)
    : cluster_(with_lock_timeout(std::move(config)),
               fmt::format("{}{}, by {}", command_session, title, user_and_host())),
      preconditions_(std::move(preconditions)) {}

// A server that answers late may be the primary, which shows the running operation and the lock.
Result<void> CommandLock::check_preconditions() {
    const bool is_complete = cluster_.wait_until(lock_query_timeout, [](const View& view) {
        return !primaries(view, std::nullopt).empty() || !has_server(view, Reach::stalled);
    });
    const auto& view = cluster_.view();
    if (!is_complete && !has_server(view, Reach::accepting))
        return fail(ErrorCode::timeout, "no server answers, so another command may be in progress", "pgcm status");

    for (const auto& precondition : preconditions_)
        if (auto holds = precondition(view); !holds) return holds;
    return {};
}

// All commands lock in the same order, so one of two always succeeds. A standby that fails meanwhile is left out.
Result<void> CommandLock::try_lock() {
    // Any role may take an advisory lock, so only the sessions of other commands are in the way.
    const auto sql =
        fmt::format(R"(
SELECT CASE WHEN NOT pg_try_advisory_lock{} THEN (SELECT application_name FROM pg_stat_activity
 WHERE usename = current_user AND pid <> pg_backend_pid() AND starts_with(application_name, '{}')
 ORDER BY backend_start LIMIT 1) END)",
                    postgres::lock_arguments(cluster_.config().cluster, postgres::TurnLock::command), command_session);
    for (const auto* server : cluster_.view().servers()) {
        if (server->reach != Reach::accepting) continue;
        const auto holder = cluster_.query(server->node, sql);
        if (holder && holder->single()) return held_by(*holder->single());
        if (!holder && holder.error().code == ErrorCode::timeout && server->role == Role::primary)
            return fail(holder.error());
    }
    return {};
}

Result<void> CommandLock::acquire() {
    const auto& clock = cluster_.clock();
    for (const auto deadline = clock.now() + lock_wait;; cluster_.sleep(100ms)) {
        if (auto allowed = check_preconditions(); !allowed) return allowed;
        auto locked = try_lock();
        if (!locked) release();
        if (locked || clock.now() >= deadline) return locked;
    }
}

Result<void> CommandLock::check() {
    std::string holder;
    const auto is_free = [&](const View& view) {
        holder.clear();
        for (const auto* server : view.servers())
            for (const auto& session : server->sessions.value_or(std::vector<std::string>{}))
                if (session.starts_with(command_session)) holder = session;
        return holder.empty();
    };
    if (auto allowed = check_preconditions(); !allowed) return allowed;
    if (is_free(cluster_.view()) || cluster_.wait_until(lock_wait, is_free)) return {};
    return held_by(holder);
}

}  // namespace pgcm::operation
