#include "model/wal_names.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace pgcm {

std::string segment_name(Timeline timeline, Lsn position, std::uint64_t segment_bytes) {
    constexpr std::uint64_t low_half = 0xFFFFFFFFU;
    return fmt::format("{:08X}{:08X}{:08X}", timeline.value, position.value >> 32U,
                       (position.value & low_half) / segment_bytes);
}

std::optional<Lsn> segment_begin(std::string_view name, std::uint64_t segment_bytes) {
    constexpr std::size_t part = 8;
    if (name.size() != 3 * part || !timeline_of_wal_file(name)) return std::nullopt;

    const auto high = parse_lsn(fmt::format("{}/0", name.substr(part, part)));
    const auto number = parse_lsn(fmt::format("0/{}", name.substr(2 * part)));
    if (!high || !number) return std::nullopt;
    return Lsn{high->value + number->value * segment_bytes};
}

std::string history_name(Timeline timeline) {
    return fmt::format("{:08X}.history", timeline.value);
}

bool Lineage::contains(Timeline other, Lsn end) const {
    return other == timeline || std::ranges::any_of(history, [&](const TimelineSwitch& ancestor) {
               return ancestor.timeline == other && end <= ancestor.end;
           });
}

std::string Lineage::segment_at(Lsn position, std::uint64_t segment_bytes) const {
    const Lsn segment_end{(position.value / segment_bytes + 1) * segment_bytes};
    const auto writer =
        std::ranges::find_if(history, [&](const TimelineSwitch& ancestor) { return ancestor.end >= segment_end; });
    return segment_name(writer == history.end() ? timeline : writer->timeline, position, segment_bytes);
}

}  // namespace pgcm
