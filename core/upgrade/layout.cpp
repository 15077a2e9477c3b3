#include "upgrade/layout.hpp"

#include <fmt/format.h>

#include "bootstrap/programs.hpp"
#include "os/files.hpp"
#include "server/data_directory/control_data.hpp"

namespace pgcm::upgrade {

std::string path_for_version(const std::string& path, int old_version, int new_version) {
    auto result = without_trailing_slash(path) + "/";
    const auto component = fmt::format("/{}/", old_version);
    if (const auto at = result.rfind(component); at != std::string::npos)
        return without_trailing_slash(result.replace(at, component.size(), fmt::format("/{}/", new_version)));

    result.pop_back();
    if (const auto suffix = fmt::format("-{}", old_version); result.ends_with(suffix))
        result.erase(result.size() - suffix.size());
    return fmt::format("{}-{}", result, new_version);
}

Result<Copy> present_copy(const config::Config& config) {
    auto paths = config::ServerPaths::of(config.server);
    return server::major_version(paths.data_dir).map([&](int version) { return Copy{version, paths}; });
}

Result<Copy> new_copy_of(const Copy& old_copy, const Target& target) {
    const auto moved = [&](const std::string& path) {
        return path_for_version(path, old_copy.version, target.version);
    };
    const auto preferred = target.bin_dir.empty() ? moved(old_copy.paths.bin_dir) : target.bin_dir;
    const auto found = bootstrap::find_installation(std::to_string(target.version), preferred);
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

    Copy copy{target.version, {moved(old_copy.paths.data_dir), found->bin_dir, ""}};
    if (const auto& file = old_copy.paths.config_file; !file.empty()) {
        const auto directory = has_own_config_dir(old_copy) ? moved(parent_of(file)) : copy.paths.data_dir;
        copy.paths.config_file = directory + "/" + base_name(file);
    }
    return copy;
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
