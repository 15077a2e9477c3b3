// alter and remove: change the membership.
#include "options.hpp"

namespace pgcm::cmd {
namespace {

Result<int> alter(const std::string& node, const std::vector<std::string>& keys, const ChangeOptions& flags,
                  const Options& options) {
    const auto config = configuration_to_change(options, false);
    if (!config) return fail(config.error());
    const auto name = NodeName::make(node);
    if (!name) return fail(name.error());
    return change_members(*config, {.alters = {{*name, keys}}, .dry_run = flags.dry_run}, flags, options);
}

Result<int> remove(const std::string& node, const ChangeOptions& flags, const Options& options) {
    const auto config = configuration_to_change(options, false);
    if (!config) return fail(config.error());
    const auto name = NodeName::make(node);
    if (!name) return fail(name.error());
    return change_members(*config, {.removes = *name, .dry_run = flags.dry_run}, flags, options);
}

}  // namespace

Command add_alter(CLI::App& app, Options& options) {
    auto* command = app.add_subcommand("alter", "Change the settings of a node, such as its priority");
    auto node = std::make_shared<std::string>();
    auto keys = std::make_shared<std::vector<std::string>>();
    auto flags = std::make_shared<ChangeOptions>();
    command->add_option("node", *node, "Node name")->type_name("NODE")->required();
    command->add_option("keys", *keys, "Keys of [[node]], e.g. priority=200")->type_name("KEY=VALUE")->required();
    flags->add_to(*command, false);
    return {command, [=, &options] { return alter(*node, *keys, *flags, options); }};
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
