// A standby is started without an upstream, but may admit no login until it gets more WAL (PROTOCOL.md, "A standby that
// admits no login").
#include "failover/starting_standby.hpp"

#include <algorithm>

#include "failover/decide.hpp"
#include "failover/decision_context.hpp"
#include "failover/elect.hpp"
#include "failover/promises.hpp"
#include "failover/stuck_server.hpp"

namespace pgcm::failover {
namespace {

// Most starts are over sooner.
constexpr milliseconds start_patience = 3s;

bool is_starting_standby(const View& view, const State& state, const Policy& policy) {
    const auto& local = *view.local_node();
    const auto& host = view.host;
    if (!policy.managed || local.sqlstate != cannot_connect_now || reports_shutdown(local)) return false;
    return host && host->looked_at >= state.local_down_since.value_or(view.at) && host->process == Process::running &&
           host->directory_role == DataDirectoryRole::standby && !host->rewinding && !host->disk_stalled;
}

// An action may change both the upstream and the WAL.
std::optional<StartingStandby> files_of_standby(const View& view, const State& state, const Policy& policy) {
    return !state.operation && is_starting_standby(view, state, policy) ? view.host->starting : std::nullopt;
}

// After a promise, any other standby may yet be promoted with a lower term. And a stream only delays a promise that
// counts without it.
bool promises_exclude(const Observation& source, const DecisionContext& context) {
    const auto& [view, state, policy, local, serving, decision] = context;
    const bool can_vouch = progress_on_disk(view, state, policy).has_value();
    if (state.promise && state.promise->term > bound_by_wal(state))
        return can_vouch || source.node != state.promise->to;

    const bool will_ask =
        state.by_promises && policy.mode != FailoverMode::manual && !policy.find(source.node)->nofailover;
    return can_vouch && will_ask && term_of(source);  // without its marker, as after `pg_ctl promote`, it may not
}

// That source may be promoted, and its next timeline must not be taken for one that this node expects (PROTOCOL.md, "A
// reused timeline number").
const Observation* best_standby(const DecisionContext& context) {
    const auto& [view, state, policy, local, serving, decision] = context;
    if (!serving.empty() || state.promotes || policy.find_copy(local.node) != nullptr) return nullptr;

    const Observation* best = nullptr;
    for (const auto& node : view.nodes) {
        if (!accepts_as(Role::standby, node) || other_system(node, view.host->system_identifier)) continue;
        if (promises_exclude(node, context)) continue;
        if (best == nullptr || better(node, *best, policy)) best = &node;
    }
    const bool expects_later_timeline = best != nullptr && state.follows && state.follows->timeline > best->timeline;
    return expects_later_timeline ? nullptr : best;
}

bool serves(const Observation& source, const Observation& standby) {
    return source.replicas &&
           std::ranges::contains(*source.replicas, application_name(standby.node), &Replica::application_name);
}

// The standby that the local one streams from on the same timeline. Their WAL was compared before that began.
const Observation* source_of_cascade(const View& view) {
    if (!view.host || !view.host->starting) return nullptr;

    const auto source = std::ranges::find_if(view.nodes, [&](const Observation& node) {
        return node.timeline == view.host->starting->wal_end.timeline && term_of(node) &&
               serves(node, *view.local_node());
    });
    return source != view.nodes.end() ? &*source : nullptr;
}

bool has_replayed_timeline_of(const Observation& primary, const Observation& standby) {
    if (!term_of(primary) || !primary.history || !primary.replicas) return false;

    const auto began_at = primary.history->empty() ? Lsn{} : primary.history->back().end;
    return std::ranges::any_of(*primary.replicas, [&](const Replica& replica) {
        return replica.application_name == application_name(standby.node) && replica.replayed > began_at;
    });
}

bool has_most_wal(const View& view, const State& state, const Policy& policy) {
    return view.host->starting && std::ranges::all_of(view.nodes, [&](const Observation& node) {
               return may_be_ahead_of(node, view, state, policy);
           });
}

// A primary on an older timeline may lack commits that this node has.
bool is_older(const Observation& primary, const DecisionContext& context) {
    const auto newest = std::max(context.view.host->timeline, context.state.last_timeline);
    return primary.timeline < newest && !was_elected_with_all_commits(context, primary);
}

}  // namespace

bool is_starting(const View& view, const State& state, const Policy& policy) {
    const bool may_restart =
        state.operation == name_of(ActionKind::follow) || state.operation == name_of(ActionKind::detach);
    return state.local_down_since && (may_restart || is_starting_standby(view, state, policy));
}

bool stands_in_for_server(const View& view, const State& state, const Policy& policy) {
    if (policy.quorum != Quorum::majority || !is_starting(view, state, policy)) return false;
    return policy.find_copy(*view.local) == nullptr && view.at >= *state.local_down_since + start_patience;
}

bool needs_wal_end(const View& view, const State& state, const Policy& policy) {
    return state.no_primary_since && stands_in_for_server(view, state, policy);
}

void note_replayed_mark(State& state, const View& view, const std::vector<const Observation*>& serving) {
    const auto* local = view.local_node();
    if (!state.by_promises || local == nullptr) return;

    if (term_of(*local))
        state.replayed_mark = local->mark;
    else if (serving.size() == 1 && has_replayed_timeline_of(*serving.front(), *local))
        state.replayed_mark = serving.front()->mark;
    else if (const auto* source = source_of_cascade(view))
        state.replayed_mark = source->mark;
    // A rejoin may put that timeline in the place of this one.
    if (other_mark(state.replayed_mark, state.last_mark)) state.replayed_mark.reset();
}

// A timeline that was only expected may have come from another promotion, and the marker in it cannot be read now.
std::optional<Progress> progress_on_disk(const View& view, const State& state, const Policy& policy) {
    const auto files = files_of_standby(view, state, policy);
    const auto& mark = state.replayed_mark;
    if (!files || !mark || mark->timeline != files->wal_end.timeline) return std::nullopt;
    return Progress{mark->term, files->wal_end.end};
}

// A server that somebody else has started may still use a primary_conninfo that is no longer in its files.
bool was_started_detached(const View& view, const State& state, const Policy& policy) {
    const auto files = files_of_standby(view, state, policy);
    return files && !files->has_upstream && state.local_started_at && view.host->looked_at > *state.local_started_at;
}

bool may_be_ahead_of(const Observation& standby, const View& view, const State& state, const Policy& policy) {
    const auto files = files_of_standby(view, state, policy);
    const TimelineSwitch reached{standby.timeline.value_or(Timeline{}), position(standby).value_or(Lsn{})};
    return !files || reached < files->wal_end;
}

void supply_starting_standby(DecisionContext& context, const Observation* primary) {
    const auto& [view, state, policy, local, serving, decision] = context;
    if (!is_starting_standby(view, state, policy)) return;
    if (needs_wal_end(view, state, policy)) {
        if (state.by_promises && promise_before_login(context)) return;
        if (!state.by_promises) context.decision.says.abstains = has_most_wal(view, state, policy);
    }

    const auto* source = primary != nullptr ? primary : best_standby(context);
    if (source == nullptr || other_system(*source, view.host->system_identifier)) return;
    if (serves(*source, local)) return;
    if (primary != nullptr && (is_older(*primary, context) || (state.by_promises && !term_of(*primary)))) return;

    auto due_at = std::max(context.down_since(), state.local_started_at.value_or(BootTime{})) + start_patience;
    // Meanwhile its WAL is read, and a candidate may ask for its promise.
    if (state.by_promises && state.no_primary_since)
        due_at = std::max(due_at, *state.no_primary_since) + start_patience;
    if (view.at < due_at) return context.look_again(due_at);
    if (state.parted_from != source->node)
        return context.act(ActionKind::follow, source->node, std::string{before_login});
    if (primary != nullptr && may_replace_data(context, *primary)) context.act(ActionKind::rejoin, primary->node);
}

}  // namespace pgcm::failover
