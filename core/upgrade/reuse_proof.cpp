#include "upgrade/reuse_proof.hpp"

#include <fmt/format.h>

#include <boost/algorithm/string/trim.hpp>
#include <thread>

#include "os/files.hpp"
#include "os/process.hpp"
#include "server/data_directory/control_data.hpp"
#include "server/data_directory/used_places.hpp"
#include "upgrade/programs.hpp"
#include "upgrade/relation_files.hpp"

namespace pgcm::upgrade {
namespace {

using FileTime = std::filesystem::file_time_type;

std::optional<FileStamp> stamp_of(const std::string& path) {
    std::error_code error;
    const auto size = std::filesystem::file_size(path, error);
    if (error) return std::nullopt;
    const auto modified = std::filesystem::last_write_time(path, error);
    if (error) return std::nullopt;
    return FileStamp{.size = size, .modified = modified};
}

// Without empty files, which pg_upgrade skips, and without the free space map, which is only a hint.
std::optional<RelationStamps> stamps_of(const std::string& directory, const Paths& names) {
    RelationStamps stamps;
    for (const auto& name : names) {
        if (name.contains("_fsm")) continue;
        const auto stamp = stamp_of(fmt::format("{}/{}", directory, name));
        if (!stamp) return std::nullopt;
        if (stamp->size > 0) stamps[name] = *stamp;
    }
    return stamps;
}

// What cannot be listed gets no stamp, and so is never reused.
Paths database_directories(const Copy& copy) {
    const auto names_below = [&](const std::string& path) {
        return names_in(copy.paths.data_dir + "/" + path).value_or(Paths{});
    };
    Paths parents{"base"}, found;
    for (const auto& tablespace : names_below("pg_tblspc"))
        for (const auto& name : names_below("pg_tblspc/" + tablespace))
            if (server::is_tablespace_of_version(name, copy.version))
                parents.push_back(fmt::format("pg_tblspc/{}/{}", tablespace, name));
    for (const auto& parent : parents)
        for (const auto& name : names_below(parent))
            if (const auto path = fmt::format("{}/{}", parent, name); is_database_directory(path))
                found.push_back(copy.paths.data_dir + "/" + path);
    return found;
}

// Two writes within one tick of a file system's clock get the same time, and some file systems count whole seconds.
void wait_for_next_tick(const CopyStamps& stamps) {
    const auto now = FileTime::clock::now();
    FileTime::duration longest{0};
    for (const auto& [relation, files] : stamps)
        for (const auto& [name, stamp] : files) {
            const bool counts_seconds = stamp.modified.time_since_epoch() % 1s == 0s;
            const FileTime::duration tick = counts_seconds ? 1020ms : 20ms;
            longest = std::max(longest, std::min(tick, stamp.modified + tick - now));
        }
    std::this_thread::sleep_for(longest);
}

// Of a line such as "rmgr: XLOG ..., lsn: 0/03000028, prev 0/00000000, desc: ...".
std::optional<Lsn> lsn_after(const std::string& line, std::string_view label) {
    const auto at = line.find(label);
    if (at == std::string::npos) return std::nullopt;
    const auto begin = at + label.size();
    return parse_lsn(boost::trim_copy(line.substr(begin, line.find(',', begin) - begin)));
}

}  // namespace

Result<CopyStamps> stamp_relations(const Copy& copy) {
    CopyStamps all;
    for (const auto& directory : database_directories(copy)) {
        const auto relations = relation_files_in(directory);
        if (!relations) return fail(relations.error());
        for (const auto& [number, names] : *relations)
            if (auto stamps = stamps_of(directory, names))
                all[fmt::format("{}/{}", directory, number)] = std::move(*stamps);
    }
    wait_for_next_tick(all);
    return all;
}

LoggedRelations relations_in_wal_dump(const std::string& dump, Lsn last_checkpoint) {
    std::set<std::string> relations;
    Lsn previous;  // pg_resetwal's record has no predecessor
    for (const auto& line : postgres::split(dump, '\n')) {
        if (line.starts_with("rmgr: ")) {
            const auto position = lsn_after(line, "lsn: ");
            if (!position || lsn_after(line, "prev ") != previous) return std::nullopt;
            previous = *position;
        }
        // As in "blkref #0: rel 1663/5/16400 blk 7".
        const auto words = postgres::split(line, ' ');
        for (std::size_t i = 1; i < words.size(); ++i)
            if (words[i - 1] == "rel") relations.insert(words[i].substr(words[i].find('/') + 1));
    }
    if (previous != last_checkpoint) return std::nullopt;
    return relations;
}

// pg_upgrade runs pg_resetwal between the transfer and the next start of a server.
LoggedRelations relations_logged_since_transfer(const Copy& new_copy) {
    constexpr std::size_t segment_name_length = 24;
    const auto control = server::read_control_data(new_copy.paths.bin_dir, new_copy.paths.data_dir);
    if (!control || !control->shut_down() || !control->checkpoint) return std::nullopt;

    const auto wal = new_copy.paths.data_dir + "/pg_wal";
    auto segments = names_in(wal).value_or(Paths{});
    std::erase_if(segments, [](const std::string& name) { return name.size() != segment_name_length; });
    if (segments.empty()) return std::nullopt;

    // Long lines are cut, so each block gets a line of its own.
    std::string dump;
    auto invocation = server::installed_program(new_copy.paths.bin_dir, "pg_waldump",
                                                {"--bkp-details", "--path=" + wal, segments.front(), segments.back()});
    invocation.on_line = [&](std::string_view line) { dump.append(line).push_back('\n'); };
    // The exit status says nothing, because pg_waldump reports the end of WAL as an error.
    (void)wait_for(invocation);
    return relations_in_wal_dump(dump, *control->checkpoint);
}

ReuseProof::ReuseProof(CopyStamps at_shutdown, const Copy& new_copy, LoggedRelations logged)
    : at_shutdown_(std::move(at_shutdown)),
      last_start_(stamp_of(new_copy.paths.data_dir + "/postmaster.opts")),
      logged_(std::move(logged)) {}

bool ReuseProof::is_unchanged(const std::string& old_relation, const std::string& new_relation,
                              const Paths& new_files) const {
    const auto before = at_shutdown_.find(old_relation);
    if (before == at_shutdown_.end() || !was_transferred(old_relation, new_relation)) return false;

    const auto old_directory = parent_of(old_relation), new_directory = parent_of(new_relation);
    const auto after = stamps_of(new_directory, new_files);
    if (!after || after->size() != before->second.size()) return false;
    if (logged_ && logged_->contains(base_name(new_directory) + "/" + base_name(new_relation))) return false;

    return std::ranges::all_of(before->second, [&](const auto& file) {
        const auto old_file = old_directory + "/" + file.first, new_file = new_directory + "/" + file.first;
        const auto now = after->find(file.first);
        if (now == after->end() || now->second.size != file.second.size) return false;
        if (stamp_of(old_file) != file.second) return false;

        std::error_code ignored;
        const bool is_hard_link = std::filesystem::equivalent(old_file, new_file, ignored);
        const bool is_as_transferred = logged_ && last_start_ && now->second.modified < last_start_->modified;
        return is_hard_link || is_as_transferred || have_same_bytes(old_file, new_file, file.second.size);
    });
}

}  // namespace pgcm::upgrade
