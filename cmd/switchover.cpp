// switchover: to a standby or to another site, now or at a given time.
#include "commands/planned/plans.hpp"
#include "failover/manual_checks.hpp"
#include "moment.hpp"
#include "output/units.hpp"
#include "planned.hpp"

namespace pgcm::cmd {
namespace {

struct SwitchoverArguments {
    std::optional<std::string> to, at, site;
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

// Empty: the best standby.
Result<std::optional<NodeName>> named_target(const SwitchoverArguments& arguments, const config::Config& config) {
    if (arguments.site)
        if (auto known = config::check_site_exists(config, *arguments.site); !known) return fail(known.error());
    if (!arguments.to) return std::nullopt;

    const auto target = node_named(*arguments.to, config, "--to");
    if (!target) return fail(target.error());
    const auto& node = *config.find(*target);
    if (!node.maintenance.empty())
        return fail(ErrorCode::refused, target->str() + " is in maintenance (nofailover)",
                    "pgcm resume " + shell_quoted(target->str()));
    if (arguments.site && node.site != *arguments.site)
        return fail(ErrorCode::usage, target->str() + " is not in site " + *arguments.site);
    if (node.passive && !arguments.site)
        return fail(ErrorCode::refused, target->str() + " is passive",
                    "to make its site the active one, add --site " + shell_quoted(node.site));
    return *target;
}

// Without passive members all sites are active, and an ordinary switchover is enough.
Result<NodeName> best_standby_in(const std::string& site, const config::Config& config) {
    operation::BlockingCluster cluster{config};
    auto policy = config.policy;
    for (auto& node : policy.nodes) node.nofailover = node.nofailover || node.site != site;
    if (const auto target = failover::switchover_target(cluster.probe(), State{}, policy)) return *target;
    return fail(ErrorCode::refused, "no standby in site " + site + " can take over",
                "`pgcm switchover --to NODE --dry-run` tells why");
}

Result<int> switch_over(const SwitchoverArguments& arguments, const Options& options) {
    const auto& flags = arguments.flags;
    if (arguments.cancels) return cancel_planned(flags, options, operation::OperationKind::switchover);
    if (arguments.force && !arguments.to && !arguments.site)
        return fail(ErrorCode::usage, "--force requires --to or --site", "pgcm switchover --help");

    const auto config = options.configuration_to_connect();
    if (!config) return fail(config.error());
    commands::SwitchoverOptions switchover;
    const auto lasts = options.deadline(switchover.lasts);
    if (!lasts) return fail(lasts.error());
    const auto target = named_target(arguments, *config);
    if (!target) return fail(target.error());
    switchover.to = *target;

    std::optional<WallTime> at;
    if (arguments.at) {
        if (options.timeout) return fail(ErrorCode::usage, "--timeout cannot be used with --at");
        const auto time = switchover_time(*arguments.at, options.clock.wall());
        if (!time) return fail(time.error());
        at = *time;
    }
    if (auto locked = flags.lock_cluster(*config, "switchover"); !locked) return fail(locked.error());

    if (arguments.site && config->policy.has_passive_members()) {
        operation::BlockingCluster cluster{*config};
        auto planned = commands::plan_site_switch(cluster, {*arguments.site, switchover.to}, arguments.force);
        if (planned) planned->not_before = at;
        return run_planned(cluster, planned, flags, options);
    }
    if (arguments.site && !switchover.to) {
        const auto best = best_standby_in(*arguments.site, *config);
        if (!best) return fail(best.error());
        switchover.to = *best;
    }
    if (at) {
        operation::BlockingCluster cluster{*config};
        return run_planned(cluster, commands::plan_scheduled_switchover(cluster, switchover.to, *at), flags, options);
    }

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
    auto* site = command->add_option("--site", arguments->site, "Make this site the active one")->type_name("NAME");
    auto* cancel =
        command->add_flag("--cancel", arguments->cancels, "Cancel the scheduled switchover, or that of a site")
            ->excludes(to, at, site);
    command->add_flag("--force", arguments->force, "Accept a node with a defect, or a site with a member down")
        ->excludes(at, cancel);
    arguments->flags.add_to(*command, true);
    return {command, [=, &options] { return switch_over(*arguments, options); }};
}

}  // namespace pgcm::cmd
