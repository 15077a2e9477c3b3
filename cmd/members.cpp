// alter and remove: change the membership.
#include "commands/addresses.hpp"
#include "options.hpp"

namespace pgcm::cmd {
namespace {

Result<int> alter(const std::string& node, const std::vector<std::string>& keys, const ChangeOptions& flags,
                  const Options& options) {
    const auto config = configuration_to_change(options, false);
    if (!config) return fail(config.error());
    const auto name = NodeName::make(node);
    if (!name) return fail(name.error());
    return change_members(*config, "alter " + name->str(), {.alters = {{*name, keys}}, .dry_run = flags.dry_run}, flags,
                          options);
}

Result<int> alter_addresses(const std::vector<std::string>& addresses, const ChangeOptions& flags,
                            const Options& options) {
    const auto config = configuration_to_change(options, true);
    if (!config) return fail(config.error());
    const auto result = commands::change_addresses(*config, {addresses, flags.dry_run, progress(options)});

    const auto is_skipped = [](const Step& step) { return step.state == StepState::skipped; };
    if (result && options.for_people() && std::ranges::any_of(result->report.steps, is_skipped))
        return print("alter addresses: done on this host; now run the same command on the remaining hosts");
    return tell(result, options);
}

Result<int> remove(const std::string& node, const ChangeOptions& flags, const Options& options) {
    const auto config = configuration_to_change(options, false);
    if (!config) return fail(config.error());
    const auto name = NodeName::make(node);
    if (!name) return fail(name.error());
    return change_members(*config, "remove " + name->str(), {.removes = *name, .dry_run = flags.dry_run}, flags,
                          options);
}

}  // namespace

Command add_alter(CLI::App& app, Options& options) {
    auto* command = app.add_subcommand("alter", "Change the settings of a node, such as its priority");
    auto node = std::make_shared<std::string>();
    auto keys = std::make_shared<std::vector<std::string>>();
    auto flags = std::make_shared<ChangeOptions>();
    auto addresses = std::make_shared<std::vector<std::string>>();
    command->add_option("node", *node, "Node name")->type_name("NODE");
    command->add_option("keys", *keys, "Keys of [[node]], e.g. priority=200")->type_name("KEY=VALUE");
    command->add_option("--addresses", *addresses, "New addresses of nodes; run it on each host, needs no primary")
        ->type_name("NODE=HOST");
    flags->add_to(*command, false);

    const auto run = [=, &options]() -> Result<int> {
        if (!addresses->empty() && node->empty()) return alter_addresses(*addresses, *flags, options);
        if (addresses->empty() && !keys->empty()) return alter(*node, *keys, *flags, options);
        return fail(ErrorCode::usage, "alter needs either NODE KEY=VALUE... or --addresses NODE=HOST...",
                    "pgcm alter --help");
    };
    return {command, run};
}

Command add_remove(CLI::App& app, Options& options) {
    auto* command = app.add_subcommand("remove", "Remove a node from the cluster");
    auto node = std::make_shared<std::string>();
    auto flags = std::make_shared<ChangeOptions>();
    command->add_option("node", *node, "Node name")->type_name("NODE")->required();
    flags->add_to(*command, true);
    return {command, [=, &options] { return remove(*node, *flags, options); }};
}

}  // namespace pgcm::cmd
