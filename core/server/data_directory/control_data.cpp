#include "server/data_directory/control_data.hpp"

#include <fmt/format.h>

#include <charconv>
#include <cstring>
#include <fstream>

#include "os/files.hpp"
#include "os/process.hpp"

namespace pgcm::server {
namespace {

std::string_view trimmed(std::string_view text) {
    const auto from = text.find_first_not_of(" \t\r\n");
    if (from == std::string_view::npos) return {};
    return text.substr(from, text.find_last_not_of(" \t\r\n") - from + 1);
}

template <class T>
std::optional<T> number(std::string_view text) {
    T value{};
    const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
    if (error != std::errc{} || end != text.data() + text.size()) return std::nullopt;
    return value;
}

std::optional<Timeline> timeline(std::string_view text) {
    const auto value = number<std::uint32_t>(text);
    return value && *value != 0 ? std::optional{Timeline{*value}} : std::nullopt;
}

// How pg_controldata spells the settings that a standby needs as high as its primary has them.
constexpr std::pair<std::string_view, const char*> settings_in_control_data[] = {
    {"max_connections setting", "max_connections"},
    {"max_worker_processes setting", "max_worker_processes"},
    {"max_wal_senders setting", "max_wal_senders"},
    {"max_prepared_xacts setting", "max_prepared_transactions"},
    {"max_locks_per_xact setting", "max_locks_per_transaction"}};

void take(ControlData& data, std::string_view key, std::string_view value) {
    for (const auto& [spelling, name] : settings_in_control_data)
        if (key == spelling) data.needed[name] = number<int>(value).value_or(0);
    if (key == "Catalog version number") data.catalog_version = number<std::uint32_t>(value);
    if (key == "Database system identifier") data.system_identifier = number<std::uint64_t>(value);
    if (key == "Database cluster state") data.cluster_state = std::string{value};
    if (key == "Latest checkpoint location") data.checkpoint = parse_lsn(value);
    if (key == "Latest checkpoint's REDO location") data.redo = parse_lsn(value);
    if (key == "Latest checkpoint's TimeLineID") data.timeline = timeline(value);
    if (key == "Min recovery ending loc's timeline") data.recovery_timeline = timeline(value);
    if (key == "Minimum recovery ending location") data.consistent_at = parse_lsn(value);
    if (key == "Backup start location" && parse_lsn(value) != Lsn{}) data.copied_from = parse_lsn(value);
    if (key == "Bytes per WAL segment") data.wal_segment_bytes = number<std::uint64_t>(value);
    if (key == "WAL block size") data.wal_block_bytes = number<std::uint64_t>(value);
    if (key == "Latest checkpoint's full_page_writes") data.full_page_writes = value == "on";
    if (key == "wal_log_hints setting") data.wal_log_hints = value == "on";
    if (key == "Data page checksum version") data.checksums = !value.empty() && value != "0";
}

constexpr std::uint64_t page_header = 24;          // SizeOfXLogShortPHD
constexpr std::uint64_t segment_header = 40;       // SizeOfXLogLongPHD, of a segment's first page
constexpr std::uint64_t record_header = 24;        // SizeOfXLogRecord
constexpr std::uint64_t longest_checkpoint = 512;  // far more than one takes
constexpr std::uint64_t alignment = 8;

// WAL of one timeline as it stands in its segments.
class Segments {
  public:
    Segments(const std::string& data_dir, Timeline timeline, std::uint64_t segment_bytes)
        : directory_(data_dir + "/pg_wal"), timeline_(timeline), segment_bytes_(segment_bytes) {}

    // Empty unless all of it is there.
    std::optional<std::string> read(std::uint64_t from, std::uint64_t bytes) const {
        std::string text;
        while (text.size() < bytes) {
            const auto at = from + text.size();
            std::ifstream file{path_of(at), std::ios::binary};
            std::string piece(std::min(bytes - text.size(), segment_bytes_ - at % segment_bytes_), '\0');
            file.seekg(static_cast<std::streamoff>(at % segment_bytes_));
            if (!file.read(piece.data(), static_cast<std::streamsize>(piece.size()))) return std::nullopt;
            text += piece;
        }
        return text;
    }

  private:
    std::string path_of(std::uint64_t lsn) const {
        const std::uint64_t number = lsn / segment_bytes_, per_id = (std::uint64_t{1} << 32U) / segment_bytes_;
        return fmt::format("{}/{:08X}{:08X}{:08X}", directory_, timeline_.value, number / per_id, number % per_id);
    }

    std::string directory_;
    Timeline timeline_;
    std::uint64_t segment_bytes_;
};

// What a record of that length takes up from `begin` on: where it goes on on a next page, that one's header too.
std::uint64_t bytes_on_disk(std::uint64_t begin, std::uint64_t length, std::uint64_t page, std::uint64_t segment) {
    const auto next_page = begin - begin % page + page;
    if (begin + length <= next_page) return length;
    return length + (next_page % segment == 0 ? segment_header : page_header);
}

}  // namespace

bool ControlData::shut_down() const {
    return cluster_state == "shut down" || cluster_state == "shut down in recovery";
}

ControlData parse_control_data(std::string_view output) {
    ControlData data;
    while (!output.empty()) {
        const auto end = output.find('\n');
        const auto line = output.substr(0, end);
        if (const auto colon = line.find(':'); colon != std::string_view::npos)
            take(data, line.substr(0, colon), trimmed(line.substr(colon + 1)));
        output.remove_prefix(end == std::string_view::npos ? output.size() : end + 1);
    }
    return data;
}

bool is_destroyed(const ControlData& data, std::string_view messages) {
    // The catalog version is a date and a digit. Like the system identifier, it has the same place in all versions.
    constexpr std::uint32_t oldest_catalog = 199'901'010, newest_catalog = 210'001'010;
    const auto catalog = data.catalog_version.value_or(0);
    const bool has_wrong_checksum = messages.contains("CRC checksum does not match");
    return has_wrong_checksum && (catalog < oldest_catalog || catalog > newest_catalog);
}

Result<ControlData> read_control_data(const std::string& bin_dir, const std::string& data_dir) {
    Invocation invocation;
    invocation.argv = {tool(bin_dir, "pg_controldata"), "-D", data_dir};
    invocation.c_locale = true;
    auto outcome = wait_for(invocation);
    if (!outcome) return fail(outcome.error());
    if (!outcome->ok()) return fail(to_error(*outcome, invocation));
    auto data = parse_control_data(outcome->output);
    // Up to PostgreSQL 16 the warning is part of the output.
    if (is_destroyed(data, outcome->output + outcome->errors)) return fail(data_dir + "/global/pg_control is damaged");
    if (!data.system_identifier) return fail("pg_controldata did not report a system identifier");
    return data;
}

std::optional<std::string> wal_in(const std::string& data_dir, const std::vector<Timeline>& timelines,
                                  std::uint64_t segment_bytes, Lsn from, std::uint64_t bytes) {
    for (const auto timeline : timelines)
        if (auto found = Segments{data_dir, timeline, segment_bytes}.read(from.value, bytes)) return found;
    return std::nullopt;
}

std::optional<WalTail> wal_tail(const std::string& data_dir, const ControlData& control) {
    const auto page = control.wal_block_bytes.value_or(0), segment = control.wal_segment_bytes.value_or(0);
    if (control.cluster_state != "shut down" || !control.timeline || !control.checkpoint) return std::nullopt;
    if (page <= segment_header || segment < page || segment % page != 0) return std::nullopt;
    const Segments wal{data_dir, *control.timeline, segment};
    const auto checkpoint = control.checkpoint->value;
    std::uint32_t length = 0;
    const auto first_field = wal.read(checkpoint, sizeof length);  // xl_tot_len, never divided between pages
    if (!first_field) return std::nullopt;
    std::memcpy(&length, first_field->data(), sizeof length);
    if (length < record_header || length > longest_checkpoint) return std::nullopt;
    const auto end = checkpoint + bytes_on_disk(checkpoint, length, page, segment);
    // Not beyond the segment: the one before may be gone, here or there.
    auto begin = checkpoint - checkpoint % page;
    if (begin % segment != 0) begin -= page;
    auto bytes = wal.read(begin, end - begin);
    if (!bytes) return std::nullopt;
    return WalTail{*control.timeline, Lsn{begin}, Lsn{(end + alignment - 1) / alignment * alignment},
                   std::move(*bytes)};
}

Result<int> major_version(const std::string& data_dir) {
    const auto text = read_file(data_dir + "/PG_VERSION");
    if (!text) return fail(text.error());
    const auto version = *text ? number<int>(trimmed(**text)) : std::nullopt;
    if (!version)
        return fail(data_dir + " is not a PostgreSQL data directory", "check postgres.data_dir: pgcm config show");
    return *version;
}

std::string tool(const std::string& bin_dir, std::string_view name) {
    return bin_dir.empty() ? std::string{name} : fmt::format("{}/{}", bin_dir, name);
}

}  // namespace pgcm::server
