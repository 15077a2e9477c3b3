// Failover's part with the sync record: one request to the third voter at a time, and what its answers change.
#include "failover/failover.hpp"
#include "failover/sync_record.hpp"

namespace pgcm::failover {

const char* Failover::learn(const RecordReplied& reply, BootTime /*now*/, Output& /*out*/) {
    const std::pair before{state_.sync_record, state_.record_status};
    const bool was_awaited = std::exchange(record_.is_write_wanted, false);
    record_.is_asking = false;
    if (reply.text) {
        record_.shown = *reply.text;
        const auto shown = parse_sync_record(record_.shown, policy_.voter_names());
        note_sync_record(state_, shown, shown && shown == record_.sent);
    } else {
        state_.record_status = RecordStatus::unknown;
    }
    return was_awaited || before != std::pair{state_.sync_record, state_.record_status} ? "record" : nullptr;
}

void Failover::read_record(Output& out) {
    if (!policy_.sync_adaptive || !lease_ || record_.is_asking) return;

    record_.is_asking = true;
    out.record = RecordRequest{};
}

void Failover::write_record(SyncRecord record, double random, Output& out) {
    record_.is_write_wanted = true;
    if (std::exchange(record_.is_asking, true)) return;

    if (record.state == SyncState::unverified) {
        record.id = static_cast<std::uint32_t>(random * std::numeric_limits<std::uint32_t>::max());
    } else {
        record.id = state_.sync_record->id;
        record.serial = state_.sync_record->serial + 1;
    }

    // It may be carried out at any later time, even if no answer comes.
    if (state_.record_status == RecordStatus::written) state_.record_status = RecordStatus::current;
    record_.sent = record;
    out.record = RecordRequest{record_.shown, to_string(record)};
}

}  // namespace pgcm::failover
