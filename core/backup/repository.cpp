#include "backup/repository.hpp"

#include <boost/algorithm/string/replace.hpp>

namespace pgcm::backup {

Result<std::unique_ptr<Repository>> open_repository(const Settings& settings, const std::string& work_dir) {
    if (auto made = make_directory(work_dir); !made) return fail(made.error());
    if (!settings.program.empty()) return site_repository(settings.program, work_dir);

    const auto path = work_dir + "/pgbackrest.conf", text = pgbackrest_conf(settings, work_dir);
    if (read_file(path).value_or(std::nullopt) != text)
        if (auto written = write_file(path, text); !written) return fail(written.error());
    return pgbackrest_repository(settings.stanza, work_dir);
}

Result<std::string> history_or_none(Repository& repository, const Backup& backup, Timeline timeline) {
    if (timeline <= Timeline{1}) return "";
    return repository.history(backup, timeline).map_error([&](const Error& error) {
        return Error{ErrorCode::refused,
                     "could not read " + history_name(timeline) + " from the archive: " + error.what,
                     "it may have expired, or not be archived yet: see `pgcm backup list` and `pgcm status`"};
    });
}

std::string command_word(std::string_view word) {
    return boost::replace_all_copy(shell_quoted(word), "%", "%%");
}

}  // namespace pgcm::backup
