// dsn, config haproxy and config pgbouncer: how clients find the primary.
#include <fmt/format.h>

#include <nlohmann/json.hpp>

#include "agent/pooler/files.hpp"
#include "commands/blocking_cluster.hpp"
#include "commands/client_configuration.hpp"
#include "options.hpp"
#include "os/files.hpp"
#include "os/user.hpp"

namespace pgcm::cmd {
namespace {

using commands::DsnFormat;
using commands::DsnTarget;

Result<int> print_document(const nlohmann::ordered_json& document) {
    return print(document.dump(2, ' ', false, nlohmann::json::error_handler_t::replace));
}

struct DsnArguments {
    commands::DsnRequest request;
    DsnFormat format = DsnFormat::libpq;
    bool readers = false, poolers = false;
};

// The output is plain text in a pipe too, for "$(pgcm dsn)".
Result<int> print_dsn(DsnArguments arguments, const Options& options) {
    const auto config = options.configuration();
    if (!config) return fail(config.error());
    auto& request = arguments.request;
    request.target = arguments.readers   ? DsnTarget::readers
                     : arguments.poolers ? DsnTarget::poolers
                                         : DsnTarget::primary;

    const auto dsn = commands::client_dsn(*config, request, arguments.format);
    if (!dsn) return fail(dsn.error());
    if (!options.json) return print(*dsn);

    nlohmann::ordered_json document{{"schema", "pgcm.dsn/1"}, {"target", pgcm::name_of(request.target)}};
    for (const auto& [format, name] : enum_names<DsnFormat>)
        document[name] = commands::client_dsn(*config, request, format).value_or("");
    return print_document(document);
}

Result<int> print_haproxy(const std::string& bind, const Options& options) {
    const auto colon = bind.rfind(':');
    const auto port = postgres::parse_port(bind.substr(colon + 1));
    auto host = bind.substr(0, colon);
    std::erase_if(host, [](char c) { return c == '[' || c == ']'; });
    if (colon == std::string::npos || !port || *port == 65535 || host.find_first_of(" \t\n#") != std::string::npos)
        return fail(ErrorCode::usage, "--bind: \"" + bind + "\" is not ADDRESS:PORT", "for example '*:5000'");

    const auto config = options.configuration();
    if (!config) return fail(config.error());
    const auto text = commands::haproxy_configuration(*config, {host, *port});
    if (!text) return fail(text.error());
    if (!options.json) return print(*text);
    return print_document({{"schema", "pgcm.client_files/1"}, {"files", {{"haproxy.cfg", *text}}}});
}

struct PgbouncerArguments {
    agent::PoolerLayout layout;
    std::optional<std::string> output;
    ChangeOptions flags;
};

Result<void> check_layout(const agent::PoolerLayout& layout) {
    const auto has_control = [](const std::string& text) {
        return text.empty() || std::ranges::any_of(text, [](unsigned char c) { return c < 0x20; });
    };
    if (!is_absolute(layout.directory) || has_control(layout.directory))
        return fail(ErrorCode::usage, "--dir must be an absolute path", "for example /etc/pgbouncer");
    if (!std::ranges::all_of(layout.databases, agent::is_pooler_database_name))
        return fail(ErrorCode::usage, "--database: PgBouncer's file takes only letters, digits and _.- in a name",
                    "leave --database out: then every database is served");
    return {};
}

// Root stays root, because it may have to write into /etc.
Result<int> print_pgbouncer(const PgbouncerArguments& arguments, const Options& options) {
    if (const auto valid = check_layout(arguments.layout); !valid) return fail(valid.error());
    const auto config = options.configuration();
    if (!config) return fail(config.error());

    auto files = agent::pooler_route_files(*config, arguments.layout);
    if (!arguments.output) {
        use_server_passwords(*config);
        commands::BlockingCluster cluster{*config};
        cluster.probe();
        const auto initial = cluster.primary().value_or(config->policy.nodes.front().name);
        const auto& main = files["pgbouncer.ini"] = agent::pooler_main_file(*config->find(initial), arguments.layout);
        return options.json ? print_document({{"schema", "pgcm.client_files/1"}, {"files", files}}) : print(main);
    }

    OperationReport report{"write PgBouncer's files", arguments.flags.dry_run, {}};
    auto done = report.dry_run ? Result<void>{} : make_directories(*arguments.output, 0755);
    for (const auto& [name, text] : files) {
        const auto path = *arguments.output + "/" + name;
        if (done && !report.dry_run) done = write_file(path, text, std::nullopt, 0644);
        if (!done) return fail(done.error());
        report.steps.push_back(
            commands::step_of("write", "write " + path, report.dry_run ? StepState::planned : StepState::done, ""));
        if (const auto tell_step = progress(options)) tell_step(report.steps.back());
    }
    return tell_steps(report, options);
}

}  // namespace

Command add_dsn(CLI::App& app, Options& options) {
    auto* command = app.add_subcommand("dsn", "Print a connection string by which clients find the primary");
    auto arguments = std::make_shared<DsnArguments>();
    add_choice<DsnFormat>(*command, "--format", arguments->format,
                          {{"libpq", DsnFormat::libpq}, {"uri", DsnFormat::uri}, {"jdbc", DsnFormat::jdbc}},
                          "libpq (default), uri or jdbc")
        ->type_name("FORMAT");
    auto* readers = command->add_flag("--readers", arguments->readers, "For read-only clients, which prefer a standby");
    command->add_flag("--pooler", arguments->poolers, "Through the poolers")->excludes(readers);
    command->add_option("--dbname", arguments->request.dbname, "The application's database")->type_name("NAME");
    command->add_option("--user", arguments->request.user, "The application's role")->type_name("NAME");
    return {command, [=, &options] { return print_dsn(*arguments, options); }};
}

Command add_config_haproxy(CLI::App& config, Options& options) {
    auto* command =
        config.add_subcommand("haproxy", "Print a configuration of HAProxy for this cluster")->fallthrough();
    auto bind = std::make_shared<std::string>("*:5000");
    command->add_option("--bind", *bind, "For the primary (default: *:5000); the standbys get the next port")
        ->type_name("ADDRESS");
    return {command, [=, &options] { return print_haproxy(*bind, options); }};
}

Command add_config_pgbouncer(CLI::App& config, Options& options) {
    auto* command =
        config.add_subcommand("pgbouncer", "Print pgbouncer.ini for this cluster, or write the file of each node")
            ->fallthrough();
    auto arguments = std::make_shared<PgbouncerArguments>();
    command->add_option("--output", arguments->output, "Write the file of each node into this directory")
        ->type_name("DIR");
    command->add_option("--dir", arguments->layout.directory, "Where PgBouncer has them (default: /etc/pgbouncer)")
        ->type_name("DIR");
    command->add_option("--database", arguments->layout.databases, "Only this database; may be repeated")
        ->type_name("NAME")
        ->expected(1)
        ->multi_option_policy(CLI::MultiOptionPolicy::TakeAll);
    arguments->flags.add_to(*command, false);
    return {command, [=, &options] { return print_pgbouncer(*arguments, options); }};
}

}  // namespace pgcm::cmd
