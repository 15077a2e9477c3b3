#include "backup/major_upgrade.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <cstring>
#include <nlohmann/json.hpp>
#include <sstream>

#include "backup/backup_worker.hpp"
#include "model/json_reader.hpp"
#include "server/programs.hpp"
#include "upgrade/node_check.hpp"
#include "upgrade/programs.hpp"
#include "upgrade/workers.hpp"

namespace pgcm::backup {
namespace {

std::string upgraded_systems_path(const config::Config& config) {
    return config.state_dir + "/upgraded-systems";
}

// The identifier is the file's first field. pg_controldata cannot read it once an upgrade by links has renamed the
// file.
std::optional<std::uint64_t> system_of(const upgrade::Copy& copy) {
    for (const auto* name : {"/global/pg_control", "/global/pg_control.old", "/global/pg_control.spent"}) {
        const auto bytes = read_file(copy.paths.data_dir + name).value_or("").value_or("");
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

// With those of an unfinished upgrade.
Systems upgraded_systems(const config::Config& config) {
    auto stored = stored_systems(config);
    Systems systems;
    if (const auto record = upgrade::load_record(config.state_dir).value_or(std::nullopt))
        for (const auto& copy : {record->old_copy, record->new_copy})
            if (const auto system = system_of(copy)) systems.insert(*system);

    // The state directory may have served another cluster before.
    const auto is_stored = [&](std::uint64_t system) { return stored.contains(system); };
    if (systems.empty() || std::ranges::any_of(systems, is_stored)) systems.merge(stored);
    return systems;
}

// pgBackRest has no command that lists the versions which it supports.
Result<void> try_pgbackrest(const std::string& bin_dir, const std::string& work_dir) {
    const upgrade::Copy copy{0, {work_dir + "/data", bin_dir, ""}};
    auto done =
        server::prepare_work_dir(work_dir)
            .and_then([&] {
                return run_to_success(server::installed_program(
                    copy.paths.bin_dir, "initdb", {"--no-sync", "--no-locale", "--auth=reject", copy.paths.data_dir}));
            })
            .and_then([&] {
                return run_to_success(
                    program({"pgbackrest", "--no-config", "--stanza=trial", "--no-online", "--log-level-file=off",
                             "--log-level-stderr=error", "--lock-path=" + work_dir, "--repo1-type=posix",
                             "--repo1-path=" + work_dir, "--pg1-path=" + copy.paths.data_dir, "stanza-create"}));
            });
    (void)remove_tree(work_dir);
    return done;
}

void check_backup_tool(const config::Config& config, upgrade::NodeCheck& check) {
    const bool is_managed = !read_applied(config.state_dir).value_or(StoredSettings{}).settings.options.empty();
    const auto command =
        local_server(config).and_then([](const auto& server) { return query_row(server, "SHOW archive_command"); });
    const bool is_in_command = command && command->at(0).find("pgbackrest") != std::string::npos;
    if (check.bin_dir.empty() || (!is_managed && !is_in_command)) return;

    const auto works = try_pgbackrest(check.bin_dir, config.state_dir + "/backup.version");
    const auto problem = works ? "" : "pgBackRest cannot back up the new version: " + works.error().what;
    if (is_managed && !works)
        check.problems.push_back({ErrorCode::refused, problem, "install a newer pgbackrest, or run `pgcm backup off`"});
    // The site's command may run another pgBackRest, or force a version.
    if (!is_managed)
        check.warnings.push_back(works ? "archiving fails after the upgrade until you run `pgbackrest stanza-upgrade`"
                                       : problem);
}

}  // namespace

Systems own_systems(const config::Config& config, std::uint64_t present) {
    const auto systems = upgraded_systems(config);
    return systems.contains(present) ? systems : Systems{present};
}

Result<void> store_own_systems(const config::Config& config, const Systems& systems) {
    if (systems == stored_systems(config)) return {};
    return write_file(upgraded_systems_path(config), fmt::format("{}\n", fmt::join(systems, "\n")));
}

Result<void> work_on_upgrade(const config::Config& config) {
    // A rollback may remove the new copy.
    (void)store_own_systems(config, upgraded_systems(config));
    auto done = upgrade::work_on_upgrade(config);
    if (!done || read_applied(config.state_dir).value_or(StoredSettings{}).settings.is_off()) return done;
    return wake_backup_worker(config.state_dir);
}

Result<std::string> execute_upgrade_order(const config::Config& config, const std::string& order) {
    // The order may remove a copy, and with it the proof of ancestry, before the repository has learned of the upgrade.
    if (auto stored = store_own_systems(config, upgraded_systems(config)); !stored) return fail(stored.error());

    auto answer = upgrade::execute_order(config, order);
    if (!answer || read_json(order).at("order").get<std::string>() != name_of(upgrade::Order::check)) return answer;
    auto check = read_json(*answer).get<upgrade::NodeCheck>();
    check_backup_tool(config, check);
    return json_text(check);
}

}  // namespace pgcm::backup
