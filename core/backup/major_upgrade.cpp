#include "backup/major_upgrade.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cstring>
#include <sstream>

#include "server/scratch_server.hpp"

namespace pgcm::backup {
namespace {

std::string upgraded_systems_path(const config::Config& config) {
    return config.state_dir + "/upgraded-systems";
}

// The identifier is the file's first field. pg_controldata cannot read it once an upgrade by links has renamed the
// file.
std::optional<std::uint64_t> system_of(const std::string& data_dir) {
    for (const auto* name : {"/global/pg_control", "/global/pg_control.old", "/global/pg_control.spent"}) {
        const auto bytes = read_file(data_dir + name).value_or("").value_or("");
        std::uint64_t identifier = 0;
        if (bytes.size() < sizeof identifier) continue;
        std::memcpy(&identifier, bytes.data(), sizeof identifier);
        return identifier;
    }
    return std::nullopt;
}

Systems stored_systems(const config::Config& config) {
    std::istringstream words{read_file(upgraded_systems_path(config)).value_or("").value_or("")};
    return {std::istream_iterator<std::uint64_t>{words}, {}};
}

// pgBackRest has no command that lists the versions which it supports.
Result<void> try_pgbackrest(const std::string& bin_dir, const std::string& work_dir) {
    const auto data_dir = work_dir + "/data";
    auto done = server::prepare_work_dir(work_dir)
                    .and_then([&] {
                        return run_to_success(server::installed_program(
                            bin_dir, "initdb", {"--no-sync", "--no-locale", "--auth=reject", data_dir}));
                    })
                    .and_then([&] {
                        return run_to_success(program(
                            {"pgbackrest", "--no-config", "--stanza=trial", "--no-online", "--log-level-file=off",
                             "--log-level-stderr=error", "--lock-path=" + work_dir, "--repo1-type=posix",
                             "--repo1-path=" + work_dir, "--pg1-path=" + data_dir, "stanza-create"}));
                    });
    (void)remove_tree(work_dir);
    return done;
}

}  // namespace

Systems own_systems(const config::Config& config, std::uint64_t present) {
    const auto systems = stored_systems(config);
    return systems.contains(present) ? systems : Systems{present};
}

Result<void> store_own_systems(const config::Config& config, const Systems& systems) {
    if (systems == stored_systems(config)) return {};
    return write_file(upgraded_systems_path(config), fmt::format("{}\n", fmt::join(systems, "\n")));
}

Result<void> link_upgraded_systems(const config::Config& config, const Paths& data_directories) {
    auto stored = stored_systems(config);
    Systems systems;
    for (const auto& directory : data_directories)
        if (const auto system = system_of(directory)) systems.insert(*system);
    // The state directory may have served another cluster before.
    const auto is_stored = [&](std::uint64_t system) { return stored.contains(system); };
    if (systems.empty() || std::ranges::any_of(systems, is_stored)) systems.merge(stored);
    return store_own_systems(config, systems);
}

Result<std::string> check_backup_tool(const config::Config& config, const std::string& bin_dir) {
    const bool is_managed = !read_applied(config.state_dir).value_or(StoredSettings{}).settings.options.empty();
    const auto command =
        local_server(config).and_then([](const auto& server) { return query_row(server, "SHOW archive_command"); });
    const bool is_in_command = command && command->at(0).find("pgbackrest") != std::string::npos;
    if (bin_dir.empty() || (!is_managed && !is_in_command)) return "";

    const auto works = try_pgbackrest(bin_dir, config.state_dir + "/backup.version");
    if (works) return is_managed ? "" : "archiving fails after the upgrade until you run `pgbackrest stanza-upgrade`";
    auto problem = "pgBackRest cannot back up the new version: " + works.error().what;
    // The site's command may run another pgBackRest, or force a version.
    if (!is_managed) return problem;
    return fail(ErrorCode::refused, problem, "install a newer pgbackrest, or run `pgcm backup off`");
}

}  // namespace pgcm::backup
