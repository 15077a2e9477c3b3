// promote, demote, follow, sync-standby, rebuild and settings.
#include <iostream>

#include "commands/commands.hpp"
#include "exit.hpp"
#include "node/hold_signal.hpp"
#include "operation/preconditions.hpp"
#include "options.hpp"
#include "os/terminal.hpp"
#include "output/human.hpp"
#include "output/json.hpp"

namespace pgcm::cmd {
namespace {

// Whether the steps are told as text while they go on, so that the end need not tell them again.
bool tells_people(const Options& options) {
    return !options.quiet && (options.table || at_terminal(Stream::errors));
}

commands::Progress step_printer(const Options& options) {
    if (options.quiet) return {};
    return [terminal = at_terminal(Stream::errors), people = tells_people(options),
            style = options.style()](const Step& step) {
        const bool goes_on = step.state == StepState::running;
        if (!people) {
            std::cerr << output::step_json(step) << "\n";
            return;
        }
        if (step.state == StepState::planned) return;  // the list at the end has them all
        if (!terminal) {                               // nothing can be overwritten there
            if (!goes_on) std::cerr << output::step_text(step, style) << "\n";
            return;
        }
        std::cerr << "\r\033[K" << output::step_text(step, style) << (goes_on ? "" : "\n") << std::flush;
    };
}

// A command that acts on the local node.
struct Change {
    commands::Request request;
    std::optional<std::string> to;
    ChangeOptions flags;
};

Result<int> carry_out(const Change& change, const Options& options) {
    const auto config = configuration_to_change(options, true);
    if (!config) return fail(config.error());
    // The primary is then stopped on purpose, and this server may run a copy that is about to be replaced.
    if (!change.request.force && node::is_held(config->state_dir, node::HoldReason::operation))
        return fail(ErrorCode::busy, "an upgrade or a restore is in progress on this node",
                    "`pgcm operation` shows how to wait for it, or to abandon it");

    auto request = change.request;
    if (change.to) {
        const auto target = node_named(*change.to, *config, "--to");
        if (!target) return fail(target.error());
        if (*target == config->local)
            return fail(ErrorCode::usage, "--to: " + target->str() + " is the local node",
                        "specify the primary, or omit --to");
        request.to = *target;
    }
    request.dry_run = change.flags.dry_run;
    request.progress = progress(options);
    if (change.flags.asks) request.agree = [&](const auto& plan) { return change.flags.confirm(options, plan); };
    return tell(commands::by_hand(*config, request), options);
}

std::shared_ptr<Change> change_of(ActionKind kind) {
    auto change = std::make_shared<Change>();
    change->request.kind = kind;
    return change;
}

void add_upstream(CLI::App& command, Change& change) {
    command.add_option("--to", change.to, "The primary to follow; needed only if there is more than one")
        ->type_name("NODE");
}

Result<int> settings(commands::SettingsRequest request, const ChangeOptions& flags, const Options& options) {
    const auto config = configuration_to_change(options, false);
    if (!config) return fail(config.error());
    if (!request.changes.empty() || !request.resets.empty())
        if (auto locked = flags.lock_cluster(*config, "settings"); !locked) return fail(locked.error());

    request.dry_run = flags.dry_run;
    request.progress = progress(options);
    request.agree = [&](const std::string& plan) { return flags.confirm(options, plan); };
    request.note_values = options.note_values;
    request.lock_again = [&] { return flags.held_lock->acquire(); };
    const auto done = commands::settings(*config, request);
    if (!done) return fail(done.error());
    if (request.dry_run) return tell_steps(done->report, options);
    return print(options.for_people() ? output::settings_table(done->nodes, done->rows, options.style())
                                      : output::settings_json(done->nodes, done->rows, output::Layout::indented),
                 0);
}

}  // namespace

commands::Progress progress(const Options& options) {
    if (!options.before_step) return step_printer(options);
    return [before_step = options.before_step, print_step = step_printer(options)](const Step& step) {
        if (step.state == StepState::running) before_step();
        if (print_step) print_step(step);
    };
}

Result<config::Config> configuration_to_change(const Options& options, bool needs_local) {
    auto config = options.configuration_to_connect(needs_local);
    if (!config) return config;
    const auto timeout = options.deadline(config->command_timeout);
    if (!timeout) return fail(timeout.error());
    config->command_timeout = *timeout;
    return config;
}

Result<int> tell(const Result<commands::CommandResult>& answer, const Options& options) {
    if (!answer) return fail(answer.error());
    const auto& [view, reasons, action, report] = *answer;
    const bool seen = tells_people(options) && !report.dry_run && !report.steps.empty() && reasons.empty();
    if (options.for_people() && seen) return print(action + ": done\n", 0);
    return print(options.for_people() ? output::operation_text(action, report, reasons, options.style())
                                      : output::operation_json(action, report, reasons, output::Layout::indented),
                 0);
}

Result<int> tell_steps(const OperationReport& report, const Options& options) {
    return tell(commands::CommandResult{{}, {}, report.operation, report}, options);
}

Result<commands::CommandResult> run_members_change(const config::Config& config, commands::MembersRequest request,
                                                   const ChangeOptions& flags, const Options& options) {
    request.note_values = options.note_values;
    request.progress = progress(options);
    request.agree = [&](const std::string& plan) -> Result<void> {
        if (flags.asks) return flags.confirm(options, plan);

        // The lines after the summary say how the guarantee changes.
        if (const auto end = plan.find('\n'); end != std::string::npos && options.for_people() && !options.quiet)
            std::cerr << plan.substr(end + 1) << "\n";
        return {};
    };
    return commands::change_members(config, request);
}

Result<int> change_members(const config::Config& config, const std::string& title, commands::MembersRequest request,
                           const ChangeOptions& flags, const Options& options) {
    if (auto locked = flags.lock_cluster(config, title); !locked) return fail(locked.error());
    return tell(run_members_change(config, std::move(request), flags, options), options);
}

Result<int> rebuild(const std::string& node, bool restarts, const ChangeOptions& flags, const Options& options) {
    const auto config = configuration_to_change(options, false);
    if (!config) return fail(config.error());
    const auto name = node_named(node, *config);
    if (!name) return fail(name.error());
    const auto title = (restarts ? "restart " : "rebuild ") + name->str();
    if (auto locked = flags.lock_cluster(*config, title, operation::check_no_rebuild); !locked)
        return fail(locked.error());

    commands::RebuildOptions wanted{*name, restarts, flags.dry_run, progress(options), {}};
    wanted.agree = [&](const std::string& plan) { return flags.confirm(options, plan); };
    return tell(commands::rebuild(*config, wanted), options);
}

Command add_promote(CLI::App& app, Options& options) {
    auto* command = app.add_subcommand("promote", "Promote the local standby if the safety checks pass");
    auto change = change_of(ActionKind::promote);
    auto& request = change->request;
    auto* force = command->add_flag("--force", request.force, "Override failed safety checks, and list them");
    command->add_option("--why", request.why, "Reason for --force, recorded in the history")
        ->type_name("TEXT")
        ->needs(force);
    change->flags.add_to(*command, true);
    return {command, [=, &options] { return carry_out(*change, options); }};
}

Command add_demote(CLI::App& app, Options& options) {
    auto* command = app.add_subcommand("demote", "Turn the local server into a standby of the primary");
    auto change = change_of(ActionKind::rejoin);
    add_upstream(*command, *change);
    add_choice<server::Method>(*command, "--method", change->request.method,
                               {{"auto", server::Method::automatic},
                                {"rewind", server::Method::rewind},
                                {"basebackup", server::Method::basebackup},
                                {"pgbackrest", server::Method::pgbackrest},
                                {"barman", server::Method::barman}},
                               "auto (uses rejoin.methods), rewind, basebackup, pgbackrest or barman")
        ->type_name("METHOD");
    change->flags.add_to(*command, true);
    return {command, [=, &options] { return carry_out(*change, options); }};
}

Command add_follow(CLI::App& app, Options& options) {
    auto* command = app.add_subcommand("follow", "Point the local standby at the primary");
    auto change = change_of(ActionKind::follow);
    add_upstream(*command, *change);
    change->flags.add_to(*command, false);
    return {command, [=, &options] { return carry_out(*change, options); }};
}

Command add_sync_standby(CLI::App& app, Options& options) {
    auto* command =
        app.add_subcommand("sync-standby", "Compute synchronous_standby_names for the local primary and set it");
    auto change = change_of(ActionKind::set_sync_names);
    change->flags.add_to(*command, false);
    return {command, [=, &options] { return carry_out(*change, options); }};
}

Command add_rebuild(CLI::App& app, Options& options) {
    auto* command = app.add_subcommand("rebuild", "Re-clone a standby from the primary");
    auto node = std::make_shared<std::string>();
    auto flags = std::make_shared<ChangeOptions>();
    command->add_option("node", *node, "Node name")->type_name("NODE")->required();
    flags->add_to(*command, true);
    return {command, [=, &options] { return rebuild(*node, false, *flags, options); }};
}

Command add_settings(CLI::App& app, Options& options) {
    auto* command = app.add_subcommand("settings", "Compare the settings of all servers, or change them everywhere");
    auto request = std::make_shared<commands::SettingsRequest>();
    auto flags = std::make_shared<ChangeOptions>();
    command->add_option("changes", request->changes, "Parameters to set on all nodes")->type_name("SETTING=VALUE");
    command->add_option("--reset", request->resets, "Remove a parameter that ALTER SYSTEM has set; may be repeated")
        ->type_name("SETTING")
        ->expected(1)
        ->allow_extra_args(false)
        ->multi_option_policy(CLI::MultiOptionPolicy::TakeAll);
    command->add_flag("--restart", request->restarts, "Follow with a rolling restart if a parameter requires it");
    flags->add_to(*command, true);
    return {command, [=, &options] { return settings(*request, *flags, options); }};
}

}  // namespace pgcm::cmd
