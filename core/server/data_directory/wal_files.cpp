#include "server/data_directory/wal_files.hpp"

#include <fmt/format.h>

#include <array>
#include <cstdlib>
#include <cstring>
#include <fstream>

#include "os/files.hpp"

namespace pgcm::server {
namespace {

std::uint64_t wal_name_part(const std::string& name, std::size_t index) {
    return std::strtoull(name.substr(8 * index, 8).c_str(), nullptr, 16);
}

// Empty when the segment's first page has another address than its name implies: it holds no WAL yet.
std::optional<Lsn> end_of_segment(const std::string& directory, const std::string& name) {
    constexpr std::size_t address_at = 8, size_at = 32;  // xlp_pageaddr and xlp_seg_size of XLogLongPageHeaderData
    std::array<char, 40> header{};
    std::ifstream{directory + "/" + name, std::ios::binary}.read(header.data(), header.size());
    std::uint64_t address = 0;
    std::uint32_t size = 0;
    std::memcpy(&address, &header[address_at], sizeof address);
    std::memcpy(&size, &header[size_at], sizeof size);

    const auto begin = (wal_name_part(name, 1) << 32U) + wal_name_part(name, 2) * size;
    if (size == 0 || address != begin) return std::nullopt;
    return Lsn{begin + size};
}

}  // namespace

Result<std::vector<WalFile>> wal_files(const std::string& data_dir) {
    const auto directory = real_place(data_dir + "/pg_wal");
    std::vector<WalFile> files;
    if (!exists(directory).value_or(true)) return files;
    const auto names = names_in(directory);
    if (!names) return fail(names.error());

    for (const auto& name : *names) {
        const auto stem = name.substr(0, name.find_last_of('.'));
        const auto suffix = name.substr(stem.size());
        // These names are passed to a shell.
        if (stem.find_first_not_of("0123456789ABCDEF.") != std::string::npos) continue;

        const Timeline timeline{static_cast<std::uint32_t>(wal_name_part(name, 0))};
        if (suffix == ".history" || suffix == ".backup") {
            files.push_back({name, timeline, Lsn{}});
        } else if (stem.size() == wal_name_length && (suffix.empty() || suffix == ".partial")) {
            if (const auto end = end_of_segment(directory, name)) files.push_back({name, timeline, *end});
        }
    }
    return files;
}

Result<Lsn> end_of_last_segment(const std::string& data_dir, Timeline timeline) {
    const auto files = wal_files(data_dir);
    if (!files) return fail(files.error());

    Lsn end;
    for (const auto& file : *files)
        if (file.timeline == timeline) end = std::max(end, file.end);
    if (end == Lsn{}) return fail(fmt::format("{} has no WAL of timeline {}", data_dir, to_string(timeline)));
    return end;
}

Result<std::string> read_wal_file(const std::string& path) {
    constexpr std::size_t largest_segment = std::size_t{1} << 30U;
    auto contents = read_whole(path, largest_segment, Pipe::passed_over);
    if (!contents) return fail("could not read " + path + ": " + contents.error().message());
    return std::move(*contents);
}

Result<void> write_segment(const std::string& data_dir, Timeline timeline, Lsn begin, std::uint64_t segment_bytes,
                           std::string wal) {
    wal.resize(segment_bytes);
    const auto path = fmt::format("{}/pg_wal/{:08X}{:08X}{:08X}", data_dir, timeline.value, begin.value >> 32U,
                                  (begin.value & 0xFFFF'FFFFU) / segment_bytes);
    return write_file(path, wal);
}

}  // namespace pgcm::server
