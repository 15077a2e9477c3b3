#include "backup/repository.hpp"

#include <fmt/format.h>

#include <boost/algorithm/string/replace.hpp>

namespace pgcm::backup {

Result<void> check_is_own(const Inventory& inventory, const Systems& own) {
    if (!inventory.system || own.contains(*inventory.system)) return {};
    return fail(
        ErrorCode::refused,
        fmt::format("the stanza belongs to another cluster, with the system identifier {}", *inventory.system),
        "choose a new one with --stanza; if that is this cluster before an upgrade, run `pgbackrest stanza-upgrade`");
}

Result<Repositories> open_repositories(const Settings& settings, const std::string& work_dir) {
    if (auto made = make_directory(work_dir); !made) return fail(made.error());
    Repositories repositories;
    if (!settings.program.empty()) {
        repositories[1] = site_repository(settings.program, work_dir);
        return repositories;
    }

    const auto path = work_dir + "/pgbackrest.conf", text = pgbackrest_conf(settings, work_dir);
    if (read_file(path).value_or(std::nullopt) != text)
        if (auto written = write_file(path, text); !written) return fail(written.error());
    for (const int number : settings.repositories())
        repositories[number] = pgbackrest_repository(settings, number, work_dir);
    if (repositories.empty()) return fail("the backup settings have no repository", "pgcm backup setup");
    return repositories;
}

Result<std::unique_ptr<Repository>> open_repository(const Settings& settings, const std::string& work_dir) {
    return open_repositories(settings, work_dir).transform([](Repositories all) {
        return std::move(all.begin()->second);
    });
}

std::string command_word(std::string_view word) {
    return boost::replace_all_copy(shell_quoted(word), "%", "%%");
}

}  // namespace pgcm::backup
