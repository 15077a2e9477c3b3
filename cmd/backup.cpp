// backup setup, off, now, list and drill.
#include <fmt/format.h>

#include <nlohmann/json.hpp>

#include "backup_flags.hpp"
#include "exit.hpp"
#include "os/removal.hpp"
#include "output/backup_window.hpp"
#include "output/units.hpp"

namespace pgcm::cmd {
namespace {

struct BackupArguments {
    RepositoryFlags repository;
    TargetFlags target;
    bool replaces = false, is_full = false, keeps = false, removes = false;
    std::optional<std::string> directory;
    ChangeOptions asking, direct;
};

Result<int> tell_report(const Result<OperationReport>& report, const Options& options) {
    return report.and_then([&](const OperationReport& steps) { return tell_steps(steps, options); });
}

Result<int> change_backups(bool turns_off, const BackupArguments& arguments, const Options& options) {
    const auto config = configuration_to_change(options, false);
    if (!config) return fail(config.error());
    const auto request = turns_off ? backup::RepositoryRequest{} : arguments.repository.request(config->cluster);
    if (!request) return fail(request.error());
    const auto locked = arguments.asking.lock_cluster(*config, turns_off ? "backup off" : "backup setup");
    if (!locked) return fail(locked.error());
    return tell_report(
        backup::set_up_backups(*config, *request, arguments.replaces, backup_options(arguments.asking, options)),
        options);
}

std::string backups_text(const backup::Backups& backups, const std::optional<BackupWindow>& window,
                         const std::optional<backup::Drill>& drill, const Options& options) {
    output::Table table{{"BACKUP", "TYPE", "ENDED", ">VERSION", ">TL", "END LSN", ">SIZE"}};
    for (const auto& backup : backups)
        table.add({output::printable(backup.label),
                   output::printable(backup.type) + (backup.is_damaged ? ", DAMAGED" : ""), output::time(backup.ended),
                   std::to_string(backup.version), to_string(backup.timeline), to_string(backup.end),
                   output::size(backup.bytes)});

    auto text = table.empty() ? "The repository has no backup.\n" : table.str(options.style());
    if (window) text += "\n" + output::words(*window, options.clock.wall());
    if (drill)
        text += fmt::format("\nlast drill on this host: {}; restore {}, recovery {}, amcheck {}",
                            output::time(drill->at), output::duration(drill->restore),
                            output::duration(drill->recovery), output::duration(drill->check));
    return text;
}

Result<int> list_backups(const Options& options) {
    const auto config = options.configuration_to_connect(true);
    if (!config) return fail(config.error());
    const auto backups =
        backup::local_repository(*config).and_then([](const auto& repository) { return repository->backups(); });
    if (!backups) return fail(backups.error());

    const auto window = backup_window_of(operation::BlockingCluster{*config}.probe());
    const auto drill = backup::last_drill(config->state_dir);
    if (options.for_people()) return print(backups_text(*backups, window, drill, options));

    nlohmann::ordered_json document{
        {"schema", "pgcm.backups/1"}, {"backups", nlohmann::json(*backups)}, {"window", nullptr}, {"drill", nullptr}};
    if (window) document["window"] = output::window_json(*window, options.clock.wall());
    if (drill)
        document["drill"] = {{"at", format_time(drill->at)},
                             {"target", drill->target},
                             {"restore_ms", drill->restore.count()},
                             {"recovery_ms", drill->recovery.count()},
                             {"check_ms", drill->check.count()}};
    return print(document.dump(2, ' ', false, nlohmann::json::error_handler_t::replace));
}

Result<int> back_up_now(const BackupArguments& arguments, const Options& options) {
    const auto config = configuration_to_change(options, false);
    if (!config) return fail(config.error());
    return tell_report(backup::back_up_now(*config, arguments.is_full, backup_options(arguments.direct, options)),
                       options);
}

Result<int> run_drill(const BackupArguments& arguments, const Options& options) {
    const auto target = arguments.target.target(options, !arguments.directory);
    if (!target) return fail(target.error());
    using backup::DrillKind;
    const auto kind = arguments.removes ? DrillKind::remove : arguments.keeps ? DrillKind::keep : DrillKind::check;
    const auto wanted = backup_options(arguments.direct, options);
    if (!arguments.directory) {
        const auto config = configuration_to_change(options, true);
        if (!config) return fail(config.error());
        return tell_report(backup::run_drill(*config, kind, *target, wanted), options);
    }

    const auto facts = facts_of(*arguments.directory);
    if (!facts || facts->kind != FileKind::directory)
        return fail(ErrorCode::usage, "--dir: \"" + *arguments.directory + "\" is not a directory");
    auto flags = arguments.repository;
    flags.every = "off";
    const auto request =
        arguments.removes ? backup::RepositoryRequest{} : flags.request(options.instance.value_or("main"));
    if (!request) return fail(request.error());
    return tell_report(
        backup::run_drill_in(resolved_path(*arguments.directory), request->settings, kind, *target, wanted), options);
}

void add_drill_options(CLI::App& drill, BackupArguments& arguments) {
    const auto of_target = arguments.target.add_to(drill);
    auto* keep = drill.add_flag("--keep", arguments.keeps, "Leave the copy running, to fetch data from it");
    auto* remove = drill.add_flag("--remove", arguments.removes, "Stop and remove that copy")->excludes(keep);
    for (auto* option : of_target) option->excludes(remove);
    auto* directory =
        drill.add_option("--dir", arguments.directory, "Restore there, on a host that need not be a node")
            ->type_name("DIR");
    for (auto* option : arguments.repository.add_place_to(drill)) option->needs(directory);
}

}  // namespace

Command add_backup(CLI::App& app, Options& options) {
    auto* command = app.add_subcommand("backup", "Set up archiving and backups, take one, or test a restore");
    auto arguments = std::make_shared<BackupArguments>();
    auto* setup = command->add_subcommand("setup", "Archive to a repository from all nodes, and schedule backups");
    arguments->repository.add_to(*setup);
    setup->add_flag("--replace", arguments->replaces, "Replace an archive_command that is in use");
    auto* now = command->add_subcommand("now", "Take a backup on the primary, and wait for it");
    now->add_flag("--full", arguments->is_full, "A full one, even if an incremental one is due");
    auto* list = command->add_subcommand("list", "Show the backups, and what can be restored");
    auto* drill = command->add_subcommand("drill", "Restore beside the local server, and check the result");
    add_drill_options(*drill, *arguments);
    auto* off = command->add_subcommand("off", "Stop archiving and taking backups");
    for (auto* subcommand : {setup, off}) arguments->asking.add_to(*subcommand, true);
    for (auto* subcommand : {now, drill}) arguments->direct.add_to(*subcommand, false);
    command->require_subcommand(0, 1);

    return {command, [=, &options]() -> Result<int> {
                if (setup->parsed() || off->parsed()) return change_backups(off->parsed(), *arguments, options);
                if (now->parsed()) return back_up_now(*arguments, options);
                if (list->parsed()) return list_backups(options);
                if (drill->parsed()) return run_drill(*arguments, options);
                return fail(ErrorCode::usage, "backup needs a subcommand: setup, now, list, drill or off",
                            "pgcm backup --help");
            }};
}

}  // namespace pgcm::cmd
