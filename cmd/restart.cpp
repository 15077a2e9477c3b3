// restart: of one server, or of all in turn.
#include "commands/planned/plans.hpp"
#include "operation/preconditions.hpp"
#include "planned.hpp"

namespace pgcm::cmd {
namespace {

struct RestartArguments {
    std::optional<std::string> node;
    bool rolling = false, pending = false;
    ChangeOptions flags;
};

Result<int> restart(const RestartArguments& arguments, const Options& options) {
    if (arguments.node.has_value() == arguments.rolling)
        return fail(ErrorCode::usage, "restart needs either a node or --rolling",
                    "pgcm restart NODE, or pgcm restart --rolling");
    if (arguments.node) return rebuild(*arguments.node, true, arguments.flags, options);

    const auto config = configuration_to_change(options, false);
    if (!config) return fail(config.error());
    if (auto locked = arguments.flags.lock_cluster(*config, "rolling restart", operation::check_no_rebuild); !locked)
        return fail(locked.error());

    operation::BlockingCluster cluster{*config};
    return run_planned(cluster, commands::plan_rolling_restart(cluster, arguments.pending), arguments.flags, options);
}

}  // namespace

Command add_restart(CLI::App& app, Options& options) {
    auto* command = app.add_subcommand("restart", "Restart the server of a node, or all servers in turn");
    auto arguments = std::make_shared<RestartArguments>();
    command->add_option("node", arguments->node, "Node name")->type_name("NODE");
    auto* rolling = command->add_flag("--rolling", arguments->rolling, "Restart each standby, then switch over");
    command->add_flag("--pending", arguments->pending, "Only the servers with a changed setting or a new binary")
        ->needs(rolling);
    arguments->flags.add_to(*command, true);
    return {command, [=, &options] { return restart(*arguments, options); }};
}

}  // namespace pgcm::cmd
