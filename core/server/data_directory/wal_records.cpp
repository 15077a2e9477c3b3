#include "server/data_directory/wal_records.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cinttypes>
#include <cstdio>

#include "os/files.hpp"
#include "postgres/timeline_history.hpp"
#include "server/data_directory/wal_files.hpp"
#include "server/programs.hpp"

namespace pgcm::server {
namespace {

Invocation waldump(const ServerFiles& place, std::vector<std::string> arguments) {
    arguments.insert(arguments.begin(), "--path=" + place.data_dir + "/pg_wal");
    auto dump = installed_program(place.bin_dir, "pg_waldump", arguments);
    dump.c_locale = true;
    dump.timeout = no_deadline;  // the caller's child has one
    return dump;
}

// The exit status says nothing, because pg_waldump reports the end of WAL as an error.
Result<void> for_each_record(const ServerFiles& place, std::vector<std::string> arguments,
                             const std::function<void(std::string_view)>& visit) {
    auto dump = waldump(place, std::move(arguments));
    dump.on_line = [&](std::string_view line) {
        if (line.starts_with("rmgr:")) visit(line);
    };
    const auto ended = wait_for(dump);
    if (!ended) return fail(ended.error());
    if (ended->signal != 0) return fail(to_error(*ended, dump));
    return {};
}

// "rmgr: Heap  len (rec/tot): 59/ 59, tx: 735, lsn: 0/03000028, ..."
std::optional<Lsn> end_of_record(std::string_view line, const ControlData& control) {
    const std::string lengths{line.substr(std::min(line.find("(rec/tot)"), line.size()))};
    std::uint64_t bytes = 0, high = 0, low = 0;
    const int found = std::sscanf(lengths.c_str(), "(rec/tot): %*u/%" SCNu64 ", tx: %*u, lsn: %" SCNx64 "/%" SCNx64,
                                  &bytes, &high, &low);
    if (found != 3 || !control.wal_block_bytes || !control.wal_segment_bytes) return std::nullopt;
    return record_end(Lsn{(high << 32U) + low}, bytes, *control.wal_block_bytes, *control.wal_segment_bytes);
}

Lsn begin_of_timeline(const std::string& data_dir, Timeline timeline) {
    const auto file = read_file(fmt::format("{}/pg_wal/{:08X}.history", data_dir, timeline.value));
    const auto history = postgres::read_history(file.value_or(std::nullopt).value_or(""));
    return history.empty() ? Lsn{} : history.back().end;
}

// True only if that is proven.
bool breaks_off(const ServerFiles& place, Timeline timeline, Lsn from, Lsn before) {
    // It stops without an error at a record that continues beyond --end. The filter only keeps it from printing.
    const auto ended = wait_for(waldump(place, {"--rmgr=Tablespace", "--timeline=" + to_string(timeline),
                                                "--start=" + to_string(from), "--end=" + to_string(before)}));
    constexpr std::array signs{"error in WAL record at", "could not find file", "could not read from file"};
    return ended && !ended->ok() &&
           std::ranges::any_of(signs, [&](const char* sign) { return ended->errors.contains(sign); });
}

// pg_resetwal replaces all WAL by a checkpoint that has no predecessor.
bool was_reset(const ServerFiles& place, const ControlData& control) {
    if (!control.shut_down() || !control.checkpoint || !control.timeline) return false;

    bool is_first = false;
    const auto read = for_each_record(
        place, {"--limit=1", "--start=" + to_string(*control.checkpoint), "--timeline=" + to_string(*control.timeline)},
        [&](std::string_view line) { is_first = line.contains(", prev 0/00000000,"); });
    return read && is_first;
}

Lsn recovery_start(const ServerFiles& place, const ControlData& control, Timeline timeline) {
    return std::max(control.redo.value_or(Lsn{}), begin_of_timeline(place.data_dir, timeline));
}

// Reads only the last segments.
Result<TimelineSwitch> last_record_end(const ServerFiles& place, const ControlData& control) {
    auto segments = wal_files(place.data_dir);
    if (!segments) return fail(segments.error());

    std::erase_if(*segments, [](const WalFile& file) { return !file.is_segment(); });
    const auto timeline = segments->empty() ? Timeline{} : segments->back().timeline;
    const auto needed_from = recovery_start(place, control, timeline);
    std::erase_if(*segments, [&](const WalFile& file) { return file.timeline != timeline || file.end <= needed_from; });
    const auto segment_bytes = control.wal_segment_bytes.value_or(0);
    const bool is_complete =
        !segments->empty() && segments->back().end.value - needed_from.value <= segments->size() * segment_bytes;
    if (!is_complete)
        return fail(ErrorCode::parted, "pg_wal lacks segments that recovery needs, after " + to_string(needed_from));

    // No whole record may begin in the last segments.
    for (auto first = segments->rbegin(); first != segments->rend(); ++first) {
        std::optional<Lsn> end;
        const auto read = for_each_record(place, {first->name, segments->back().name},
                                          [&](std::string_view line) { end = end_of_record(line, control); });
        if (!read) return fail(read.error());
        if (end) return TimelineSwitch{timeline, *end};
    }
    return fail("pg_waldump can read no record in " + place.data_dir + "/pg_wal");
}

}  // namespace

Lsn record_end(Lsn begin, std::uint64_t bytes, std::uint64_t page_bytes, std::uint64_t segment_bytes) {
    constexpr std::uint64_t page_header = 24, first_page_header = 40;
    auto end = begin.value + bytes;
    for (auto page = (begin.value / page_bytes + 1) * page_bytes; page < end; page += page_bytes)
        end += page % segment_bytes == 0 ? first_page_header : page_header;
    return Lsn{end};
}

Result<TimelineSwitch> end_of_wal_on_disk(const ServerFiles& place) {
    const auto control = read_control_data(place.bin_dir, place.data_dir);
    if (!control) return fail(control.error());
    auto last = last_record_end(place, *control);
    if (!last) return last;

    // Otherwise the data pages may have changes of WAL that no comparison sees. A new copy has yet to get its WAL.
    const auto from = recovery_start(place, *control, last->timeline);
    const auto until = control->copied_from ? last->end : std::max(last->end, control->consistent_at.value_or(Lsn{}));
    if (until > from && breaks_off(place, last->timeline, from, until))
        return fail(ErrorCode::parted, "the WAL in pg_wal breaks off before " + to_string(until));
    return last;
}

Result<StartingStandby> inspect_starting_standby(const ServerFiles& place) {
    const std::string upstream = "primary_conninfo";
    const auto settings = ask_server_binary(place, {upstream});
    const auto control = read_control_data(place.bin_dir, place.data_dir);
    if (!control) return fail(control.error());
    const auto last = last_record_end(place, *control);
    if (!last) return fail(last.error());

    // A node that has lost WAL may have acknowledged more. But replay also passes the padding after the last record.
    const auto replayed = control->consistent_at.value_or(Lsn{});
    if (control->recovery_timeline > last->timeline ||
        (replayed > last->end &&
         breaks_off(place, last->timeline, recovery_start(place, *control, last->timeline), replayed)))
        return fail(ErrorCode::parted, "the WAL in pg_wal ends before " + to_string(replayed));
    return StartingStandby{*last, !settings.contains(upstream) || !settings.at(upstream).empty()};
}

bool has_lost_wal_before(const ServerFiles& place, const TimelineSwitch& reached) {
    const auto control = read_control_data(place.bin_dir, place.data_dir);
    if (!control || !control->redo) return false;
    const bool is_newest = reached.timeline == std::max(control->timeline, control->recovery_timeline);
    const auto from = recovery_start(place, *control, reached.timeline);
    if (!is_newest) return false;
    if (reached.end <= from) return was_reset(place, *control);

    return breaks_off(place, reached.timeline, from, reached.end);
}

bool crashed_without_snapshot(const ServerFiles& place) {
    for (const auto* name : {"standby.signal", "recovery.signal", "backup_label"})
        if (exists(place.data_dir + "/" + name).value_or(true)) return false;
    const auto control = read_control_data(place.bin_dir, place.data_dir);
    if (!control || control->copied_from || !control->redo || !control->timeline) return false;
    const auto& state = control->cluster_state;
    const bool has_crashed = state == "in production" || state == "shutting down" || state == "in crash recovery";
    const bool begins_at_shutdown = control->redo == control->checkpoint;  // that checkpoint is a snapshot
    if (!has_crashed || begins_at_shutdown) return false;

    int snapshots = 0, overflowed = 0;
    const auto read = for_each_record(
        place,
        {"--rmgr=Standby", "--start=" + to_string(*control->redo), "--timeline=" + to_string(*control->timeline)},
        [&](std::string_view line) {
            if (!line.contains("desc: RUNNING_XACTS")) return;
            ++snapshots;
            if (line.contains("; subxid ov")) ++overflowed;  // "ovf" before PostgreSQL 16
        });
    return read && snapshots > 0 && overflowed == snapshots;
}

}  // namespace pgcm::server
