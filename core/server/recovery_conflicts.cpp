#include "server/recovery_conflicts.hpp"

#include <fmt/format.h>

#include <csignal>
#include <utility>

#include "os/signals.hpp"

namespace pgcm::server {
namespace {

// No row unless replay is blocked; otherwise the startup process, its position and a suspect, which may be null.
// PostgreSQL shows who holds a lock, but not whose snapshot or buffer pin it waits for. There the oldest snapshot is
// suspected first. Short transactions are spared, above all those of agents: one may hold this server's vote.
std::string conflict_suspects_sql(bool only_oldest) {
    return fmt::format(
        R"(SELECT s.pid, pg_last_wal_replay_lsn(), suspect.pid
FROM (SELECT pid, wait_event FROM pg_stat_activity WHERE {}) s LEFT JOIN LATERAL (
  SELECT a.pid, rank() OVER (ORDER BY age(backend_xmin) DESC NULLS LAST) FROM pg_stat_activity a
  WHERE backend_type = 'client backend' AND a.pid <> pg_backend_pid()
    AND CASE WHEN usename = current_user THEN xact_start < now() - interval '500ms'
             WHEN state = 'disabled' THEN a.pid IN (SELECT pid FROM pg_locks WHERE locktype = 'virtualxid')
             ELSE xact_start < now() - interval '100ms' END
    AND CASE s.wait_event
          WHEN 'relation' THEN a.pid IN (
            SELECT held.pid FROM pg_locks held JOIN pg_locks wanted USING (locktype, database, relation)
            WHERE held.granted AND NOT wanted.granted AND wanted.pid = s.pid)
          ELSE true END
) suspect ON rank = 1 OR s.wait_event = 'relation' OR NOT {})",
        startup_in_conflict, only_oldest);
}

}  // namespace

ConflictResolver::ConflictResolver(Site& site, ServerConnection& local)
    : site_(site), local_(local), polled_at_(site.server.data().clock().now()) {}

asio::awaitable<std::vector<int>> ConflictResolver::poll() {
    constexpr int selective_rounds = 5;  // each prolongs the outage
    const auto& clock = site_.server.data().clock();
    std::vector<int> pids;
    if (clock.now() - polled_at_ < 50ms) co_return pids;

    const auto previous_position = std::exchange(blocked_at_, {});
    const auto previous_suspects = std::exchange(suspects_, {});
    const auto table = co_await local_.ask(conflict_suspects_sql(rounds_ < selective_rounds));
    polled_at_ = clock.now();
    if (!table || table->rows.empty()) co_return pids;

    blocked_at_ = table->rows.front().at(1).value_or("");
    for (const auto& row : table->rows)
        if (row.at(2)) suspects_.insert(std::stoi(*row.at(2)));

    // A suspect is terminated only if replay has not moved although it was woken up: the real blocker may have ended.
    for (const int pid : suspects_) {
        if (blocked_at_ != previous_position || !previous_suspects.contains(pid)) continue;
        const bool signalled = co_await terminate(pid);
        if (signalled && terminated_.insert(pid).second) pids.push_back(pid);
    }
    if (!pids.empty()) ++rounds_;

    const int startup_pid = std::stoi(table->rows.front().at(0).value_or("0"));
    if (blocked_at_ != previous_position || suspects_ != previous_suspects) co_await wake(startup_pid);
    polled_at_ = clock.now();
    co_return pids;
}

// The signal also reaches a superuser's session. SQL is for a server whose processes are hidden, as in a container.
asio::awaitable<bool> ConflictResolver::terminate(int pid) {
    if (signal_server_process(pid, site_.server.data().directory(), SIGTERM)) co_return true;
    const auto done = co_await local_.ask(fmt::format("SELECT pg_terminate_backend({})", pid));
    co_return done && done->single() == "t";
}

// The startup process sleeps for up to a second between checks of a snapshot conflict. A signal ends that sleep.
asio::awaitable<void> ConflictResolver::wake(int startup_pid) {
    if (signal_server_process(startup_pid, site_.server.data().directory(), reload_signal)) co_return;
    (void)co_await local_.ask("SELECT pg_reload_conf()");
}

}  // namespace pgcm::server
