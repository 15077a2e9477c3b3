#include "failover/sickness.hpp"

#include <algorithm>
#include <array>

#include "failover/agent_reports.hpp"
#include "failover/decide.hpp"
#include "failover/decision_context.hpp"
#include "failover/manual_checks.hpp"
#include "failover/promises.hpp"
#include "failover/service.hpp"
#include "failover/sync_names.hpp"

namespace pgcm::failover {
namespace {

// Of the last 20 looks.
constexpr int many_late = 7;
constexpr int many_lossy = 4;  // a sound network loses one packet in a thousand
// As long as a node that gave way counts as sick, no primary gives way to it. So two sick nodes do not take turns.
constexpr auto convalescence = 1h;

bool gave_way_lately(const View& view, const State& state) {
    return state.gave_way && view.taken_at < *state.gave_way + convalescence;
}

// Where only some links are bad, the host at their other end may be the sick one. And where no answer comes at all, the
// others may be gone.
bool loses_packets_everywhere(const View& view, const State& state) {
    constexpr auto lately = 10s;
    // The figure goes up and down by chance. A network that was bad is sound again when nothing at all is lost.
    const int enough = state.sick_since || gave_way_lately(view, state) ? 1 : many_lossy;
    bool any = false;
    for (const auto* voter : view.voters()) {
        if (voter->node == view.local || voter->reach == Reach::refused) continue;
        if (voter->lossy < enough) return false;
        any = any || (voter->last_contact && view.at - *voter->last_contact < lately);
    }
    return any;
}

// Behind a lossy link, the probes of all standbys rarely succeed at once. One whose agent still reports is taken to be
// able to vote and promise. It has no WAL position in this view, so it is no successor.
View with_presumed_standbys(const View& view, const Policy& policy) {
    auto presumed = view;
    for (auto& node : presumed.nodes) {
        const bool is_late = node.reach == Reach::stalled || node.reach == Reach::silent;
        if (!is_late || !word_of(node.node, view, policy)) continue;

        node.reach = Reach::accepting;
        node.role = Role::standby;
    }
    return presumed;
}

const Observation* healthier_standby(const DecisionContext& context) {
    const auto& [view, state, policy, local, serving, decision] = context;
    const auto presumed = sickness(view, state) == Sickness::packets_lost ? with_presumed_standbys(view, policy) : view;
    const auto found = std::ranges::find_if(view.nodes, [&](const Observation& node) {
        const auto word = word_of(node.node, context.view, context.policy);
        return word && word->sick == Sickness::none &&
               against_switchover(presumed, context.state, context.policy, node.node).empty();
    });
    return found == view.nodes.end() ? nullptr : &*found;
}

// Its agent runs, but cannot connect to the primary, which has reached that host for longer than a link needs to
// return.
bool is_locked_out(const Observation& standby, const DecisionContext& context) {
    const auto& [view, state, policy, local, serving, decision] = context;
    const auto& name = standby.node.str();
    if (!state.backed_since.contains(name) || view.at < state.backed_since.at(name) + policy.sick_after) return false;

    return word_of(standby.node, view, policy) && local.sessions && !has_session(local, agent_session(standby.node)) &&
           !streams(standby, local, policy);
}

bool is_stranded(const Observation& standby, const DecisionContext& context) {
    const auto& [view, state, policy, local, serving, decision] = context;
    if (!accepts_as(Role::standby, standby) || standby.timeline != local.timeline) return false;

    // With promises, such a standby would not wait for the primary's lease.
    if (!state.by_promises) return is_locked_out(standby, context);

    // Its agent has ended a stream that delivered nothing, and has failed to start another one.
    const auto alerts = host_alerts_of(standby, view);
    return standby.detached && std::ranges::contains(alerts, AlertCode::operation_failed, &Alert::code);
}

// A stranded standby cannot catch up, so it may lag by as much as in a failover.
bool could_take_over(const Observation& standby, const DecisionContext& context) {
    const auto& [view, state, policy, local, serving, decision] = context;
    auto objections = against_switchover(view, state, policy, standby.node);
    std::erase_if(objections, [&](const Reason& reason) {
        constexpr std::array caused_by_lag{Rule::not_streaming, Rule::target_lags, Rule::slots_behind};
        const bool cannot_connect = !context.state.by_promises && reason.rule == Rule::agent_missing;
        return cannot_connect || std::ranges::contains(caused_by_lag, reason.rule);
    });
    const auto lag = bytes_between(position(standby).value_or(Lsn{}), local.written.value_or(Lsn{}));
    return objections.empty() && lag <= policy.max_lag_bytes.value_or(lag);
}

// The primary keeps its lease, but can commit nothing because its WAL does not arrive, as behind an MTU black hole.
// Returns a successor if the stranded standbys are enough to elect it and to confirm its commits.
const Observation* stranded_successor(const DecisionContext& context) {
    const auto& [view, state, policy, local, serving, decision] = context;
    const bool is_overdue = state.unsynced_since && view.at >= *state.unsynced_since + policy.sick_after;
    const bool blocks_commits = context.under_lease() && counts_nodes(policy);
    if (!blocks_commits || !is_overdue || policy.mode == FailoverMode::manual) return nullptr;
    // Without promises, a hand-over that finds no successor ends with a start of this server.
    if (!state.by_promises && gave_way_lately(view, state)) return nullptr;

    std::int64_t stranded = 0;
    const Observation* successor = nullptr;
    for (const auto& node : view.nodes) {
        if (!is_stranded(node, context)) continue;
        ++stranded;

        const bool is_healthy = word_of(node.node, view, policy).value_or(Word{}).sick == Sickness::none;
        if (successor == nullptr && is_healthy && could_take_over(node, context)) successor = &node;
    }
    const auto needed = std::max<std::int64_t>(promises_needed(view, state, policy), policy.synchronous_standbys() + 1);
    return stranded >= needed ? successor : nullptr;
}

// Where packets are lost, the election may have missed a healthy standby whose probe failed. And the standbys of a
// former primary need time to stream its last WAL.
bool may_overlook_candidate(const DecisionContext& context) {
    if (context.state.last_primary == context.local.node) return true;

    return std::ranges::any_of(context.view.nodes, [&](const Observation& node) {
        if (node.node == context.state.last_primary || accepts_as(Role::standby, node)) return false;
        return word_of(node.node, context.view, context.policy).value_or(Word{}).sick == Sickness::none;
    });
}

}  // namespace

bool cannot_write(const View& view) {
    return view.host && (view.host->disk_stalled || !view.host->disk_error.empty());
}

Sickness sickness(const View& view, const State& state) {
    const auto* local = view.local_node();
    if (local == nullptr) return Sickness::none;
    if (view.host && view.host->disk_stalled) return Sickness::disk_hangs;
    if (cannot_write(view)) return Sickness::disk_unwritable;
    if (local->reach == Reach::accepting && local->sqlstate == login_unanswered) return Sickness::no_login;
    if (local->reach == Reach::accepting && service_fault(view)) return Sickness::not_serving;
    if (local->late >= many_late) return Sickness::answers_late;
    if (loses_packets_everywhere(view, state)) return Sickness::packets_lost;
    return gave_way_lately(view, state) ? Sickness::gave_way : Sickness::none;
}

bool is_unfit(const View& view, const State& state) {
    return cannot_write(view) || gave_way_lately(view, state);
}

void give_way_if_sick(DecisionContext& context) {
    const auto& [view, state, policy, local, serving, decision] = context;
    if (const auto* successor = stranded_successor(context)) {
        context.say(Rule::primary_sick, local.node, {{"why", std::string{"wal_not_delivered"}}});
        context.act(ActionKind::give_way, successor->node);
        return;
    }

    if (!state.sick_since || serving.size() != 1) return;
    const auto sick = sickness(view, state);
    const Facts why{{"why", std::string(name_of(sick))}};
    // Load explains these, and would move to the successor.
    const bool is_slow = sick == Sickness::answers_late || sick == Sickness::disk_hangs;
    const auto since = is_slow ? std::max(state.sick_since, state.committed_at) : state.sick_since;
    if (const auto until = *since + policy.sick_after; view.at < until)
        return context.wait(Rule::primary_sick, until, why);
    context.say(Rule::primary_sick, local.node, why);
    if (policy.mode == FailoverMode::manual) return context.say(Rule::manual_mode, local.node);
    const auto* next = healthier_standby(context);
    if (next == nullptr) return context.say(Rule::no_healthier_standby);
    context.act(ActionKind::give_way, next->node);
}

bool leaves_lead_to_others(DecisionContext& context, const std::optional<NodeName>& winner, BootTime lost_at) {
    const auto& [view, state, policy, local, serving, decision] = context;
    const auto sick = sickness(view, state);
    const bool is_uncertain = sick == Sickness::packets_lost && may_overlook_candidate(context);
    const bool alone = winner == local.node && !is_uncertain;
    const auto until = lost_at + policy.failover_after + policy.primary_start_timeout;
    if (sick == Sickness::none || alone || view.at >= until) return false;
    context.wait(Rule::leaves_lead_to_others, until, {{"why", std::string(name_of(sick))}});
    wish(context, LeaseWishKind::none);
    return true;
}

}  // namespace pgcm::failover
