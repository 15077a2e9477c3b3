// operation: shows, follows or cancels the planned operation.
#include <fmt/format.h>

#include <iostream>
#include <nlohmann/json.hpp>

#include "exit.hpp"
#include "model/json_reader.hpp"
#include "model/unfinished_operation.hpp"
#include "output/human.hpp"
#include "output/units.hpp"
#include "output/words.hpp"
#include "planned.hpp"
#include "server/operation_files.hpp"

namespace pgcm::cmd {
namespace {

using operation::PlannedOperation;

std::string state_in_words(const PlannedOperation& operation) {
    if (!operation.is_active()) return std::string{pgcm::name_of(operation.state)};
    if (operation.goal && (operation.is_cancelled || operation.goal->is_given_up))
        return "given up; the site of the primary becomes the only active one";
    if (operation.is_cancelled) return "cancelled, after its running step";
    if (operation.not_before && !operation.has_begun()) return "scheduled for " + output::time(*operation.not_before);
    return "in progress";
}

// The alert's last clause refers to this command.
std::string advice_for(const Alert& unfinished) {
    const auto words = output::words(unfinished);
    return words.substr(0, words.rfind(';'));
}

Error with_hint(Error error, std::string hint) {
    error.hint = std::move(hint);
    return error;
}

// `unfinished` names the commands for it.
Result<int> print_operation(const PlannedOperation& operation, bool dry_run, const Options& options,
                            const std::optional<Alert>& unfinished = {}) {
    if (options.for_people()) {
        const auto title = fmt::format("{}, by {}: {}", operation.title, operation.by, state_in_words(operation));
        const auto advice = unfinished ? "\n" + advice_for(*unfinished) : "";
        // A participant's record has no steps.
        const auto steps = operation.steps.empty() && unfinished
                               ? output::printable(title) + "\n"
                               : output::operation_text(title, operation.report(dry_run), {}, options.style());
        return print(steps + advice);
    }

    auto document = read_ordered_json(operation::operation_text(operation));
    for (const auto& [key, value] : unfinished.value_or(Alert{}).facts) {
        if (key == "coordinator") document[key] = std::get<std::string>(value);
        if (key == "wait" || key == "cancel" || key == "rollback" || key == "abandon")
            document["commands"][key] = std::get<std::string>(value);
    }
    return print(document.dump(2, ' ', true));
}

// This host's record needs no server, and the primary may have gone on without it.
operation::StoredOperation operation_to_show(const config::Config& config, const operation::StoredOperation& stored) {
    const auto [own, document] = server::read_recorded_operation(config.state_dir);
    const bool is_published = own && stored && stored->id == own->id && stored->is_active();
    return !own || is_published ? stored : operation::parse_operation(document);
}

Result<int> show_operation(bool waits, const Options& options) {
    const auto config = configuration_to_change(options, false);
    if (!config) return fail(config.error());
    operation::BlockingCluster cluster{*config};
    if (const auto held = unfinished_operation(cluster.probe(), config->policy.instance);
        waits && held && !cluster.primary() && !options.quiet)
        progress(options)(
            server::step_of("wait", "wait for a primary: " + output::words(*held), StepState::running, ""));
    if (waits) cluster.wait_until(config->command_timeout, [&](const View&) { return cluster.primary().has_value(); });
    const auto stored =
        cluster.primary().and_then([&](const NodeName& primary) { return cluster.read_operation(primary); });
    const auto unfinished = unfinished_operation(cluster.view(), config->policy.instance);
    if (const auto shown = operation_to_show(*config, stored.value_or(std::nullopt)); shown && !waits) {
        auto printed = print_operation(*shown, false, options, shown->is_active() ? unfinished : std::nullopt);
        return printed && !stored ? fail(with_hint(stored.error(), "pgcm status")) : printed;
    }
    if (!stored) return fail(unfinished ? with_hint(stored.error(), advice_for(*unfinished)) : stored.error());
    if (!*stored)
        return print(options.for_people() ? "no operation" : R"({"state":"none","schema":"pgcm.planned_operation/1"})");

    const auto& operation = **stored;
    if (!waits) return print_operation(operation, false, options, unfinished);
    const auto patience = operation.has_coordinator() ? no_deadline : 0ms;
    const auto ended = operation::follow_operation(cluster, operation.id, {progress(options), patience})
                           .and_then(operation::outcome_of);
    return tell_operation(ended, false, options);
}

}  // namespace

Result<int> tell_operation(const Result<PlannedOperation>& operation, bool dry_run, const Options& options) {
    if (!operation) return fail(operation.error());
    return tell(commands::CommandResult{{}, {}, operation->title, operation->report(dry_run)}, options);
}

Result<void> agree_to_plan(const std::string& plan, const ChangeOptions& flags, const Options& options) {
    if (!flags.yes && !flags.dry_run) return flags.confirm(options, plan);
    if (options.quiet) return {};
    if (options.for_people())
        std::cerr << plan << "\n";
    else
        progress(options)(server::step_of("plan", "state the consequences", StepState::done, plan));
    return {};
}

Result<int> run_planned(operation::BlockingCluster& cluster, const Result<PlannedOperation>& planned,
                        const ChangeOptions& flags, const Options& options) {
    if (!planned || planned->steps.empty()) return tell_operation(planned, flags.dry_run, options);
    if (flags.dry_run && planned->not_before) return print_operation(*planned, true, options);
    if (flags.dry_run) return tell_operation(planned, true, options);

    auto plan =
        planned->not_before ? "At " + output::time(*planned->not_before) + ", the agents will:" : "The agents will:";
    for (const auto& step : planned->steps) plan += "\n  " + output::printable(step.what);
    if (const auto agreed = flags.asks ? flags.confirm(options, plan) : Result<void>{}; !agreed)
        return fail(agreed.error());

    const auto operation = operation::run_operation(cluster, *planned, {progress(options)});
    if (operation && operation->is_active()) return print_operation(*operation, false, options);
    return tell_operation(operation, false, options);
}

Result<int> cancel_planned(const ChangeOptions& flags, const Options& options,
                           std::optional<operation::OperationKind> only_kind) {
    const auto config = configuration_to_change(options, false);
    if (!config) return fail(config.error());
    operation::BlockingCluster cluster{*config};
    const auto cancelled = operation::cancel_operation(cluster, flags.dry_run, only_kind);
    if (!cancelled) return fail(cancelled.error());
    return print_operation(*cancelled, flags.dry_run, options);
}

Command add_operation(CLI::App& app, Options& options) {
    auto* command = app.add_subcommand("operation", "Show, wait for or cancel the work that the agents carry out");
    auto waits = std::make_shared<bool>(false);
    auto cancels = std::make_shared<bool>(false);
    auto flags = std::make_shared<ChangeOptions>();
    auto* wait = command->add_flag("--wait", *waits, "Report its progress until it ends");
    command->add_flag("--cancel", *cancels, "End it after the running step")->excludes(wait);
    flags->add_to(*command, false);
    return {command,
            [=, &options] { return *cancels ? cancel_planned(*flags, options) : show_operation(*waits, options); }};
}

}  // namespace pgcm::cmd
