// pause, maintenance and resume: of automatic failover, or of one node.
#include "commands/planned/plans.hpp"
#include "config/values.hpp"
#include "planned.hpp"

namespace pgcm::cmd {
namespace {

struct PauseArguments {
    commands::PauseRequest request;
    std::optional<std::string> node, lasts;
    ChangeOptions flags;
};

Result<int> pause_node(const config::Config& config, const PauseArguments& arguments, const Options& options) {
    const auto node = node_named(*arguments.node, config);
    if (!node) return fail(node.error());
    if (!arguments.request.ends) {
        if (!config::is_utf8(arguments.request.why)) return fail(ErrorCode::usage, "--why is not UTF-8");
        if (auto locked = arguments.flags.lock_cluster(config, "maintenance " + node->str()); !locked)
            return fail(locked.error());
        operation::BlockingCluster cluster{config};
        const auto planned = commands::plan_maintenance(cluster, *node, arguments.request.why);
        auto flags = arguments.flags;
        flags.asks = cluster.primary() == *node;  // clients notice only the switchover
        return run_planned(cluster, planned, flags, options);
    }

    commands::CommandResult resumed{{}, {}, "resume " + node->str(), {"resume", arguments.flags.dry_run, {}}};
    if (config.find(*node)->maintenance.empty()) return tell(resumed, options);
    if (auto locked = arguments.flags.lock_cluster(config, "resume " + node->str()); !locked)
        return fail(locked.error());
    const auto changed = commands::change_members(config, {.alters = {{*node, {"maintenance="}}},
                                                           .dry_run = arguments.flags.dry_run,
                                                           .progress = progress(options),
                                                           .note_values = options.note_values});
    if (!changed) return fail(changed.error());
    resumed.report.steps = changed->report.steps;
    return tell(resumed, options);
}

// `pgcm resume` without a node leaves these as they are.
void add_remaining_maintenance(OperationReport& report, const config::Config& config, const Options& options) {
    for (const auto& node : config.nodes) {
        if (node.maintenance.empty()) continue;
        report.steps.push_back(server::step_of("maintenance", "end the maintenance of " + node.name.str(),
                                               StepState::skipped,
                                               "run: pgcm resume " + shell_quoted(node.name.str())));
        if (const auto show = progress(options)) show(report.steps.back());
    }
}

Result<int> pause(const PauseArguments& arguments, const Options& options) {
    auto request = arguments.request;
    if (arguments.lasts) {
        if (arguments.node)
            return fail(ErrorCode::usage, "--for cannot be used with a node",
                        "end its maintenance with `pgcm resume NODE`");
        const auto duration = duration_of("--for", *arguments.lasts);
        if (!duration) return fail(duration.error());
        request.lasts = *duration;
    }
    const auto config = configuration_to_change(options, false);
    if (!config) return fail(config.error());
    if (arguments.node) return pause_node(*config, arguments, options);
    if (!request.ends)
        if (auto locked = arguments.flags.lock_cluster(*config, "pause"); !locked) return fail(locked.error());

    request.dry_run = arguments.flags.dry_run;
    auto result = commands::pause(*config, request);
    if (result && request.ends) add_remaining_maintenance(result->report, *config, options);
    return tell(result, options);
}

}  // namespace

Command add_pause(CLI::App& app, Options& options) {
    auto* command = app.add_subcommand("pause", "Pause automatic failover on all nodes");
    auto arguments = std::make_shared<PauseArguments>();
    command->add_option("node", arguments->node, "The same as pgcm maintenance NODE")->type_name("NODE");
    command->add_option("--why", arguments->request.why, "Reason, shown by pgcm status")->type_name("TEXT");
    command->add_option("--for", arguments->lasts, "End the pause after this time, e.g. 30m")->type_name("DURATION");
    arguments->flags.add_to(*command, true);
    return {command, [=, &options] { return pause(*arguments, options); }};
}

Command add_maintenance(CLI::App& app, Options& options) {
    auto* command = app.add_subcommand("maintenance", "Take one node out of service while failover stays on");
    auto arguments = std::make_shared<PauseArguments>();
    command->add_option("node", arguments->node, "Node name")->type_name("NODE")->required();
    command->add_option("--why", arguments->request.why, "Reason, shown by pgcm status")->type_name("TEXT");
    arguments->flags.add_to(*command, true);
    return {command, [=, &options] { return pause(*arguments, options); }};
}

Command add_resume(CLI::App& app, Options& options) {
    auto* command = app.add_subcommand("resume", "Resume automatic failover, or end the maintenance of a node");
    auto arguments = std::make_shared<PauseArguments>();
    arguments->request.ends = true;
    auto* node = command->add_option("node", arguments->node, "The node in maintenance")->type_name("NODE");
    command->add_flag("--force", arguments->request.force, "Go on without a site that may have taken over")
        ->excludes(node);
    arguments->flags.add_to(*command, false);
    return {command, [=, &options] { return pause(*arguments, options); }};
}

}  // namespace pgcm::cmd
