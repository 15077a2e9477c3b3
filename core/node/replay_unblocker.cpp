#include "node/replay_unblocker.hpp"

#include <fmt/format.h>

#include <boost/asio/co_spawn.hpp>
#include <boost/asio/this_coro.hpp>
#include <utility>

#include "failover/manual_checks.hpp"
#include "failover/promises.hpp"
#include "server/alter_system.hpp"
#include "server/recovery_conflicts.hpp"

namespace pgcm::node {

bool is_replay_urgent(const failover::Turn& turn, const Policy& policy) {
    const auto& view = turn.view;
    const auto* local = view.local_node();
    if (local == nullptr || !accepts_as(Role::standby, *local)) return false;
    if (policy.find_copy(local->node) != nullptr || failover::paused(view, turn.state)) return false;
    if (has_session(*local, server::catch_up_session)) return true;
    if (local->replayed == local->received && !local->replay_paused.value_or(false)) return false;

    const auto serving = failover::leading(view, turn.state, policy);
    if (serving.empty()) return turn.decision.says.promise || turn.state.operation == name_of(ActionKind::detach);

    // A standby acknowledges nothing on a new timeline before it has replayed the old one to its end.
    const bool may_acknowledge = policy.sync_mode != SyncMode::off && policy.find(local->node)->synchronous;
    return may_acknowledge && local->timeline && local->timeline < serving.front()->timeline;
}

bool must_resume_replay(const failover::Turn& turn, const Policy& policy) {
    const auto& local = *turn.view.local_node();
    return policy.sync_strict && local.replay_paused.value_or(false) && !has_session(local, server::catch_up_session);
}

void ReplayUnblocker::start(const boost::asio::any_io_executor& executor, server::Site site, bool resumes, Log& log,
                            const bool& stopping) {
    wanted_ = true;
    resumes_ = resumes;
    if (std::exchange(running_, true)) return;
    boost::asio::co_spawn(executor, run(std::move(site), log, stopping), [](const std::exception_ptr& bug) {
        if (bug) std::rethrow_exception(bug);
    });
}

boost::asio::awaitable<void> ReplayUnblocker::run(server::Site site, Log& log, const bool& stopping) {
    site.command_timeout = 1s;  // an agent that stops waits for this coroutine
    server::ServerConnection local{co_await boost::asio::this_coro::executor, site};
    server::ConflictResolver conflicts{site, local};
    while (wanted_ && !stopping) {
        if (std::exchange(resumes_, false) && co_await server::resume_operator_pause(site, local))
            log.say(Level::warning, "operation", "resumed the paused replay: the change of primary waits for it");

        const auto pids = co_await conflicts.poll();
        for (const int pid : pids)
            log.say(Level::warning, "operation",
                    fmt::format("terminated the session with pid {}: the change of primary waits for replay", pid));
        co_await server::pause_for(server::brief_pause);
    }
    running_ = false;
}

}  // namespace pgcm::node
