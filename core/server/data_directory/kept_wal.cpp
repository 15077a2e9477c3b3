#include <cstdlib>

#include "os/file_transfer.hpp"
#include "os/files.hpp"
#include "server/data_directory/data_directory.hpp"

namespace pgcm::server {
namespace {

std::string wal_of(const ServerFiles& place) {
    return real_place(place.data_dir + "/pg_wal");
}

// Outside, for pg_rewind removes what its source does not have; and on the same disk, so that nothing is copied.
std::string place_of_kept(const ServerFiles& place) {
    const auto wal = place.data_dir + "/pg_wal";
    return (is_link(wal) ? real_place(wal) : real_place(place.data_dir)) + ".pgcm-wal";
}

// Of "000000010000000000000004", the whole file.
bool ends_by(const std::string& name, const TimelineSwitch& fork, std::uint64_t segment_bytes) {
    const auto timeline = timeline_of_wal_file(name);
    if (!timeline || *timeline > fork.timeline || name.size() != 24 || segment_bytes == 0) return false;
    const std::uint64_t per_id = (std::uint64_t{1} << 32U) / segment_bytes;
    const auto digits = [&](std::size_t from) { return std::strtoull(name.substr(from, 8).c_str(), nullptr, 16); };
    const auto number = digits(8) * per_id + digits(16);
    return (number + 1) * segment_bytes <= fork.end.value;
}

}  // namespace

Result<void> discard_wal(const ServerFiles& place) {
    return remove_tree(place_of_kept(place));
}

Result<void> keep_wal(const ServerFiles& place, const TimelineSwitch& fork, std::uint64_t segment_bytes, bool again) {
    const auto wal = wal_of(place), kept = place_of_kept(place);
    if (!again)
        if (auto removed = discard_wal(place); !removed) return removed;
    const auto names = names_in(wal);
    if (!names) return fail(names.error());
    if (auto made = make_directory(kept); !made) return made;
    for (const auto& name : *names) {
        const auto link = kept + "/" + name;
        if (!ends_by(name, fork, segment_bytes) || exists(link).value_or(false)) continue;
        if (auto linked = transfer_file_unsynced(wal + "/" + name, link, FileTransfer::link); !linked) return linked;
    }
    return sync_directory(kept);
}

Result<void> restore_wal(const ServerFiles& place) {
    const auto wal = wal_of(place), kept = place_of_kept(place);
    if (!exists(kept).value_or(false)) return {};
    const auto names = names_in(kept);
    if (!names) return fail(names.error());
    for (const auto& name : *names)
        if (!exists(wal + "/" + name).value_or(true))
            if (auto moved = rename_durably(kept + "/" + name, wal + "/" + name); !moved) return moved;
    return discard_wal(place);
}

}  // namespace pgcm::server
