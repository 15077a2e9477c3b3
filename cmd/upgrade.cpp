// upgrade: to a new major version of PostgreSQL, and back.
#include <iostream>

#include "commands/parameter.hpp"
#include "exit.hpp"
#include "operation/preconditions.hpp"
#include "operation/worker_host.hpp"
#include "planned.hpp"
#include "upgrade/command.hpp"

namespace pgcm::cmd {
namespace {

struct UpgradeArguments {
    std::optional<int> to;
    std::string bin_dir;
    std::vector<std::string> settings;
    bool checks = false, rolls_back = false, finishes = false, abandons = false, never_links = false;
    ChangeOptions flags;
};

Result<upgrade::Target> upgrade_target(const UpgradeArguments& arguments) {
    if (!arguments.bin_dir.empty() && !is_absolute(arguments.bin_dir))
        return fail(ErrorCode::usage, "--bin-dir must be an absolute path");
    upgrade::Target target{arguments.to.value_or(0), arguments.bin_dir, {}};
    for (const auto& text : arguments.settings) {
        const auto setting = commands::parse_parameter(text);
        if (!setting) return fail(setting.error());
        target.settings.emplace_back(setting->name, setting->value);
    }
    return target;
}

Result<int> check_upgrade(const config::Config& config, const upgrade::Target& target,
                          const upgrade::CommandOptions& wanted, const Options& options) {
    const auto check = upgrade::check_upgrade(config, target, wanted);
    if (!check) return fail(check.error());
    return print(options.for_people() ? upgrade::check_text(*check, options.style()) : upgrade::check_json(*check),
                 check->first_problem() ? refused : done);
}

Result<int> run_upgrade(const UpgradeArguments& arguments, const Options& options) {
    const bool goes_back = arguments.rolls_back || arguments.abandons;
    if (std::ranges::count(std::array{arguments.to.has_value(), goes_back, arguments.finishes}, true) != 1)
        return fail(ErrorCode::usage, "upgrade needs one of --to, --rollback, --finish and --abandon",
                    "pgcm upgrade --to 17 --check");
    const auto target = upgrade_target(arguments);
    if (!target) return fail(target.error());
    const auto config = configuration_to_change(options, false);
    if (!config) return fail(config.error());

    const auto agree = [&](const std::string& plan) { return agree_to_plan(plan, arguments.flags, options); };
    const upgrade::CommandOptions wanted{{arguments.flags.dry_run, progress(options), agree}, !arguments.never_links};
    if (arguments.checks) return check_upgrade(*config, *target, wanted, options);

    // During an upgrade, --rollback and --abandon go to the local worker.
    if (arguments.abandons)
        return upgrade::abandon_upgrade(*config, arguments.rolls_back, wanted)
            .and_then([&](const OperationReport& report) {
                return tell(commands::CommandResult{{}, {}, "abandon the upgrade on " + config->local->str(), report},
                            options);
            });
    if (!arguments.rolls_back || !operation::is_worker_needed(config->state_dir))
        if (auto locked = arguments.flags.lock_cluster(*config, "upgrade", operation::check_no_rebuild); !locked)
            return fail(locked.error());

    const auto operation = arguments.rolls_back ? upgrade::roll_back(*config, wanted)
                           : arguments.finishes ? upgrade::finish_upgrade(*config, wanted)
                                                : upgrade::run_upgrade(*config, *target, wanted);
    auto code = tell_operation(operation, arguments.flags.dry_run, options);
    if (code && !arguments.finishes && !arguments.flags.dry_run && options.for_people() && !options.quiet)
        std::cerr
            << "Test your application and take a base backup. `pgcm upgrade --finish` then deletes the unused copy.\n";
    return code;
}

}  // namespace

Command add_upgrade(CLI::App& app, Options& options) {
    auto* command = app.add_subcommand("upgrade", "Upgrade all nodes to a new major version of PostgreSQL");
    auto arguments = std::make_shared<UpgradeArguments>();
    auto* to = command->add_option("--to", arguments->to, "The new major version, e.g. 17")->type_name("VERSION");
    command->add_flag("--check", arguments->checks, "Only report whether each node is ready")->needs(to);
    command->add_option("--bin-dir", arguments->bin_dir, "The new version's programs on every node")
        ->type_name("DIR")
        ->needs(to);
    command->add_option("--set", arguments->settings, "A setting for the new version; may be repeated")
        ->type_name("SETTING")
        ->expected(1)
        ->multi_option_policy(CLI::MultiOptionPolicy::TakeAll)
        ->needs(to);
    command->add_flag("--no-link", arguments->never_links, "Never use hard links: each node keeps its old data")
        ->needs(to);
    command->add_flag("--rollback", arguments->rolls_back,
                      "Return to the old copy, and lose the writes since the upgrade");
    command->add_flag("--finish", arguments->finishes, "Delete the unused copy on all nodes");
    command->add_flag("--abandon", arguments->abandons, "Leave an upgrade whose primary is lost; on each host");
    arguments->flags.add_to(*command, true);
    return {command, [=, &options] { return run_upgrade(*arguments, options); }};
}

}  // namespace pgcm::cmd
