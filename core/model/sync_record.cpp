#include "model/sync_record.hpp"

#include <fmt/format.h>

#include "model/status_text.hpp"

namespace pgcm {

std::string to_string(const SyncRecord& record) {
    return fmt::format("{},{},{},{},{},{},{}", record.id, record.serial, name_of(record.state), record.term,
                       to_string(record.lsn), format_time(record.since), status_text::plain(record.primary));
}

std::optional<SyncRecord> parse_sync_record(std::string_view text, const std::vector<NodeName>& nodes) {
    const auto next_field = [&] {
        const auto [field, rest] = status_text::halves(text, ',');
        text = rest;
        return field;
    };
    const auto id = status_text::read_number<std::uint32_t>(next_field());
    const auto serial = status_text::read_number<std::uint32_t>(next_field());
    const auto state = from_name<SyncState>(next_field());
    const auto term = status_text::read_number<Term>(next_field());
    const auto lsn = parse_lsn(next_field());
    const auto since = parse_time(next_field());
    const auto primary = status_text::read_node(next_field(), nodes);
    if (!id || !serial || !state || !term || !lsn || !since || !primary) return std::nullopt;
    return SyncRecord{*id, *serial, *state, *term, *primary, *lsn, *since};
}

}  // namespace pgcm
