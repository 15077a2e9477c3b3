// restore: the whole cluster to a point in time, and back.
#include <iostream>

#include "backup_flags.hpp"
#include "operation/preconditions.hpp"
#include "planned.hpp"

namespace pgcm::cmd {
namespace {

struct RestoreArguments {
    TargetFlags target;
    bool undoes = false, finishes = false, abandons = false;
    ChangeOptions flags;
};

Result<int> run_restore(const RestoreArguments& arguments, const Options& options) {
    const std::array choices{arguments.target.is_given(), arguments.undoes, arguments.finishes, arguments.abandons};
    const bool needs_target = arguments.target.timeline || arguments.target.accepts_partial;
    if (std::ranges::count(choices, true) != 1 || (needs_target && !arguments.target.is_given()))
        return fail(ErrorCode::usage, "restore needs one of --to, --to-point, --undo, --finish and --abandon",
                    "pgcm restore --to \"10min ago\" --dry-run");
    const auto target = arguments.target.target(options, true);
    if (!target) return fail(target.error());
    const auto config = configuration_to_change(options, arguments.abandons);
    if (!config) return fail(config.error());

    const auto wanted = backup_options(arguments.flags, options);
    const auto tell_report = [&](const OperationReport& report) { return tell_steps(report, options); };
    if (arguments.abandons) return backup::abandon_restore(*config, wanted).and_then(tell_report);
    if (auto locked = arguments.flags.lock_cluster(*config, "restore", operation::check_no_rebuild); !locked)
        return fail(locked.error());
    if (arguments.finishes) return backup::finish_restore(*config, wanted).and_then(tell_report);

    const auto operation =
        arguments.undoes ? backup::undo_restore(*config, wanted) : backup::restore_cluster(*config, *target, wanted);
    auto code = tell_operation(operation, arguments.flags.dry_run, options);
    if (code && !arguments.flags.dry_run && options.for_people() && !options.quiet)
        std::cerr << "Check the data. `pgcm restore --finish` then deletes the kept copy.\n";
    return code;
}

}  // namespace

Command add_restore(CLI::App& app, Options& options) {
    auto* command = app.add_subcommand("restore", "Restore the whole cluster to a point in time");
    auto arguments = std::make_shared<RestoreArguments>();
    arguments->target.add_to(*command);
    command->add_flag("--undo", arguments->undoes, "Return to the data from before the restore");
    command->add_flag("--finish", arguments->finishes, "Delete the kept data on all nodes");
    command->add_flag("--abandon", arguments->abandons, "Leave a restore whose primary is lost; on each host");
    arguments->flags.add_to(*command, true);
    return {command, [=, &options] { return run_restore(*arguments, options); }};
}

}  // namespace pgcm::cmd
