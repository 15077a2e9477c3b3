#include "failover/sync_record.hpp"

#include "failover/promises.hpp"
#include "failover/proxy_vote.hpp"
#include "model/status_text.hpp"

namespace pgcm::failover {
namespace {

void change_keeper(State& state, const NodeName& keeper, const Policy& policy) {
    if (keeper != keeper_of(state, policy)) {
        state.record_status = RecordStatus::unknown;
        state.keeper_fails_since.reset();
    }
    state.record_keeper = keeper;
}

// PROTOCOL.md, "Two nodes and a third vote", rule 7. Without etcd no node may fail anyway.
NodeName best_keeper(const State& state, const View& view, const Policy& policy) {
    const auto answers = [&](const NodeName& name) { return view.find_voter(name)->reach == Reach::accepting; };
    const auto& present = keeper_of(state, policy);
    const auto etcd = std::ranges::find(policy.witnesses, first_etcd_voter, &NodeName::str);
    if (etcd != policy.witnesses.end()) return answers(*etcd) ? *etcd : present;
    if (view.at < state.keeper_fails_since.value_or(view.at) + policy.lease_ttl) return present;

    auto in_turn = policy.witnesses;
    std::rotate(in_turn.begin(), std::next(std::ranges::find(in_turn, present)), in_turn.end());
    const auto next = std::ranges::find_if(in_turn, answers);
    return next != in_turn.end() ? *next : present;
}

// Only while the standby streams, because a new record is of no use before it is verified.
void choose_keeper(State& state, const View& view, const Policy& policy) {
    const auto& standby = other_node(*view.local, view);
    const auto theirs = word_of(standby.node, view, policy);
    if (!theirs || !theirs->promises || theirs->misses || !streams(standby, *view.local_node(), policy)) return;

    if (!state.record_fails && !theirs->record_fails)
        state.keeper_fails_since.reset();
    else if (!state.keeper_fails_since)
        state.keeper_fails_since = view.at;
    change_keeper(state, theirs->keeper.empty() ? policy.witnesses.front() : best_keeper(state, view, policy), policy);
}

}  // namespace

const NodeName& keeper_of(const State& state, const Policy& policy) {
    const auto found = std::ranges::find(policy.witnesses, state.record_keeper.value_or(NodeName{}));
    return found != policy.witnesses.end() ? *found : policy.witnesses.front();
}

const NodeName& keeper_of(const Word& word, const Policy& policy) {
    const auto found = std::ranges::find(policy.witnesses, word.keeper, status_text::plain);
    return found != policy.witnesses.end() ? *found : policy.witnesses.front();
}

// A record of a later term is that of a successor.
bool is_misleading(const SyncRecord& shown, const State& state, const Policy& policy) {
    const auto& known = state.sync_record;
    const bool may_have_led_alone = known && known->primary == policy.local && known->state != SyncState::in_sync;
    return may_have_led_alone && shown.state != SyncState::unverified && shown.term <= known->term;
}

void note_sync_record(State& state, const std::optional<SyncRecord>& shown, bool is_own) {
    const bool is_new = is_own && shown->state == SyncState::unverified;
    const bool is_trusted = shown && state.sync_record && shown->continues(*state.sync_record);
    if (!is_new && !is_trusted) {
        state.record_status = RecordStatus::lost;
        return;
    }

    if (shown != state.sync_record) state.standby_verified = false;
    state.sync_record = shown;
    state.record_status = is_own ? RecordStatus::written : RecordStatus::current;
}

void track_sync_record(State& state, const View& view, const Policy& policy, const Observation* primary) {
    // Under other rules a primary acknowledges commits without recording anything.
    if (!policy.sync_adaptive) return state.sync_record.reset();

    const auto* local = view.local_node();
    if (local == nullptr) return;
    if (local->synchronous_standby_names.value_or("").empty()) state.standby_verified = false;
    if (primary == local) return choose_keeper(state, view, policy);

    // The third voter may forget that this node is out of sync, but then the node itself knows.
    const auto theirs = word_of(other_node(local->node, view).node, view, policy).value_or(Word{});
    if (!theirs.record) return;
    const auto& known = state.sync_record;
    const bool is_excluded =
        known && theirs.record != known && theirs.record->continues(*known) && theirs.record->excludes(local->node);

    const bool follows = primary != nullptr && streams(*local, *primary, policy);
    if (follows) change_keeper(state, keeper_of(theirs, policy), policy);
    if (!is_excluded && (!follows || (known && known->id == theirs.record->id))) return;
    state.sync_record = theirs.record;
    state.record_status = RecordStatus::unknown;
}

std::optional<SyncRecord> record_trusted_by(const NodeName& node, const View& view, const State& state,
                                            const Policy& policy) {
    const auto published_by = [&](const NodeName& name) { return word_of(name, view, policy).value_or(Word{}).record; };
    const bool is_own_agent = node == view.local && state.sync_record;
    auto record = is_own_agent ? state.sync_record : published_by(node);
    if (!record || (is_own_agent && state.record_status == RecordStatus::lost)) return std::nullopt;

    for (const auto& other : policy.nodes)
        if (const auto newer = published_by(other.name); newer && newer->continues(*record)) record = newer;
    return record;
}

std::optional<Reason> against_third_promise(const Observation& node, const View& view, const State& state,
                                            const Policy& policy) {
    const auto record = record_trusted_by(node.node, view, state, policy);
    if (!record || record->state == SyncState::unverified) return Reason{Rule::sync_record_missing, node.node, {}};
    if (record->excludes(node.node))
        return Reason{
            Rule::out_of_sync, node.node, {{"primary", record->primary.str()}, {"since", format_time(record->since)}}};

    // A candidate itself tries all the same.
    const bool is_candidate = node.node == view.local && state.record_status != RecordStatus::unknown;
    if (is_candidate || !word_of(node.node, view, policy).value_or(Word{}).record_fails) return std::nullopt;
    return Reason{Rule::sync_record_missing, node.node, {{"message", "its agent cannot use the record"}}};
}

std::optional<Reason> lacks_second_promise(const Observation& node, const View& view, const State& state,
                                           const Policy& policy) {
    if (!policy.sync_adaptive) return std::nullopt;

    const auto& other = other_node(node.node, view);
    if (accepts_as(Role::standby, other) || is_repairing(other, view, policy)) return std::nullopt;
    return against_third_promise(node, view, state, policy);
}

bool has_third_promise(const State& state) {
    return state.record_status == RecordStatus::written && state.sync_record->state != SyncState::unverified &&
           state.sync_record->term == state.asked;
}

bool may_commit_alone(const State& state, std::optional<Term> term) {
    return state.record_status == RecordStatus::written && state.sync_record->state == SyncState::out_of_sync &&
           state.sync_record->term == term;
}

bool will_lead_alone(const State& state) {
    return state.no_primary_since && may_commit_alone(state, state.asked);
}

bool ends_committing_alone(const Action& action, const View& view, const Policy& policy) {
    if (!policy.sync_adaptive || action.kind != ActionKind::set_sync_names || action.value.empty()) return false;
    const auto& local = *view.local_node();
    return local.role == Role::primary && local.synchronous_standby_names == "";
}

const Observation& other_node(const NodeName& node, const View& view) {
    return view.nodes.front().node == node ? view.nodes.back() : view.nodes.front();
}

}  // namespace pgcm::failover
