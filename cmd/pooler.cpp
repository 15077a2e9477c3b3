// pooler list, pooler add and pooler remove.
#include <nlohmann/json.hpp>

#include "commands/poolers.hpp"
#include "exit.hpp"
#include "options.hpp"
#include "output/units.hpp"

namespace pgcm::cmd {
namespace {

struct PoolerArguments {
    std::string name, conninfo, site;
    ChangeOptions flags;
};

Result<int> list_poolers(const Options& options) {
    const auto config = options.configuration_to_look();
    if (!config) return fail(config.error());

    output::Table table{{"POOLER", "CONSOLE", "POINTS AT", "MODE", "STATE"}};
    nlohmann::ordered_json document{{"schema", "pgcm.poolers/1"}, {"poolers", nlohmann::json::array()}};
    int code = done;
    for (const auto& [pooler, route, pool_mode, is_paused, problem] : commands::pooler_statuses(*config)) {
        const auto trouble = problem ? problem->what + "; " + problem->hint : "";
        const auto state = problem     ? output::Cell{output::printable(trouble), output::Paint::bad}
                           : is_paused ? output::Cell{"paused", output::Paint::warn}
                                       : output::Cell{"ready", output::Paint::good};
        table.add({output::printable(pooler.name.str()), output::printable(pooler.conninfo.masked()),
                   output::printable(route), output::printable(pool_mode), state});
        document["poolers"].push_back(
            {{"name", pooler.name.str()},
             {"conninfo", pooler.conninfo.masked()},
             {"site", pooler.site},
             {"route", route},
             {"pool_mode", pool_mode},
             {"paused", is_paused},
             {"problem", problem ? nlohmann::ordered_json(trouble) : nlohmann::ordered_json()}});
        if (problem) code = degraded;
    }
    if (!options.for_people())
        return print(document.dump(2, ' ', false, nlohmann::json::error_handler_t::replace), code);
    return print(table.empty() ? "the cluster has no pooler" : table.str(options.style()), code);
}

Result<int> change_pooler(bool adds, const PoolerArguments& arguments, const Options& options) {
    const auto config = configuration_to_change(options, false);
    if (!config) return fail(config.error());
    const auto name = NodeName::make(arguments.name);
    if (!name) return fail(name.error());
    const auto conninfo = postgres::Conninfo::parse(arguments.conninfo);
    if (!conninfo) return fail(conninfo.error());

    const config::Pooler pooler{*name, *conninfo, true, arguments.site};
    auto request = adds ? commands::request_to_add(*config, pooler, arguments.flags.dry_run)
                        : commands::request_to_remove(*config, *name);
    if (!request) return fail(request.error());
    request->dry_run = arguments.flags.dry_run;
    return change_members(*config, "pooler", *request, arguments.flags, options);
}

}  // namespace

Command add_pooler(CLI::App& app, Options& options) {
    auto* command = app.add_subcommand("pooler", "List, add or remove the PgBouncers that follow the primary");
    auto* lists = command->add_subcommand("list", "Show where each pooler points");
    auto* adds = command->add_subcommand("add", "Let the agents pause and repoint a PgBouncer");
    auto* removes = command->add_subcommand("remove", "Leave a PgBouncer alone from now on");
    auto arguments = std::make_shared<PoolerArguments>();
    for (auto* subcommand : {adds, removes}) {
        subcommand->add_option("name", arguments->name, "Pooler name")->type_name("NAME")->required();
        arguments->flags.add_to(*subcommand, false);
    }
    adds->add_option("conninfo", arguments->conninfo, "Connection string of its admin console, without a password")
        ->type_name("CONNINFO")
        ->required();
    adds->add_option("--site", arguments->site, "Its site; while that is passive, it may be unreachable")
        ->type_name("NAME");
    command->require_subcommand(0, 1);

    return {command, [=, &options]() -> Result<int> {
                if (lists->parsed()) return list_poolers(options);
                if (adds->parsed() || removes->parsed()) return change_pooler(adds->parsed(), *arguments, options);
                return fail(ErrorCode::usage, "pooler needs a subcommand: list, add or remove", "pgcm pooler --help");
            }};
}

}  // namespace pgcm::cmd
