// witness add and witness remove.
#include "options.hpp"

namespace pgcm::cmd {
namespace {

struct WitnessArguments {
    std::string name;
    std::string conninfo, site;
    ChangeOptions flags;
};

Result<int> change_witness(bool adds, const WitnessArguments& arguments, const Options& options) {
    const auto config = configuration_to_change(options, false);
    if (!config) return fail(config.error());
    const auto name = NodeName::make(arguments.name);
    if (!name) return fail(name.error());

    auto flags = arguments.flags;
    flags.asks = !adds;
    if (!adds)
        return change_members(*config, "witness remove", {.removes_witness = *name, .dry_run = flags.dry_run}, flags,
                              options);

    auto conninfo = postgres::Conninfo::parse(arguments.conninfo);
    if (!conninfo) return fail(conninfo.error());
    if (const auto user = config->nodes.front().conninfo.get("user")) conninfo->set_default("user", *user);
    const config::Witness witness{*name, *conninfo, arguments.site};
    return change_members(*config, "witness add", {.adds_witness = witness, .dry_run = flags.dry_run}, flags, options);
}

}  // namespace

Command add_witness(CLI::App& app, Options& options) {
    auto* command = app.add_subcommand("witness", "Add or remove a server that only votes");
    auto* adds = command->add_subcommand("add", "Add a witness, after testing the login of every agent");
    auto* removes = command->add_subcommand("remove", "Remove a witness, which may be lost");
    auto arguments = std::make_shared<WitnessArguments>();
    for (auto* subcommand : {adds, removes}) {
        subcommand->add_option("name", arguments->name, "Witness name")->type_name("NAME")->required();
        arguments->flags.add_to(*subcommand, subcommand == removes);
    }
    adds->add_option("conninfo", arguments->conninfo, "Connection string, without a password")
        ->type_name("CONNINFO")
        ->required();
    adds->add_option("--site", arguments->site, "Its site; it votes only while that is the active one")
        ->type_name("NAME");
    command->require_subcommand(0, 1);

    return {command, [=, &options]() -> Result<int> {
                if (adds->parsed() || removes->parsed()) return change_witness(adds->parsed(), *arguments, options);
                return fail(ErrorCode::usage, "witness needs a subcommand: add or remove", "pgcm witness --help");
            }};
}

}  // namespace pgcm::cmd
