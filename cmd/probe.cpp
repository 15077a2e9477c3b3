#include <algorithm>

#include "monitor/observer.hpp"
#include "options.hpp"
#include "output/human.hpp"

namespace pgcm::cmd {
namespace {

struct ProbeFlags {
    std::vector<std::string> nodes;
    bool inventory = false;
};

Result<std::vector<NodeName>> named(const ProbeFlags& flags, const config::Config& config) {
    std::vector<NodeName> names;
    for (const auto& text : flags.nodes) {
        const auto name = NodeName::make(text);
        if (!name) return fail(name.error());
        const bool witness = std::ranges::contains(config.policy.witnesses, *name) || config.policy.is_passive(*name);
        if (!witness && config.find(*name) == nullptr)
            return fail(ErrorCode::usage, "\"" + text + "\" is neither a node nor a witness of " + config.path,
                        names_of(config, true));
        names.push_back(*name);
    }
    return names;
}

Result<int> run(const ProbeFlags& flags, const Options& options) {
    const auto config = options.configuration_to_look();
    if (!config) return fail(config.error());
    const auto nodes = named(flags, *config);
    if (!nodes) return fail(nodes.error());
    const auto view = monitor::look_once(*config, options.clock, flags.inventory, *nodes);
    return print(options.for_people() ? output::probe_table(view, config->policy, options.style())
                                      : output::write_view(view, output::Layout::indented));
}

}  // namespace

Command add_probe(CLI::App& app, Options& options) {
    auto* command = app.add_subcommand("probe", "Probe the nodes and print their state");
    auto flags = std::make_shared<ProbeFlags>();
    command->add_option("NODE", flags->nodes, "Only these nodes or witnesses")->type_name("");
    command->add_flag("-i,--inventory", flags->inventory,
                      "Include sizes of databases, pg_wal and replication slots (slower)");
    return {command, [flags, &options] { return run(*flags, options); }};
}

}  // namespace pgcm::cmd
