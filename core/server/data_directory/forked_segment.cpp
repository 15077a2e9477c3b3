#include "server/data_directory/forked_segment.hpp"

#include <fmt/format.h>

#include <cstring>

#include "os/files.hpp"
#include "postgres/timeline_history.hpp"
#include "server/data_directory/control_data.hpp"
#include "server/data_directory/wal_files.hpp"

namespace pgcm::server {
namespace {

// A page that was written has its own position in its header (xlp_pageaddr); a zeroed or recycled one does not.
bool has_wal_page(const std::string& data_dir, Timeline timeline, std::uint64_t segment_bytes, std::uint64_t page) {
    constexpr std::uint64_t address_offset = 8;
    std::uint64_t address = 0;
    const auto bytes = wal_in(data_dir, {timeline}, segment_bytes, Lsn{page + address_offset}, sizeof address);
    if (bytes) std::memcpy(&address, bytes->data(), sizeof address);
    return address == page;
}

Result<void> complete_first_segment(const std::string& data_dir, Timeline timeline, const TimelineSwitch& fork,
                                    const ControlData& control) {
    const auto segment_bytes = control.wal_segment_bytes.value_or(0);
    const auto page_bytes = control.wal_block_bytes.value_or(0);
    if (segment_bytes == 0 || page_bytes == 0 || fork.end.value % segment_bytes == 0) return {};

    // By its name, because a file that the walreceiver has only just created has no page header yet.
    const Lsn begin{fork.end.value - fork.end.value % segment_bytes};
    const auto path = fmt::format("{}/pg_wal/{:08X}{:08X}{:08X}", data_dir, timeline.value, begin.value >> 32U,
                                  (begin.value & 0xFFFF'FFFFU) / segment_bytes);
    if (!exists(path).value_or(false)) return {};

    // Without the last page that both timelines share, the file has no WAL of its own to lose.
    const auto last_shared_page = (fork.end.value - 1) / page_bytes * page_bytes;
    if (has_wal_page(data_dir, timeline, segment_bytes, last_shared_page)) return {};
    if (!has_wal_page(data_dir, fork.timeline, segment_bytes, last_shared_page)) return {};

    auto shared = wal_in(data_dir, {fork.timeline}, segment_bytes, begin, bytes_between(begin, fork.end));
    if (!shared) return {};
    shared->resize(segment_bytes);
    return write_file(path, *shared);
}

}  // namespace

// Oldest first, because several timelines can begin in one segment.
Result<void> complete_forked_segment(const std::string& data_dir, const std::string& bin_dir) {
    auto histories = wal_files(data_dir).value_or(std::vector<WalFile>{});
    std::erase_if(histories, [](const WalFile& file) { return !file.name.ends_with(".history"); });
    if (histories.empty()) return {};

    const auto control = read_control_data(bin_dir, data_dir).value_or(ControlData{});
    for (const auto& file : histories) {
        const auto text = read_file(data_dir + "/pg_wal/" + file.name);
        const auto history = postgres::read_history(text.value_or(std::nullopt).value_or(""));
        if (history.empty()) continue;
        if (auto done = complete_first_segment(data_dir, file.timeline, history.back(), control); !done) return done;
    }
    return {};
}

}  // namespace pgcm::server
