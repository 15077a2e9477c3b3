// What the agents of two data nodes write on their third voter (PROTOCOL.md, "Two nodes and a third vote").
#include "failover/decision_context.hpp"
#include "failover/promises.hpp"
#include "failover/sync_names.hpp"
#include "failover/sync_record.hpp"

namespace pgcm::failover {
namespace {

// Commits would wait for a standby that is further behind until it has caught up.
constexpr std::uint64_t largest_lag_to_return = 16ULL << 20;
// A candidate gives a running standby this long to promise, because with that promise both nodes stay in sync.
constexpr milliseconds patience_with_other_node = 1s;

bool is_record_current(const State& state) {
    return state.record_status == RecordStatus::current || state.record_status == RecordStatus::written;
}

void write_record(DecisionContext& context, SyncState sync, Term term) {
    const auto& [view, state, policy, local, serving, decision] = context;
    SyncRecord record{.state = sync, .term = term, .primary = local.node};
    if (sync == SyncState::out_of_sync) {
        const auto& last = *state.sync_record;
        const bool stays_alone = last.state == SyncState::out_of_sync && last.primary == local.node;
        record.since = stays_alone ? last.since : view.taken_at;
        record.lsn = position(local).value_or(Lsn{});
    }

    context.say(Rule::sync_record_changes, keeper_of(state, policy), {{"to", std::string{name_of(sync)}}});
    context.decision.records = record;
}

// Commits wait for it in vain.
bool is_standby_lost(DecisionContext& context, const Observation& standby) {
    const auto& [view, state, policy, local, serving, decision] = context;
    if (local.commit_wait > policy.sync_degrade_after) return true;
    if (!state.unsynced_since) return false;
    if (standby.reach != Reach::accepting) return true;

    // Its stream may be about to begin.
    const auto until = *state.unsynced_since + policy.suspect_after;
    if (view.at < until) context.look_again(until);
    return view.at >= until;
}

// A standby whose disk hangs still streams, but does not get beyond the commit that it held up.
bool has_caught_up(const DecisionContext& context, const Observation& standby) {
    const auto& [view, state, policy, local, serving, decision] = context;
    const auto reached = position(standby);
    if (!reached || state.unsynced_since || is_catching_up(standby.node, local)) return false;

    const bool has_stood =
        state.sync_record && state.sync_record->primary == local.node && reached < state.sync_record->lsn;
    return !has_stood && bytes_between(*reached, local.written.value_or(Lsn{})) <= largest_lag_to_return;
}

// A record that was lost excludes the other node, too. Only the operator could have emptied the names otherwise.
bool is_other_node_excluded(const DecisionContext& context) {
    const auto& record = context.state.sync_record;
    return !record || (record->primary == context.local.node && record->state != SyncState::in_sync);
}

// Returns false if commits have to go on waiting.
bool stop_waiting_for_standby(DecisionContext& context, Term term) {
    const auto& [view, state, policy, local, serving, decision] = context;
    if (may_commit_alone(state, term)) {
        context.say(Rule::continues_alone, local.node);
        context.act(ActionKind::set_sync_names, local.node, "");
        return true;
    }
    if (!is_record_current(state) || state.sync_record->state == SyncState::unverified) return false;

    write_record(context, SyncState::out_of_sync, term);
    return true;
}

// The standby's agent must know the record, or it would not work by these rules.
void record_standby_in_sync(DecisionContext& context, const Observation& standby, Term term) {
    const auto& [view, state, policy, local, serving, decision] = context;
    if (!is_record_current(state)) return;

    const auto& record = *state.sync_record;
    const auto theirs = word_of(standby.node, view, policy).value_or(Word{}).record;
    if (record.state == SyncState::in_sync || !theirs || theirs->id != record.id) return;

    if (state.standby_verified)
        write_record(context, SyncState::in_sync, term);
    else
        context.act(ActionKind::verify_sync, standby.node, *local.synchronous_standby_names);
}

}  // namespace

bool adapt_sync_names(DecisionContext& context) {
    const auto& [view, state, policy, local, serving, decision] = context;
    if (!policy.sync_adaptive) return false;

    const auto& standby = other_node(local.node, view);
    const auto term = term_of(local);
    // An older version could say that the standby is in sync, so it is replaced without waiting for that node.
    if (term && state.record_status == RecordStatus::lost) write_record(context, SyncState::unverified, *term);

    if (local.synchronous_standby_names.value_or("").empty()) {
        const bool stays_alone =
            policy.may_continue_alone() && is_other_node_excluded(context) && !has_caught_up(context, standby);
        if (stays_alone) context.say(Rule::continues_alone, local.node);
        return stays_alone;
    }
    if (!term) return false;

    if (is_standby_lost(context, standby))
        return policy.may_continue_alone() && stop_waiting_for_standby(context, *term);
    const bool has_right_names = !sync_names(local, view, state, policy).change_to;
    if (has_right_names && has_caught_up(context, standby)) record_standby_in_sync(context, standby, *term);
    return false;
}

void seek_third_promise(DecisionContext& context) {
    const auto& [view, state, policy, local, serving, decision] = context;
    if (!is_record_current(state) || against_third_promise(local, view, state, policy)) return;

    const bool other_may_promise = accepts_as(Role::standby, other_node(local.node, view));
    if (other_may_promise && view.at < state.asked_at.value_or(view.at) + patience_with_other_node) return;

    write_record(context, policy.may_continue_alone() ? SyncState::out_of_sync : state.sync_record->state, state.asked);
}

}  // namespace pgcm::failover
