#include "backup/catalog.hpp"

#include <fmt/format.h>

#include <nlohmann/json.hpp>
#include <sstream>

#include "output/units.hpp"

namespace pgcm::backup {
namespace {

constexpr std::string_view departure_prefix = "; pgcm restore at ";

// With its fraction, which decides about commits.
std::string exact_time(WallTime time) {
    auto text = format_time(time);
    text.replace(text.find('T'), 1, " ");
    text.pop_back();
    if (text.ends_with(".000000")) text.erase(text.rfind('.'));
    return text + " UTC";
}

}  // namespace

std::string describe(const Target& target) {
    if (target.time) return exact_time(*target.time);
    if (!target.point.empty()) return fmt::format("the restore point \"{}\"", output::printable(target.point));
    return target.lsn ? "LSN " + to_string(*target.lsn) : "the end of the archive";
}

std::string with_departure(std::string history, const Departure& departure) {
    history.erase(history.find_last_not_of('\n') + 1);
    if (begins_with_restore(history)) history.erase(history.rfind(departure_prefix));
    return fmt::format("{}{}{} left timeline {}\n", history, departure_prefix, format_time(departure.at),
                       departure.left.value);
}

std::optional<Departure> last_departure(const std::string& history) {
    const auto at = history.rfind(departure_prefix);
    if (at == std::string::npos) return std::nullopt;

    std::istringstream words{history.substr(at + departure_prefix.size())};
    std::string time, left, timeline;
    Timeline number;
    if (!(words >> time >> left >> timeline >> number.value) || !parse_time(time)) return std::nullopt;
    return Departure{*parse_time(time), number};
}

bool begins_with_restore(const std::string& history) {
    const auto at = history.rfind(departure_prefix);
    return at != std::string::npos && history.find('\n', at) > history.find_last_not_of('\n');
}

Result<std::vector<Timeline>> timelines_in_use(Timeline current, const std::optional<WallTime>& time,
                                               const ReadHistory& read) {
    for (std::vector<Timeline> timelines{current};;) {
        const auto history = read(timelines.back());
        if (!history) return fail(history.error());

        const auto departure = last_departure(*history);
        if (!departure || departure->left >= timelines.back() || (time && *time >= departure->at)) return timelines;
        timelines.push_back(departure->left);
    }
}

Backups backups_of(Backups backups, std::uint64_t system_identifier) {
    std::erase_if(backups, [&](const Backup& backup) { return backup.system_identifier != system_identifier; });
    return backups;
}

Backups backups_on(Backups backups, const Lineage& lineage) {
    std::erase_if(backups, [&](const Backup& backup) { return !lineage.contains(backup.timeline, backup.end); });
    return backups;
}

Result<Backup> choose_backup(const Backups& usable, const Target& target) {
    if (usable.empty())
        return fail(ErrorCode::refused,
                    "the repository has no backup from which " + describe(target) + " can be reached",
                    "pgcm backup list");

    const auto precedes_target = [&](const Backup& backup) {
        return backup.ended <= target.time.value_or(backup.ended) && backup.end <= target.lsn.value_or(backup.end);
    };
    const auto newest = std::find_if(usable.rbegin(), usable.rend(), precedes_target);
    if (newest != usable.rend()) return *newest;
    return fail(ErrorCode::refused,
                fmt::format("{} is before the end of the oldest backup, at {} and LSN {}", describe(target),
                            output::time(usable.front().ended), to_string(usable.front().end)),
                "choose a later target; `pgcm backup list` shows the window");
}

WalRange contiguous_wal(const std::set<std::string>& archived, const Lineage& lineage, Lsn from,
                        std::uint64_t segment_bytes) {
    WalRange range{{}, Lsn{from.value / segment_bytes * segment_bytes}, {}};
    for (; archived.contains(lineage.segment_at(range.end, segment_bytes)); range.end.value += segment_bytes)
        range.segments.push_back(lineage.segment_at(range.end, segment_bytes));

    const auto is_later = [&](const std::string& name) {
        const auto begin = segment_begin(name, segment_bytes);
        return begin > range.end && lineage.segment_at(*begin, segment_bytes) == name;
    };
    if (std::ranges::any_of(archived, is_later)) range.missing = lineage.segment_at(range.end, segment_bytes);
    return range;
}

void to_json(nlohmann::json& json, const Backup& backup) {
    json = {{"label", backup.label},
            {"type", backup.type},
            {"system_identifier", std::to_string(backup.system_identifier)},
            {"version", backup.version},
            {"timeline", backup.timeline.value},
            {"start_lsn", to_string(backup.start)},
            {"end_lsn", to_string(backup.end)},
            {"ended", format_time(backup.ended)},
            {"bytes", backup.bytes},
            {"archive", backup.archive}};
}

void from_json(const nlohmann::json& json, Backup& backup) {
    backup = {json.at("label"),
              json.at("type"),
              std::stoull(json.at("system_identifier").get<std::string>()),
              json.at("version"),
              Timeline{json.at("timeline")},
              parse_lsn(json.at("start_lsn").get<std::string>()).value(),
              parse_lsn(json.at("end_lsn").get<std::string>()).value(),
              parse_time(json.at("ended").get<std::string>()).value(),
              json.at("bytes"),
              json.value("archive", "")};
}

void to_json(nlohmann::json& json, const Target& target) {
    json = {{"time", target.time ? format_time(*target.time) : ""},
            {"lsn", target.lsn ? to_string(*target.lsn) : ""},
            {"point", target.point},
            {"timeline", target.timeline.value_or(Timeline{}).value}};
}

void from_json(const nlohmann::json& json, Target& target) {
    target = {parse_time(json.at("time").get<std::string>()), parse_lsn(json.at("lsn").get<std::string>()),
              json.at("point"), std::nullopt};
    if (const Timeline timeline{json.at("timeline")}; timeline.value > 0) target.timeline = timeline;
}

}  // namespace pgcm::backup
