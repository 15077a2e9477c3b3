// rotate: new passwords and a new admin key.
#include "commands/rotate.hpp"

#include "options.hpp"

namespace pgcm::cmd {
namespace {

Result<int> rotate_secrets(const ChangeOptions& flags, const Options& options) {
    const auto config = configuration_to_change(options, true);
    if (!config) return fail(config.error());
    if (auto locked = flags.lock_cluster(*config, "rotate"); !locked) return fail(locked.error());

    const auto agree = [&](const std::string& plan) { return flags.confirm(options, plan); };
    const auto report = commands::rotate_secrets(*config, {flags.dry_run, progress(options), agree});
    if (!report) return fail(report.error());
    return tell_steps(*report, options);
}

}  // namespace

Command add_rotate(CLI::App& app, Options& options) {
    auto* command = app.add_subcommand("rotate", "Replace the passwords of pgcm's roles and the admin key");
    auto flags = std::make_shared<ChangeOptions>();
    flags->add_to(*command, true);
    return {command, [=, &options] { return rotate_secrets(*flags, options); }};
}

}  // namespace pgcm::cmd
