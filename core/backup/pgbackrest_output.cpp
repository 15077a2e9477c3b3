#include "backup/pgbackrest_output.hpp"

#include <fmt/format.h>

#include <nlohmann/json.hpp>

namespace pgcm::backup {
namespace {

enum StanzaStatus { stanza_ok = 0, no_stanza_path = 1, no_backup = 2, no_stanza_data = 3 };

constexpr const char* unusable_stanza_hint =
    "check that this host can reach the repository, and the stanza's name and passphrase";

Error unparsable(std::string_view command, const std::exception& error) {
    return {
        ErrorCode::failed, fmt::format("could not parse the answer of `pgbackrest {}`: {}", command, error.what()), {}};
}

// Empty if it is null or absent.
std::string text_at(const nlohmann::json& entry, const nlohmann::json::json_pointer& place) {
    return entry.contains(place) && entry.at(place).is_string() ? entry.at(place).get<std::string>() : "";
}

std::string archive_id(const nlohmann::json& system) {
    return fmt::format("{}-{}", system.at("version").get<std::string>(), system.at("id").get<int>());
}

// 0 unless exactly one size gives that position that name.
std::uint64_t segment_size_by_name(const std::string& name, Timeline timeline, Lsn position) {
    constexpr std::uint64_t smallest = 1U << 20U, largest = 1U << 30U;
    std::vector<std::uint64_t> sizes;
    for (auto bytes = smallest; bytes <= largest; bytes *= 2)
        if (segment_name(timeline, position, bytes) == name) sizes.push_back(bytes);
    return sizes.size() == 1 ? sizes.front() : 0;
}

// An offline backup has no positions in the WAL.
Backup backup_in(const nlohmann::json& stanza, const nlohmann::json& entry) {
    const auto& systems = stanza.at("db");
    const auto id = entry.at("database").at("id");
    const auto system =
        std::find_if(systems.begin(), systems.end(), [&](const auto& one) { return one.at("id") == id; });
    if (system == systems.end()) throw std::out_of_range{"a backup belongs to no database"};

    const auto start = parse_lsn(text_at(entry, "/lsn/start"_json_pointer));
    const auto end = parse_lsn(text_at(entry, "/lsn/stop"_json_pointer));
    const auto timeline = timeline_of_wal_file(text_at(entry, "/archive/stop"_json_pointer)).value_or(Timeline{});
    // It rounds down to seconds.
    const std::chrono::seconds ended{entry.at("timestamp").at("stop").get<std::int64_t>() + 1};
    return {.label = entry.at("label"),
            .type = entry.at("type"),
            .system_identifier = system->at("system-id"),
            .version = std::stoi(system->at("version").get<std::string>()),
            .timeline = start && end ? timeline : Timeline{},
            .start = start.value_or(Lsn{}),
            .end = end.value_or(Lsn{}),
            .ended = WallTime{ended},
            .bytes = entry.at("info").at("size"),
            .archive = archive_id(*system),
            .is_damaged = entry.contains("error") && entry.at("error") == true,
            .segment_bytes =
                segment_size_by_name(text_at(entry, "/archive/start"_json_pointer), timeline, start.value_or(Lsn{}))};
}

}  // namespace

std::string stanza_status(const nlohmann::json& stanza) {
    const auto message =
        stanza.value("/repo/0/status/message"_json_pointer, stanza.value("/status/message"_json_pointer, ""));
    return message.substr(0, message.find('\n'));
}

Result<Inventory> parse_inventory(const nlohmann::json& stanza) try {
    const int status = stanza.at("status").at("code");
    if (status == no_stanza_path || status == no_stanza_data) return Inventory{};
    // Newer versions have further codes for a stanza that they can read, such as one for damaged pages.
    constexpr int unreadable = 99;
    if (status == unreadable || stanza.at("db").empty())
        return fail("could not read the repository: " + stanza_status(stanza), unusable_stanza_hint);

    Inventory inventory{.system = stanza.at("db").back().at("system-id").get<std::uint64_t>()};
    for (const auto& entry : stanza.at("backup")) inventory.backups.push_back(backup_in(stanza, entry));
    for (const auto& archive : stanza.at("archive"))
        if (!text_at(archive, "/min"_json_pointer).empty()) inventory.has_wal = true;
    return inventory;
} catch (const std::exception& error) {
    return fail(unparsable("info", error));
}

Result<Backups> parse_restorable_backups(const nlohmann::json& stanza) try {
    auto inventory = parse_inventory(stanza);
    const int status = stanza.at("status").at("code");
    if (!inventory && (status == stanza_ok || status == no_backup)) return fail(inventory.error());
    if (!inventory || !inventory->system)
        return fail(
            ErrorCode::refused,
            fmt::format("the repository has no usable stanza {}: {}", stanza.value("name", ""), stanza_status(stanza)),
            unusable_stanza_hint);

    // After the rollback of an upgrade, the same system has a new archive, which its earlier backups do not reach.
    const auto present_archive = archive_id(stanza.at("db").back());
    std::erase_if(inventory->backups, [&](const Backup& backup) {
        return backup.timeline == Timeline{} ||
               (backup.system_identifier == inventory->system && backup.archive != present_archive);
    });
    return inventory->backups;
} catch (const std::exception& error) {
    return fail(unparsable("info", error));
}

// A segment is stored as FOLDER/NAME-CHECKSUM.lz4. There may be a million, so no entry stays in the document.
Result<ArchiveListing> parse_archive_listing(const std::string& text) try {
    using Event = nlohmann::json::parse_event_t;
    ArchiveListing listing;
    std::string file;
    const auto visit = [&](int depth, Event event, const nlohmann::json& value) {
        if (depth == 1 && event == Event::key) file = base_name(value.get<std::string>());
        if (depth != 1 || event != Event::object_end) return true;
        if (value.value("size", std::uint64_t{0}) > 0 && !file.ends_with(".tmp")) {
            const auto name = file.substr(0, file.find('-'));
            listing.names.insert(name);
            listing.stored_at[name] = WallTime{std::chrono::seconds{value.at("time").get<std::int64_t>()}};
        }
        return false;
    };
    if (!nlohmann::json::parse(text, visit).is_object()) throw std::invalid_argument{"it is no object"};
    return listing;
} catch (const std::exception& error) {
    return fail(unparsable("repo-ls", error));
}

}  // namespace pgcm::backup
