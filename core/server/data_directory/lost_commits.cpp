#include "server/data_directory/lost_commits.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "os/files.hpp"
#include "server/data_directory/wal_files.hpp"
#include "server/programs.hpp"

namespace pgcm::server {

Result<bool> may_have_commits_after(const ServerFiles& place, const TimelineSwitch& fork) {
    auto files = wal_files(place.data_dir);
    if (!files) return fail(files.error());
    std::erase_if(*files, [](const WalFile& file) { return !file.is_segment(); });
    if (files->empty() || files->back().timeline > fork.timeline) return true;

    std::erase_if(*files, [&](const WalFile& file) { return file.precedes(fork); });
    if (files->empty()) return false;

    // The exit status of pg_waldump says nothing, because it reports the end of WAL as an error. So a first record
    // proves that it can read these files. The segment of the fork may have been recycled.
    const auto path = "--path=" + place.data_dir + "/pg_wal";
    const auto first =
        output_of(installed_program(place.bin_dir, "pg_waldump", {path, "--limit=1", files->front().name}));
    const auto segment_bytes =
        pgcm::facts_of(place.data_dir + "/pg_wal/" + files->front().name).value_or(FileFacts{}).size;
    if (!first || files->front().end.value - fork.end.value > segment_bytes) return true;

    constexpr int most_records = 1000;
    int records = 0;
    bool has_commit = false;
    auto dump = installed_program(place.bin_dir, "pg_waldump",
                                  {path, "--rmgr=Transaction", "--start=" + to_string(fork.end),
                                   "--timeline=" + to_string(fork.timeline), fmt::format("--limit={}", most_records)});
    dump.on_line = [&](std::string_view line) {
        const auto has = [&](std::string_view text) { return line.contains(text); };
        records += line.starts_with("rmgr:") ? 1 : 0;
        has_commit = has_commit || has("desc: COMMIT") || has("desc: PREPARE");
    };
    const auto ended = wait_for(dump);
    return has_commit || records >= most_records || !ended || ended->timed_out || ended->signal != 0;
}

}  // namespace pgcm::server
