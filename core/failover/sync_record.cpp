#include "failover/sync_record.hpp"

#include "failover/promises.hpp"
#include "failover/proxy_vote.hpp"

namespace pgcm::failover {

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
    if (primary == nullptr || !streams(*local, *primary, policy)) return;

    const auto theirs = word_of(primary->node, view, policy).value_or(Word{}).record;
    if (!theirs || (state.sync_record && state.sync_record->id == theirs->id)) return;
    state.sync_record = theirs;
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
    if (!record->excludes(node.node)) return std::nullopt;

    Facts facts{{"primary", record->primary.str()}, {"since", format_time(record->since)}};
    return Reason{Rule::out_of_sync, node.node, std::move(facts)};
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
