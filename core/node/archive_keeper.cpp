#include "node/archive_keeper.hpp"

#include <algorithm>
#include <boost/asio/this_coro.hpp>

#include "failover/promises.hpp"
#include "server/server_connection.hpp"
#include "server/slow_archive.hpp"

namespace pgcm::node {
namespace {

// A standby that has not come to stream after this long gets its archive back, because it may need it.
constexpr milliseconds longest_idle_restriction = 10s;
constexpr milliseconds replay_stall_before_suspension = 2s;

bool runs_for_election(const failover::Turn& turn) {
    const auto& promise = turn.decision.says.promise;
    const bool asks_for_promises = promise && promise->to == turn.view.local;
    // Not while the primary's agent has the locks: it may only be restarting its server.
    const bool has_locks = turn.view.lease && turn.view.lease->locked_since;
    return asks_for_promises || has_locks;
}

// PostgreSQL calls restore_command again when the stream reaches the end of a timeline.
bool is_done_with_archive(const Observation& local, const Observation& primary, const Policy& policy) {
    return local.node == primary.node || (streams(local, primary, policy) && local.timeline == primary.timeline);
}

}  // namespace

void ArchiveKeeper::observe(const failover::Turn& turn, const Policy& policy) {
    const auto& view = turn.view;
    const auto* local = view.local_node();
    const auto serving = failover::leading(view, turn.state, policy);
    const bool is_candidate = serving.empty() && runs_for_election(turn);
    observes_ = true;
    primary_reached_ = turn.state.last_lsn;
    primary_lost_at_ = turn.state.no_primary_since;
    work_ = Work::none;

    may_be_restricted_ = may_be_restricted_ || turn.state.operation;
    // A call that hangs when the election ends forces a restart, during which the new primary lacks this vote.
    const bool has_voted = serving.empty() && local != nullptr && local->vote && local->vote->holder;
    if (turn.state.operation || is_candidate || has_voted || !idle_since_) idle_since_ = view.at;
    if (turn.state.operation || local == nullptr || local->reach != Reach::accepting) return;

    // After a takeover, the archive's files could replace its own, and the other nodes must see where its WAL ends.
    if (turn.state.predates_recovery && local->detached) {
        if (view.at >= hold_again_at_) work_ = Work::hold;
        return;
    }

    if (is_position_hidden(*local, view.at) && serving.empty()) {
        work_ = Work::suspend;
        return;
    }

    if (is_candidate) {
        // The target of a switchover has no time to spare before its promotion, which limits the archive itself.
        const bool is_handed_over = std::ranges::any_of(view.nodes, [&](const Observation& node) {
            return node.switchover && node.switchover->to == local->node && stands(*node.switchover, view);
        });
        if (local->role == Role::standby && !is_handed_over && limited_for_ != primary_lost_at_) work_ = Work::limit;
        return;
    }

    // An action that waits for this work counts as an operation, and so would cause the same work again.
    const bool is_settled =
        turn.decision.actions.empty() && serving.size() == 1 && is_done_with_archive(*local, *serving.front(), policy);
    const bool is_overdue = view.at >= *idle_since_ + longest_idle_restriction;
    if (may_be_restricted_ && view.at >= retry_at_ && (is_settled || is_overdue)) work_ = Work::resume;
}

// A standby without an upstream shows that it has replayed its own WAL only by waiting for more. It never waits while
// a round of restore_command takes longer than wal_retrieve_retry_interval, and nobody could elect it.
bool ArchiveKeeper::is_position_hidden(const Observation& local, BootTime now) {
    if (std::exchange(replayed_, local.replayed) != local.replayed || !local.replays_own_wal) replay_moved_at_ = now;
    return now >= replay_moved_at_ + replay_stall_before_suspension;
}

void ArchiveKeeper::equip(server::Site& site) const {
    site.agent_resumes_archive = observes_;
    site.primary_reached = primary_reached_;
}

boost::asio::awaitable<void> ArchiveKeeper::work(server::Site site, Log& log) {
    const auto work = std::exchange(work_, Work::none);
    const auto executor = co_await boost::asio::this_coro::executor;
    constexpr milliseconds query_timeout = 2s;  // the agent's actions wait for this coroutine
    server::ServerConnection local{executor, site.resolver, site.local, "the local server", query_timeout};

    if (work == Work::limit) {
        limited_for_ = primary_lost_at_;
        may_be_restricted_ = true;
        // After an error the promotion tries again, and reports it.
        const auto outcome = co_await server::limit_archive(site, local, server::Restart::allowed);
        if (outcome && *outcome == server::ArchiveOutcome::restarted)
            log.say(Level::warning, "operation", std::string{server::describe(*outcome)});
        co_return;
    }

    if (work == Work::hold) {
        hold_again_at_ = site.server.data().clock().now() + site.command_timeout / 2;  // long before it expires
        may_be_restricted_ = true;
        if (const auto held = co_await server::suspend_restore(site, local); !held)
            log.say(Level::warning, "operation", "could not suspend restore_command: " + held.error().what);
        co_return;
    }

    if (work == Work::suspend) {
        // After an error it is tried again.
        const auto suspended = co_await server::suspend_running_restore(site, local);
        replay_moved_at_ = site.server.data().clock().now();
        may_be_restricted_ = true;
        if (!suspended || !*suspended) co_return;

        idle_since_ = replay_moved_at_;
        limited_for_ = primary_lost_at_;  // limited calls would hide the position again; the promotion allows them
        log.say(Level::info, "operation", "restore_command is suspended, so that an election sees the end of the WAL");
        co_return;
    }

    const auto resumed = co_await server::resume_archive(site, local);
    may_be_restricted_ = !resumed;
    limited_for_.reset();
    if (!resumed) {
        retry_at_ = site.server.data().clock().now() + longest_idle_restriction;
        log.say(Level::warning, "operation", "could not resume restore_command: " + resumed.error().what);
    } else if (*resumed) {
        log.say(Level::info, "operation", "restore_command is resumed");
    }
}

}  // namespace pgcm::node
