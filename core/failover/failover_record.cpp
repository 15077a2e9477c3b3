// Failover's part with the sync record: one request to the third voter at a time, and what its answers change.
#include "failover/failover.hpp"
#include "failover/sync_record.hpp"

namespace pgcm::failover {

const char* Failover::learn(const RecordReplied& reply, BootTime now, Output& /*out*/) {
    const std::pair before{state_.sync_record, state_.record_status};
    const bool was_awaited = std::exchange(record_.is_write_wanted, false);
    const auto request =
        std::exchange(record_.asking, std::nullopt).value_or(RecordRequest{"", "", keeper_of(state_, policy_)});
    if (!request.replacement.empty()) {
        record_.write_has_failed = !reply.text;
        record_.written_at = now;
    }
    state_.record_fails = !reply.text || record_.write_has_failed;

    if (reply.text && request.keeper == keeper_of(state_, policy_)) {
        record_.shown = *reply.text;
        const auto shown = parse_sync_record(record_.shown, policy_.voter_names());
        note_sync_record(state_, shown, shown && shown == record_.sent);
    } else {
        state_.record_status = RecordStatus::unknown;
    }
    return was_awaited || before != std::pair{state_.sync_record, state_.record_status} ? "record" : nullptr;
}

// Now and then it writes the same text again, so that a full disk or a lost privilege shows before it matters.
void Failover::read_record(BootTime now, Output& out) {
    if (!policy_.sync_adaptive || !lease_ || record_.asking) return;

    const milliseconds test_period = record_.write_has_failed ? 2s : 10s;
    const bool tests = state_.record_status != RecordStatus::unknown && now >= record_.written_at + test_period;
    const auto text = tests ? record_.shown : "";
    out.record = record_.asking = RecordRequest{text, text, keeper_of(state_, policy_)};
}

// PROTOCOL.md, "Two nodes and a third vote", rule 9.
void Failover::track_own_promotion(const View& view) {
    if (state_.serving_since) record_.attempt = Attempt::none;
    if (record_.attempt != Attempt::promoting || busy_ || view.host->looked_at < acted_at_) return;

    if (view.host->directory_role != DataDirectoryRole::standby)
        record_.attempt = Attempt::none;
    else if (view.host->process == Process::stopped)
        record_.attempt = Attempt::failed;
}

// Any other action may create standby.signal, which then proves nothing.
void Failover::note_action_for_record(ActionKind kind) {
    if (kind == ActionKind::promote && record_.attempt != Attempt::none)
        record_.attempt = Attempt::promoting;
    else if (record_.attempt == Attempt::promoting)
        record_.attempt = Attempt::none;
}

// Rules 6 and 9, which apply whatever has become of the local server.
void Failover::correct_record(double random, Output& out) {
    const auto& known = state_.sync_record;
    const bool is_current =
        state_.record_status == RecordStatus::current || state_.record_status == RecordStatus::written;
    if (record_.attempt == Attempt::failed && is_current && known->primary == policy_.local &&
        known->state == SyncState::out_of_sync)
        write_record({.state = SyncState::in_sync, .term = known->term, .primary = *policy_.local}, random, out);
    if (state_.record_status != RecordStatus::lost) return;

    const auto shown = parse_sync_record(record_.shown, policy_.voter_names());
    if (shown && is_misleading(*shown, state_, policy_))
        write_record({.term = known->term, .primary = *policy_.local}, random, out);
}

void Failover::write_record(SyncRecord record, double random, Output& out) {
    record_.is_write_wanted = true;
    if (record_.asking) return;

    if (record.state == SyncState::unverified) {
        record.id = static_cast<std::uint32_t>(random * std::numeric_limits<std::uint32_t>::max());
    } else {
        record.id = state_.sync_record->id;
        record.serial = state_.sync_record->serial + 1;
        if (state_.sync_record->state == SyncState::in_sync && !state_.serving_since)
            record_.attempt = Attempt::elected;
    }

    // It may be carried out at any later time, even if no answer comes.
    if (state_.record_status == RecordStatus::written) state_.record_status = RecordStatus::current;
    record_.sent = record;
    out.record = record_.asking = RecordRequest{record_.shown, to_string(record), keeper_of(state_, policy_)};
}

}  // namespace pgcm::failover
