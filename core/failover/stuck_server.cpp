#include "failover/stuck_server.hpp"

#include <algorithm>

#include "failover/decide.hpp"
#include "failover/decision_context.hpp"
#include "failover/service.hpp"

namespace pgcm::failover {
namespace {

// TCP sends again within this time after a shorter outage. After a longer one it waits as long as the outage lasted.
constexpr milliseconds longest_silence = 3s;
// An ordinary `pg_ctl restart` is over sooner, and is not disturbed.
constexpr milliseconds shutdown_patience = 3s;

}  // namespace

bool is_system_error(std::string_view sqlstate) {
    constexpr std::string_view system_error = "58", internal_error = "XX";
    return sqlstate.starts_with(system_error) || sqlstate.starts_with(internal_error);
}

bool reports_shutdown(const Observation& node) {
    return node.sqlstate == cannot_connect_now && node.message.contains("is shutting down");
}

bool is_stream_stalled(const Observation& local, const Observation& primary, const View& view) {
    const bool is_silent = local.wal_receiver && local.wal_receiver->message_age >= longest_silence;
    if (!is_silent || !primary.replicas || (view.host && view.host->disk_stalled)) return false;

    // A new walreceiver starts only when replay has caught up; the last record may be incomplete.
    constexpr std::uint64_t little_to_replay = 1ULL << 20U;
    const auto received = position(local);
    if (!received || !local.replayed || bytes_between(*local.replayed, *received) > little_to_replay) return false;

    const auto is_local = [&](const Replica& replica) {
        return replica.application_name == application_name(local.node);
    };
    // The primary may have given up on the connection, or have been restarted, without a packet arriving here.
    if (std::ranges::none_of(*primary.replicas, is_local)) return primary.written > received;

    return std::ranges::any_of(*primary.replicas,
                               [&](const Replica& replica) { return is_local(replica) && replica.sent > received; });
}

bool restart_stalled_stream(DecisionContext& context, const Observation& primary) {
    const auto& [view, state, policy, local, serving, decision] = context;
    constexpr int first_with_reload = 130000;  // FACTS.md 36
    if (!state.stream_stalled_since || local.server_version.value_or(0) < first_with_reload) return false;

    // The primary may have been probed after this standby, or the WAL may still be on its way.
    const auto overdue_at = *state.stream_stalled_since + 2 * primary.took + 2 * soon;
    if (local.asked_at < overdue_at) {
        context.look_again(overdue_at);
        return false;
    }
    context.say(Rule::stream_stalled, primary.node, {{"age_ms", local.wal_receiver->message_age->count()}});
    context.act(ActionKind::detach, local.node);
    return true;
}

void stop_stuck_server(DecisionContext& context) {
    const auto& [view, state, policy, local, serving, decision] = context;
    if (!policy.managed || !view.host) return;
    const bool is_down = local.reach != Reach::accepting;
    const bool runs = is_down && view.host->process == Process::running && view.host->looked_at >= context.down_since();

    // One that fails again after a start is not restarted in a loop: a primary is replaced, a standby rejoins.
    const bool may_have_replicated = state.serving_since
                                         ? state.remedies.failover && state.remedies.restart
                                         : serving.size() == 1 && reports_fault(serving.front()->node, view, policy);
    const bool logins_fail =
        is_system_error(local.sqlstate) && !may_have_replicated && !state.local_started_at && (runs || !is_down);
    const auto down_for = view.at - std::max(context.down_since(), state.local_started_at.value_or(BootTime{}));
    const bool standby_hangs = runs && local.reach == Reach::stalled && down_for >= policy.primary_start_timeout &&
                               view.host->directory_role == DataDirectoryRole::standby;
    // It waits for a WAL sender or the archiver (FACTS.md 67). Without promises, a successor might need that WAL.
    const bool shutdown_hangs = runs && reports_shutdown(local) && view.host->cluster_state == "shut down" &&
                                state.by_promises && down_for >= shutdown_patience;

    std::string cause;
    if (runs && view.host->orphaned) {
        context.say(Rule::postmaster_died, local.node);
        cause = orphaned_backends;
    } else if (logins_fail) {
        context.say(Rule::logins_fail, local.node, {{"sqlstate", local.sqlstate}, {"message", local.message}});
    } else if (standby_hangs) {
        context.say(Rule::standby_hangs, local.node, {{"since_ms", to_ms(down_for).count()}});
    } else if (shutdown_hangs) {
        context.say(Rule::local_process_runs, local.node,
                    {{"reach", std::string(name_of(local.reach))}, {"message", local.message}});
    } else {
        return;
    }
    context.act(ActionKind::stop, local.node, std::move(cause));
}

}  // namespace pgcm::failover
