// switchover: now, or at a given time.
#include "commands/planned/plans.hpp"
#include "moment.hpp"
#include "output/units.hpp"
#include "planned.hpp"

namespace pgcm::cmd {
namespace {

struct SwitchoverArguments {
    std::optional<std::string> to, at;
    bool cancels = false, force = false;
    ChangeOptions flags;
};

Result<WallTime> switchover_time(const std::string& text, WallTime now) {
    const auto time = parse_future_moment(text, now);
    if (!time)
        return fail(ErrorCode::usage, "--at: could not parse \"" + text + "\"",
                    "write 02:00, \"2026-06-01 02:00+02\" or 30m; without a zone it is UTC");
    if (*time <= now)
        return fail(ErrorCode::usage, "--at: " + output::time(*time) + " has passed", "without a zone it is UTC");
    return *time;
}

Result<int> switch_over(const SwitchoverArguments& arguments, const Options& options) {
    const auto& flags = arguments.flags;
    if (arguments.cancels) return cancel_planned(flags, options, operation::OperationKind::switchover);

    const auto config = options.configuration_to_connect();
    if (!config) return fail(config.error());
    commands::SwitchoverOptions switchover;
    const auto lasts = options.deadline(switchover.lasts);
    if (!lasts) return fail(lasts.error());
    if (arguments.to) {
        const auto target = node_named(*arguments.to, *config, "--to");
        if (!target) return fail(target.error());
        if (const auto* node = config->find(*target); node != nullptr && !node->maintenance.empty())
            return fail(ErrorCode::refused, target->str() + " is in maintenance (nofailover)",
                        "pgcm resume " + shell_quoted(target->str()));
        switchover.to = *target;
    }

    if (arguments.at) {
        if (options.timeout) return fail(ErrorCode::usage, "--timeout cannot be used with --at");
        const auto time = switchover_time(*arguments.at, options.clock.wall());
        if (!time) return fail(time.error());
        if (auto locked = flags.lock_cluster(*config, "switchover"); !locked) return fail(locked.error());
        operation::BlockingCluster cluster{*config};
        return run_planned(cluster, commands::plan_scheduled_switchover(cluster, switchover.to, *time), flags, options);
    }

    if (auto locked = flags.lock_cluster(*config, "switchover"); !locked) return fail(locked.error());
    switchover.lasts = *lasts;
    switchover.dry_run = flags.dry_run;
    switchover.force = arguments.force;
    switchover.progress = progress(options);
    switchover.agree = [&](const std::string& plan) { return flags.confirm(options, plan); };
    return tell(commands::switch_over(*config, switchover), options);
}

}  // namespace

Command add_switchover(CLI::App& app, Options& options) {
    auto* command = app.add_subcommand("switchover", "Switch the primary role to a standby without data loss");
    auto arguments = std::make_shared<SwitchoverArguments>();
    auto* to = command->add_option("--to", arguments->to, "The standby to promote (default: the best candidate)")
                   ->type_name("NODE");
    auto* at = command->add_option("--at", arguments->at, "Schedule it, e.g. 02:00 (UTC) or 30m")->type_name("TIME");
    command->add_flag("--cancel", arguments->cancels, "Cancel the scheduled switchover")->excludes(to)->excludes(at);
    command->add_flag("--force", arguments->force, "Accept a node whose collations or extensions differ")
        ->needs(to)
        ->excludes(at);
    arguments->flags.add_to(*command, true);
    return {command, [=, &options] { return switch_over(*arguments, options); }};
}

}  // namespace pgcm::cmd
