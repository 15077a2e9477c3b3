#include "upgrade/layout.hpp"

#include <fmt/format.h>

#include "os/files.hpp"
#include "server/data_directory/control_data.hpp"
#include "server/programs.hpp"

namespace pgcm::upgrade {
namespace {

std::string with_version_suffix(std::string path, int old_version, int new_version) {
    if (const auto suffix = fmt::format("-{}", old_version); path.ends_with(suffix))
        path.erase(path.size() - suffix.size());
    return fmt::format("{}-{}", path, new_version);
}

// The operator has created the directory, or mounted a file system on the way to it.
bool is_prepared(const std::string& place, const std::string& old_place) {
    auto common = parent_of(place);
    while (!is_within(old_place, common) && common != parent_of(common)) common = parent_of(common);
    return exists(place).value_or(false) || file_system_of(place) != file_system_of(common);
}

Result<std::string> place_beside(const std::string& old_place, int old_version, int new_version) {
    const auto real = resolved_path(old_place);
    const auto usual = path_for_version(old_place, old_version, new_version);
    if (is_prepared(usual, old_place) && !is_within(resolved_path(usual), real))
        return is_link(usual) ? resolved_path(usual) : usual;

    // A symbolic link says where the data belongs, even if it stays on the same file system.
    const auto first_choice = is_link(without_trailing_slash(old_place)) ? real : old_place;
    for (const auto& place :
         {path_for_version(first_choice, old_version, new_version), path_for_version(real, old_version, new_version),
          with_version_suffix(real, old_version, new_version)})
        if (file_system_of(place) == file_system_of(real) && !is_within(resolved_path(place), real)) return place;

    return fail(ErrorCode::refused,
                fmt::format("{} is a mount point, so the new version's files would leave its file system", real),
                fmt::format("mount another one at {0}, or create {0} to accept that; for an upgrade in seconds, move "
                            "the files into a subdirectory first",
                            usual));
}

// Empty unless pg_wal is a symbolic link that leaves the data directory.
Result<std::string> new_wal_dir(const Copy& old_copy, int new_version) {
    const auto wal = resolved_path(old_copy.paths.data_dir + "/pg_wal");
    if (is_within(wal, resolved_path(old_copy.paths.data_dir))) return "";
    return place_beside(wal, old_copy.version, new_version);
}

}  // namespace

std::string path_for_version(const std::string& path, int old_version, int new_version) {
    auto result = without_trailing_slash(path) + "/";
    const auto component = fmt::format("/{}/", old_version);
    if (const auto at = result.rfind(component); at != std::string::npos)
        return without_trailing_slash(result.replace(at, component.size(), fmt::format("/{}/", new_version)));

    return with_version_suffix(without_trailing_slash(path), old_version, new_version);
}

Result<Copy> present_copy(const config::Config& config) {
    auto paths = config::ServerPaths::of(config.server);
    return server::major_version(paths.data_dir).transform([&](int version) { return Copy{version, paths}; });
}

Result<Copy> new_copy_of(const Copy& old_copy, const Target& target) {
    const auto moved = [&](const std::string& path) {
        return path_for_version(path, old_copy.version, target.version);
    };
    const auto preferred = target.bin_dir.empty() ? moved(old_copy.paths.bin_dir) : target.bin_dir;
    const auto found = server::find_installation(std::to_string(target.version), preferred);
    if (!found || (!target.bin_dir.empty() && found->bin_dir != without_trailing_slash(target.bin_dir)))
        return fail(
            ErrorCode::refused,
            fmt::format("PostgreSQL {} is not installed{}", target.version,
                        target.bin_dir.empty() ? "" : " in " + target.bin_dir),
            fmt::format("install postgresql-{} on every node, or name its programs with --bin-dir", target.version));
    for (const auto* name : {"pg_upgrade", "pg_ctl", "pg_dump", "pg_dumpall", "pg_restore", "pg_resetwal", "vacuumdb"})
        if (refusal(server::tool(found->bin_dir, name), to_run))
            return fail(ErrorCode::refused, fmt::format("{} is missing in {}", name, found->bin_dir),
                        "install the server and the client programs");

    const auto data_dir = place_beside(old_copy.paths.data_dir, old_copy.version, target.version);
    const auto wal_dir = data_dir.and_then([&](const auto&) { return new_wal_dir(old_copy, target.version); });
    if (!wal_dir) return fail(wal_dir.error());

    Copy copy{target.version, {*data_dir, found->bin_dir, ""}, *wal_dir};
    if (const auto& file = old_copy.paths.config_file; !file.empty()) {
        const auto directory = has_own_config_dir(old_copy) ? moved(parent_of(file)) : copy.paths.data_dir;
        copy.paths.config_file = directory + "/" + base_name(file);
    }
    return copy;
}

Paths directories_of(const Copy& copy) {
    Paths directories{copy.paths.data_dir};
    if (has_own_config_dir(copy)) directories.push_back(config_dir_of(copy));
    if (!copy.wal_dir.empty()) directories.push_back(copy.wal_dir);
    return directories;
}

Result<void> check_is_empty(const Copy& new_copy) {
    const auto cluster = debian_name_of(new_copy);
    for (const auto& directory : directories_of(new_copy)) {
        auto names = names_in(directory).value_or(Paths{});
        std::erase(names, "lost+found");
        if (names.empty()) continue;
        return fail(ErrorCode::refused, directory + " is not empty",
                    cluster.empty()
                        ? "move it away"
                        : fmt::format("if the package has just created it: sudo pg_dropcluster --stop {} {}",
                                      new_copy.version, cluster));
    }
    return {};
}

std::string config_dir_of(const Copy& copy) {
    return copy.paths.config_file.empty() ? without_trailing_slash(copy.paths.data_dir)
                                          : parent_of(copy.paths.config_file);
}

bool has_own_config_dir(const Copy& copy) {
    return config_dir_of(copy) != without_trailing_slash(copy.paths.data_dir);
}

std::string debian_name_of(const Copy& copy) {
    const auto directory = config_dir_of(copy);
    return parent_of(directory) == fmt::format("/etc/postgresql/{}", copy.version) ? base_name(directory) : "";
}

}  // namespace pgcm::upgrade
