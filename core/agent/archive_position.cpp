#include "agent/archive_position.hpp"

#include <fmt/format.h>

#include <nlohmann/json.hpp>

#include "model/json_reader.hpp"
#include "model/slot_names.hpp"
#include "output/units.hpp"

namespace pgcm::agent {
namespace {

constexpr std::string_view archive_position_schema = "pgcm.archive_position/1";

std::optional<Lsn> archive_slot_position(const Observation& node) {
    const auto* slot = find_archive_slot(node);
    return slot == nullptr || slot->wal_status == "lost" ? std::nullopt : slot->restart_lsn;
}

// The nodes' slots come first, and a clone needs one more.
bool has_room_for_archive_slot(const Observation& primary, const Policy& policy) {
    auto needed = std::ssize(primary.slots) + 2;
    for (const auto* group : {&policy.nodes, &policy.copies})
        for (const auto& node : *group)
            if (!std::ranges::contains(primary.slots, slot_name(policy.slot, node.name), &Slot::name)) ++needed;
    return needed <= primary.max_replication_slots;
}

}  // namespace

std::string archive_position_document(const ArchivePosition& position) {
    nlohmann::ordered_json document{{"schema", archive_position_schema},
                                    {"system_identifier", position.system_identifier},
                                    {"next", position.next ? to_string(*position.next) : ""},
                                    {"advanced_at", format_time(position.advanced_at)}};
    if (const auto& gap = position.gap)
        document["gap"] = {{"first", gap->first}, {"last", gap->last}, {"since", format_time(gap->since)}};
    return document.dump(2) + "\n";
}

ArchivePosition parse_archive_position(const std::string& document) try {
    const auto parsed = read_json(document);
    if (parsed.at("schema").get<std::string>() != archive_position_schema) return {};

    const auto time_in = [](const nlohmann::json& value) { return parse_time(value.get<std::string>()).value(); };
    ArchivePosition position{parsed.at("system_identifier"), parse_lsn(parsed.at("next").get<std::string>()),
                             time_in(parsed.at("advanced_at"))};
    if (const auto gap = parsed.find("gap"); gap != parsed.end()) {
        position.gap = ArchiveGap{gap->at("first"), gap->at("last"), time_in(gap->at("since"))};
        // These names are passed to a shell.
        if ((position.gap->first + position.gap->last).find_first_not_of("0123456789ABCDEF") != std::string::npos)
            position.gap.reset();
    }
    return position;
} catch (const std::exception&) {
    return {};
}

const Slot* find_archive_slot(const Observation& node) {
    const auto slot = std::ranges::find(node.slots, archive_slot, &Slot::name);
    return slot != node.slots.end() && slot->physical ? &*slot : nullptr;
}

ArchivePosition position_after(ArchivePosition position, const Observation& primary, bool is_local, WallTime now) {
    if (!primary.archives) return {};
    if (position.system_identifier != primary.system_identifier)
        position = {primary.system_identifier.value_or(0), std::nullopt};
    if (!primary.unarchived) return position;

    // The slot of a new primary stays behind until it has archived its backlog.
    const auto slot = is_local ? std::nullopt : archive_slot_position(primary);
    const auto next = std::min(*primary.unarchived, slot.value_or(*primary.unarchived));
    if (std::exchange(position.next, next) != next) position.advanced_at = now;
    return position;
}

std::optional<Lsn> backlog_begin(const ArchivePosition& position, const Observation& primary) {
    if (!primary.archives || !primary.history || primary.history->empty()) return std::nullopt;
    const bool is_known = position.next && position.system_identifier == primary.system_identifier;
    const auto begin = is_known ? position.next : archive_slot_position(primary);
    return begin && *begin < primary.history->back().end ? begin : std::nullopt;
}

std::string archive_slot_sql(const Observation& primary, const std::optional<Lsn>& next, const Policy& policy) {
    const auto* slot = find_archive_slot(primary);
    const bool is_wanted = primary.archives && !policy.slot.empty();
    if (slot == nullptr)
        return is_wanted && has_room_for_archive_slot(primary, policy)
                   ? fmt::format("SELECT pg_catalog.pg_create_physical_replication_slot('{}', true)", archive_slot)
                   : "";

    const auto at = archive_slot_position(primary);
    if (!is_wanted || !at) return fmt::format("SELECT pg_catalog.pg_drop_replication_slot('{}')", archive_slot);
    if (next <= at) return "";
    return fmt::format("SELECT pg_catalog.pg_replication_slot_advance('{}', '{}')", archive_slot, to_string(*next));
}

std::string gap_message(const ArchiveGap& gap) {
    return fmt::format(
        "no restore is possible to a time from about {} until the end of the next base backup; lost: {} to {}",
        output::time(gap.since), gap.first, gap.last);
}

}  // namespace pgcm::agent
