#include <fmt/format.h>

#include <cstdlib>

#include "failover/service.hpp"
#include "server/recovery_progress.hpp"
#include "server/rejoin/rejoin.hpp"

namespace pgcm::server {
namespace {

constexpr auto patient_interval = 200ms;  // once it is clear that it takes its time
constexpr auto in_a_hurry = 2s;
// Times follow_check_after. One WAL record, or one call of restore_command, may take long.
constexpr int longest_replay_stall = 4;
constexpr auto longest_system_error = 2s;
// A walreceiver that is sent away shows as streaming for a moment, too.
constexpr auto lasting = 300ms;

}  // namespace

bool Rejoin::Ends::both() const {
    if (local == End::no || primary == End::no) return false;
    return local == End::streams || primary == End::streams;
}

// The walsenders that serve this node on the primary: pid, state, replay_lsn.
asio::awaitable<postgres::Answer<postgres::Table>> Rejoin::walsenders() {
    return primary_.ask("SELECT pid, state, replay_lsn FROM pg_catalog.pg_stat_replication WHERE application_name = " +
                        postgres::Session::quote_literal(conninfo_.get("application_name").value_or("")));
}

// Whether the local server says that it streams, and on the primary's timeline; how far it has replayed.
asio::awaitable<void> Rejoin::ask_local(ServerConnection& local, Ends& ends) {
    const auto rows = co_await local.ask(
        "SELECT pg_catalog.pg_is_in_recovery(), pg_catalog.pg_last_wal_replay_lsn(), r.pid, r.status, r.received_tli,"
        " NOT EXISTS (SELECT FROM pg_catalog.pg_stat_activity WHERE backend_type = 'startup' AND wait_event IN"
        " ('RecoveryRetrieveRetryInterval', 'RecoveryWalStream', 'RecoveryWalAll', 'RecoveryPause'))"
        " FROM (SELECT 1) one LEFT JOIN pg_catalog.pg_stat_wal_receiver r ON true",
        std::min<milliseconds>(site_.command_timeout, 5s));
    if (!rows) {
        ends.trouble = rows.error().message;
        // Starting up, or no hot standby: it replays, and nobody can see how far.
        ends.starting = rows.error().sqlstate == "57P03";
        ends.damaged =
            !rows.error().sqlstate.empty() && failover::is_server_fault(rows.error().sqlstate, rows.error().message);
        ends.local = ends.starting ? End::hidden : End::no;
        co_return;
    }
    if (rows->rows.size() != 1 || rows->rows[0].size() != 6) co_return;
    const auto& row = rows->rows[0];
    if (row[1]) ends.replayed = parse_lsn(*row[1]);
    ends.busy = row[0] == "t" && row[5] == "t";
    if (row[0] != "t") {
        ends.trouble = "it is not in recovery";
    } else if (!row[2]) {
        ends.trouble = "no walreceiver runs";
    } else if (!row[3]) {
        ends.local = End::hidden;
        ends.trouble = "its walreceiver is hidden from pgcm's role";
    } else if (row[3] != "streaming") {
        ends.trouble = "its walreceiver is " + *row[3];
    } else if (const auto timeline = row[4].value_or("0"); timeline != "0" && timeline != to_string(*facts_.timeline)) {
        ends.trouble =
            fmt::format("it streams timeline {}, the primary writes {}", timeline, to_string(*facts_.timeline));
    } else {
        ends.local = End::streams;
    }
}

// Whether the primary serves it by a walsender that was not there before the start.
asio::awaitable<void> Rejoin::ask_primary(Ends& ends) {
    const auto rows = co_await walsenders();
    ends.lost = !rows && rows.error().sqlstate.empty();
    if (!rows) co_return;
    for (const auto& row : rows->rows) {
        if (row.size() != 3 || old_walsenders_.contains(row[0].value_or(""))) continue;
        if (!row[1] && ends.primary == End::no) ends.primary = End::hidden;
        if (row[1] == "streaming") ends.primary = End::streams;
        if (row[2] && !ends.replayed) ends.replayed = parse_lsn(*row[2]);
    }
}

asio::awaitable<Rejoin::Ends> Rejoin::both_ends(ServerConnection& local) {
    Ends ends;
    co_await ask_local(local, ends);
    co_await ask_primary(ends);
    if (ends.trouble.empty() && ends.primary == End::no) ends.trouble = "the primary has no walsender for it";
    co_return ends;
}

asio::awaitable<bool> Rejoin::streams_already() {
    if (survey_.host.rewinding || survey_.host.process != Process::running) co_return false;
    ServerConnection local{executor_, site_};
    const auto ends = co_await both_ends(local);
    co_return ends.both();
}

Detail Rejoin::verify_streaming() {
    ServerConnection local{executor_, site_};
    const auto& clock = data().clock();
    const auto began = clock.now();
    auto deadline = began + site_.follow_check_after;
    // What the primary wrote on its own timeline: whoever has replayed of it is past every fork.
    const auto fork = history_.empty() ? std::nullopt : std::optional{history_.back().end};
    std::optional<BootTime> streams_since;
    std::optional<Lsn> replayed;
    std::string trouble = "the server did not respond";
    const bool in_sight = !server_processes(data().directory()).empty();
    bool lost = false;
    RecoveryProgress recovery{data().directory(), clock};
    auto progressed_at = began;
    while (clock.now() < deadline) {
        const auto ends = co_await both_ends(local);
        const auto now = clock.now();
        // This standby has all that it was to get, and may have to take over. A new session was tried in between.
        if (lost && ends.lost)
            co_return fail(ErrorCode::interrupted, primary_.called() + " became unreachable",
                           "the standby is complete; its agent continues when a primary is available");
        lost = ends.lost;
        if (!ends.both()) streams_since.reset();
        if (ends.both() && !streams_since) streams_since = now;
        const bool past_fork = fork && ends.replayed && *ends.replayed > *fork;
        if (streams_since && (past_fork || now - *streams_since >= lasting))
            co_return "it streams timeline " + to_string(*facts_.timeline);
        trouble = ends.trouble;
        if (in_sight && server_processes(data().directory()).empty()) {
            trouble = "the server exited";
            break;
        }
        const bool replays = ends.replayed > replayed;
        replayed = std::max(replayed, ends.replayed);
        bool advanced = replays;
        if (!advanced && ends.starting) advanced = co_await recovery.advanced();
        if (advanced) progressed_at = now;
        const auto stalled_at = progressed_at + longest_replay_stall * site_.follow_check_after;
        // A damaged server may replay for ever, but no WAL repairs it.
        if (ends.damaged)
            deadline = std::min(deadline, now + longest_system_error);
        else if (replays || ends.starting || ends.busy)
            deadline = std::min(now + site_.follow_check_after, stalled_at);
        co_await pause_for(now - began < in_a_hurry ? look_interval : patient_interval);
    }
    const auto error = co_await data().server_error();
    if (!error.empty()) trouble = error;
    co_return fail(ErrorCode::timeout, "the standby does not stream: " + trouble, "check the server log");
}

}  // namespace pgcm::server
