#include "backup/wal_reader.hpp"

#include "server/data_directory/wal_archive.hpp"
#include "server/programs.hpp"

namespace pgcm::backup {

// "COMMIT 2026-12-27 10:44:48.922003 UTC; inval msgs", "ABORT_PREPARED 725: 2026-12-27 10:44:48.922003 UTC".
std::optional<WallTime> WalRecord::end_of_transaction() const {
    constexpr std::string_view pattern = "2026-12-27 10:44:48.922003";
    const auto zone = description.find(" UTC");
    const bool ends = description.starts_with("COMMIT") || description.starts_with("ABORT");
    if (!ends || zone == std::string::npos || zone < pattern.size()) return std::nullopt;

    auto text = description.substr(zone - pattern.size(), pattern.size());
    text[pattern.find(' ')] = 'T';
    return parse_time(text + "Z");
}

bool WalRecord::is_acknowledged() const {
    return description.starts_with("COMMIT") || description.starts_with("PREPARE") ||
           description.starts_with("ABORT_PREPARED");
}

bool WalRecord::is_irreversible() const {
    const bool is_of_shared_catalog = description.contains("rel 1664/0/");
    return manager == "Database" || manager == "Tablespace" ||
           (description.starts_with("INPLACE") && is_of_shared_catalog);
}

std::optional<WalRecord> parse_wal_record(std::string_view line) {
    constexpr std::string_view manager_label = "rmgr: ", lsn_label = " lsn: ", description_label = " desc: ";
    const auto lsn_at = line.find(lsn_label), description_at = line.find(description_label);
    if (!line.starts_with(manager_label) || lsn_at >= description_at || description_at == std::string_view::npos)
        return std::nullopt;

    const auto rest = line.substr(lsn_at + lsn_label.size());
    const auto lsn = parse_lsn(rest.substr(0, rest.find(',')));
    if (!lsn) return std::nullopt;
    const auto manager = line.substr(manager_label.size());
    return WalRecord{*lsn, std::string{line.substr(description_at + description_label.size())},
                     std::string{manager.substr(0, manager.find(' '))}};
}

WalReader::~WalReader() {
    (void)remove_tree(work_dir_);
}

Result<void> WalReader::fetch(const std::string& segment) {
    const auto path = work_dir_ + "/" + segment;
    if (exists(path).value_or(false)) return {};
    const auto fetched = make_directory(work_dir_).and_then(
        [&] { return server::run_wal_command(files_, restore_command_, segment, path, longest_silence); });
    if (!fetched) (void)remove_file(path);
    return fetched.transform_error([&](const Error& error) {
        return Error{error.code, "could not fetch " + segment + " from the archive: " + error.what, {}};
    });
}

Result<std::optional<WalRecord>> WalReader::find(std::vector<std::string> segments, From from,
                                                 const std::string& manager, const Matches& matches) {
    std::optional<WalRecord> found;
    const auto visit = [&](std::string_view line) {
        auto record = parse_wal_record(line);
        if (record && (from == From::last || !found) && matches(*record)) found = std::move(record);
    };

    for (std::size_t step = 0; step < segments.size() && !found; ++step) {
        const auto index = from == From::first ? step : segments.size() - 1 - step;
        // A record may end in the next segment.
        const auto &segment = segments[index], &next = segments[std::min(index + 1, segments.size() - 1)];
        for (const auto& name : names_in(work_dir_).value_or(std::vector<std::string>{}))
            if (name != segment && name != next) (void)remove_file(work_dir_ + "/" + name);
        if (auto fetched = fetch(segment); !fetched) return fail(fetched.error());
        const auto has_next = fetch(next);

        // It fails at the end of what it can read.
        auto waldump = program({server::tool(files_.bin_dir, "pg_waldump"), "--path=" + work_dir_});
        if (!manager.empty()) waldump.argv.push_back("--rmgr=" + manager);
        waldump.argv.push_back(segment);
        if (has_next && timeline_of_wal_file(segment) == timeline_of_wal_file(next)) waldump.argv.push_back(next);
        waldump.environment = {{"TZ", "UTC"}};
        waldump.timeout = longest_silence;
        waldump.on_line = visit;
        if (const auto ended = run_watched(waldump, {}); !ended) return fail(ended.error());
    }
    return found;
}

}  // namespace pgcm::backup
