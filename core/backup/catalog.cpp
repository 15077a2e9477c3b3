#include "backup/catalog.hpp"

#include <fmt/format.h>

#include <charconv>
#include <nlohmann/json.hpp>
#include <sstream>

#include "model/names.hpp"
#include "output/units.hpp"
#include "postgres/timeline_history.hpp"

namespace pgcm::backup {
namespace {

using postgres::departure_prefix;

// With its fraction, which decides about commits.
std::string exact_time(WallTime time) {
    auto text = format_time(time);
    text.replace(text.find('T'), 1, " ");
    text.pop_back();
    if (text.ends_with(".000000")) text.erase(text.rfind('.'));
    return text + " UTC";
}

}  // namespace

std::string describe_damage(const Backup& backup) {
    return fmt::format("the backup {} has damaged pages, so none expires; check the primary with pg_amcheck",
                       backup.label);
}

std::optional<WallTime> ArchiveListing::time_of(const std::string& name) const {
    return stored_at.contains(name) ? std::optional{stored_at.at(name)} : std::nullopt;
}

std::set<Timeline> ArchiveListing::timelines() const {
    constexpr std::size_t digits = 8;
    std::set<Timeline> found;
    for (const auto& name : names) {
        Timeline timeline;
        std::from_chars(name.data(), name.data() + std::min(digits, name.size()), timeline.value, 16);
        if (is_segment(name) || name == history_name(timeline)) found.insert(timeline);
    }
    return found;
}

bool is_segment(std::string_view name) {
    constexpr std::size_t digits = 24;
    return name.size() == digits && name.find_first_not_of("0123456789ABCDEF") == std::string_view::npos;
}

std::string describe(const Target& target) {
    if (target.time) return exact_time(*target.time);
    if (!target.point.empty()) return fmt::format("the restore point \"{}\"", output::printable(target.point));
    return target.lsn ? "LSN " + to_string(*target.lsn) : "the end of the archive";
}

std::string with_departure(std::string history, const Departure& departure) {
    history.erase(history.find_last_not_of('\n') + 1);
    if (begins_with_restore(history)) history.erase(history.rfind(departure_prefix));
    return fmt::format("{}{}{} left timeline {} {}\n", history, departure_prefix, format_time(departure.at),
                       departure.left.value, name_of(departure.kind));
}

std::optional<Departure> last_departure(const std::string& history) {
    const auto at = history.rfind(departure_prefix);
    if (at == std::string::npos) return std::nullopt;

    std::istringstream words{history.substr(at + departure_prefix.size())};
    std::string time, left, timeline, kind;
    Timeline number;
    if (!(words >> time >> left >> timeline >> number.value) || !parse_time(time)) return std::nullopt;
    words >> kind;
    return Departure{*parse_time(time), number, from_name<Departure::Kind>(kind).value_or(Departure::Kind::unknown)};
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

std::vector<std::string> WalRange::between(Lsn first, Lsn last) const {
    auto found = segments;
    std::erase_if(found, [&](const std::string& name) {
        const auto begin = segment_begin(name, segment_bytes).value();
        return begin > last || begin.value + segment_bytes <= first.value;
    });
    return found;
}

WalRange contiguous_wal(const std::set<std::string>& archived, const Lineage& lineage, Lsn from,
                        std::uint64_t segment_bytes, const std::string& last_archived) {
    WalRange range{{}, Lsn{from.value / segment_bytes * segment_bytes}, {}, segment_bytes};
    for (; archived.contains(lineage.segment_at(range.end, segment_bytes)); range.end.value += segment_bytes)
        range.segments.push_back(lineage.segment_at(range.end, segment_bytes));

    const auto is_unread = [&](const std::string& name) {
        const auto begin = segment_begin(name, segment_bytes);
        return begin >= range.end && lineage.segment_at(*begin, segment_bytes) == name;
    };
    const bool forks_later = bytes_between(range.end, lineage.branch_point()) >= segment_bytes;
    if (forks_later || is_unread(last_archived) || std::ranges::any_of(archived, is_unread))
        range.missing = lineage.segment_at(range.end, segment_bytes);
    return range;
}

Result<Backup> choose_sound_backup(Backups usable, const Target& target, const std::set<std::string>& archived,
                                   const Lineage& lineage) {
    const auto reaches = [&](const Backup& backup, Lsn position) {
        return backup.segment_bytes == 0 ||
               contiguous_wal(archived, lineage, backup.start, backup.segment_bytes).end >= position;
    };
    if (target.accepts_partial)
        std::erase_if(usable, [&](const Backup& backup) { return !reaches(backup, backup.end); });
    auto newest = choose_backup(usable, target);
    if (!newest || !newest->is_damaged) return newest;

    std::erase_if(usable, std::mem_fn(&Backup::is_damaged));
    const auto sound = choose_backup(usable, target);
    return sound && reaches(*sound, newest->end) ? sound : newest;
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
            {"archive", backup.archive},
            {"damaged", backup.is_damaged},
            {"segment_bytes", backup.segment_bytes}};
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
              json.value("archive", ""),
              json.value("damaged", false),
              json.value("segment_bytes", std::uint64_t{0})};
}

void to_json(nlohmann::json& json, const Target& target) {
    json = {{"time", target.time ? format_time(*target.time) : ""},
            {"lsn", target.lsn ? to_string(*target.lsn) : ""},
            {"point", target.point},
            {"partial", target.accepts_partial},
            {"timeline", target.timeline.value_or(Timeline{}).value}};
}

void from_json(const nlohmann::json& json, Target& target) {
    target = {parse_time(json.at("time").get<std::string>()), parse_lsn(json.at("lsn").get<std::string>()),
              json.at("point"), std::nullopt, json.value("partial", false)};
    if (const Timeline timeline{json.at("timeline")}; timeline.value > 0) target.timeline = timeline;
}

}  // namespace pgcm::backup
