#include "failover/standby_repair.hpp"

#include <algorithm>
#include "failover/decide.hpp"
#include "failover/decision_context.hpp"
#include "failover/proxy_vote.hpp"
#include "failover/service.hpp"
#include "failover/sickness.hpp"

namespace pgcm::failover {
namespace {

// A restart that helps for a shorter time has not helped.
constexpr auto restart_period = 5min;
// The rest of a record may be on its way.
constexpr milliseconds stall_timeout = 10s;

bool has_unreplayed_wal(const Observation& standby) {
    return standby.waits_for_wal && standby.received > standby.replayed;
}

bool replays_further(const Observation& other, const Observation& standby) {
    return other.timeline == standby.timeline && other.replayed > standby.replayed;
}

// The WAL receiver may still confirm commits.
bool is_replay_stalled(const DecisionContext& context) {
    const auto& since = context.state.replay_stalled_since;
    if (!since || context.view.at < *since + stall_timeout) return false;

    // A record is split only at the end of a page.
    constexpr std::uint64_t page_bytes = 8192;
    return context.local.received.value_or(Lsn{}).value % page_bytes != 0 ||
           std::ranges::any_of(context.view.nodes,
                               [&](const Observation& other) { return replays_further(other, context.local); });
}

// A startup process that is busy, blocked or paused starts no WAL receiver, and is no fault.
bool has_followed_in_vain(const DecisionContext& context) {
    const auto& [view, state, policy, local, serving, decision] = context;
    const milliseconds timeout = has_unreplayed_wal(local) ? 2s : policy.follow_check_after;
    return state.follows_in_vain > 0 && local.waits_for_wal &&
           view.at >= state.not_following_since.value_or(view.at) + timeout;
}

bool cannot_end_stream(const DecisionContext& context) {
    return context.state.not_before.contains(std::string(name_of(ActionKind::detach))) &&
           context.state.stream_stalled_since;
}

// A stalled stream blocks the commits anyway, and the restart is usually over before the lease.
bool may_stop(DecisionContext& context, bool confirms_commits) {
    const auto& [view, state, policy, local, serving, decision] = context;
    const bool is_only_standby = std::ranges::none_of(view.nodes, [&](const Observation& node) {
        return node.node != context.local.node && accepts_as(Role::standby, node);
    });
    return (is_only_standby && !confirms_commits && policy.sync_strict) || can_spare_vote(context);
}

}  // namespace

bool has_unreadable_wal(const Observation& standby, const View& view) {
    return has_unreplayed_wal(standby) && std::ranges::any_of(view.nodes, [&](const Observation& other) {
               return replays_further(other, standby) && other.replayed <= standby.received;
           });
}

bool has_current_standby(const View& view, const Policy& policy) {
    const auto serving = primaries(view, cluster_system(view));
    return serving.size() == 1 && std::ranges::any_of(view.nodes, [&](const Observation& node) {
               const bool is_current = node.replayed >= serving.front()->written || node.replay_age.value_or(1h) < 2s;
               return node.node != view.local && is_current && streams(node, *serving.front(), policy) &&
                      !reports_fault(node.node, view, policy);
           });
}

bool is_beyond_restart(const State& state) {
    return state.standby_restarted_at && state.follows_in_vain > 1;
}

void track_standby(State& state, const View& view) {
    const auto* local = view.local_node();
    if (local == nullptr) return;

    if (local->replayed != state.stalled_replay || local->replay_paused.value_or(false)) {
        state.replay_stalled_since.reset();
        state.stalled_replay.reset();
    }
    if (has_unreplayed_wal(*local) && !state.stalled_replay) {
        state.replay_stalled_since = view.at;
        state.stalled_replay = local->replayed;
    }
    if (!state.not_following_since) state.follows_in_vain = 0;
    if (state.follows_in_vain == 0 && !state.failing_since && state.standby_restarted_at <= view.at - restart_period)
        state.standby_restarted_at.reset();
}

bool may_replace_data(const DecisionContext& context, const Observation& primary) {
    const auto& [view, state, policy, local, serving, decision] = context;
    const bool is_other_repairing = std::ranges::any_of(view.nodes, [&](const Observation& node) {
        // Of two that wait for their turn, the first goes on.
        const bool goes_first =
            node.reach == Reach::accepting ? node.node < context.local.node : node.node != context.local.node;
        return goes_first && is_repairing(node, context.view, context.policy);
    });
    return policy.find(local.node)->delay == 0ms && !reports_fault(primary.node, view, policy) && !is_other_repairing;
}

void repair_failing_standby(DecisionContext& context) {
    const auto& [view, state, policy, local, serving, decision] = context;
    if (!policy.managed || serving.size() != 1 || state.serving_since || cannot_write(view)) return;
    const auto& primary = *serving.front();
    if (local.replay_paused.value_or(false) || reports_fault(primary.node, view, policy)) return;

    // Replay may hold a lock that logins wait for, or take long.
    const auto fault = service_fault(view);
    const bool fails = fault && (!fault->is_silent || local.sqlstate == login_unanswered) && !state.local_started_at &&
                       overdue_fault(context);
    const bool is_stuck = has_followed_in_vain(context) || cannot_end_stream(context);
    if (!fails && !is_stuck && !(local.waits_for_wal && is_replay_stalled(context))) return;
    if (!fails) context.say(Rule::replay_stalled, local.node, {{"lsn", to_string(local.replayed.value_or(Lsn{}))}});

    const bool is_damaged = (fails && shows_damage(view)) || (is_beyond_restart(state) && has_unreplayed_wal(local));
    if (!state.standby_restarted_at) {
        if (local.reach != Reach::accepting || may_stop(context, !is_stuck))
            context.act(ActionKind::stop, local.node, std::string{standby_fails});
    } else if (is_damaged && has_current_standby(view, policy) && may_replace_data(context, primary) &&
               prepare_repair(context)) {
        context.act(ActionKind::rejoin, primary.node, std::string{standby_fails});
    }
}

}  // namespace pgcm::failover
