// dsn, config haproxy and config pgbouncer: how clients find the primary.
#include <fmt/format.h>

#include <nlohmann/json.hpp>

#include "commands/client_configuration.hpp"
#include "commands/pooler_files.hpp"
#include "node/pooler/files.hpp"
#include "operation/blocking_cluster.hpp"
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

// "ADDRESS:PORT"; an IPv6 address may be in brackets.
std::optional<Address> parse_endpoint(const std::string& text) {
    const auto colon = text.rfind(':');
    const auto port = postgres::parse_port(text.substr(colon + 1));
    auto host = text.substr(0, colon);
    std::erase_if(host, [](char c) { return c == '[' || c == ']'; });
    if (colon == std::string::npos || !port || host.find_first_of(" \t\n#,") != std::string::npos) return std::nullopt;
    return Address{host, *port};
}

struct DsnArguments {
    commands::DsnRequest request;
    DsnFormat format = DsnFormat::libpq;
    bool readers = false, poolers = false;
    std::optional<std::string> via, tcp_timeout;
};

Result<commands::DsnRequest> dsn_request(const DsnArguments& arguments) {
    auto request = arguments.request;
    request.target = arguments.readers   ? DsnTarget::readers
                     : arguments.poolers ? DsnTarget::poolers
                                         : DsnTarget::primary;
    if (arguments.via) {
        request.via = parse_endpoint(*arguments.via);
        if (!request.via || request.via->host.empty())
            return fail(ErrorCode::usage, "--via: \"" + *arguments.via + "\" is not ADDRESS:PORT",
                        "for example 10.0.0.50:5000");
    }
    if (arguments.tcp_timeout) {
        const auto timeout = duration_of("--tcp-timeout", *arguments.tcp_timeout);
        if (!timeout) return fail(timeout.error());
        if (*timeout < 2s || *timeout > 24h) return fail(ErrorCode::usage, "--tcp-timeout must be from 2s to 24h");
        request.tcp_timeout = *timeout;
    }
    return request;
}

// The output is plain text in a pipe too, for "$(pgcm dsn)".
Result<int> print_dsn(const DsnArguments& arguments, const Options& options) {
    const auto request = dsn_request(arguments);
    if (!request) return fail(request.error());
    const auto config = options.configuration();
    if (!config) return fail(config.error());

    const auto dsn = commands::client_dsn(*config, *request, arguments.format);
    if (!dsn) return fail(dsn.error());
    if (!options.json) return print(*dsn);

    nlohmann::ordered_json document{{"schema", "pgcm.dsn/1"}, {"target", pgcm::name_of(request->target)}};
    for (const auto& [format, name] : enum_names<DsnFormat>)
        document[name] = commands::client_dsn(*config, *request, format).value_or("");
    return print_document(document);
}

Result<int> print_haproxy(const std::string& bind, const Options& options) {
    const auto address = parse_endpoint(bind);
    if (!address || address->port == 65535)
        return fail(ErrorCode::usage, "--bind: \"" + bind + "\" is not ADDRESS:PORT", "for example '*:5000'");

    const auto config = options.configuration();
    if (!config) return fail(config.error());
    const auto text = commands::haproxy_configuration(*config, *address);
    if (!text) return fail(text.error());
    if (!options.json) return print(*text);
    return print_document({{"schema", "pgcm.client_files/1"}, {"files", {{"haproxy.cfg", *text}}}});
}

struct PgbouncerArguments {
    node::PoolerLayout layout;
    std::optional<std::string> output;
    std::vector<std::string> kept;
    ChangeOptions flags;
};

Result<void> check_layout(const node::PoolerLayout& layout) {
    const auto has_control = [](const std::string& text) {
        return text.empty() || std::ranges::any_of(text, [](unsigned char c) { return c < 0x20; });
    };
    if (!is_absolute(layout.directory) || has_control(layout.directory))
        return fail(ErrorCode::usage, "--dir must be an absolute path", "for example /etc/pgbouncer");
    const auto is_name = [](const std::string& name) { return name == "*" || node::is_pooler_database_name(name); };
    if (!std::ranges::all_of(layout.databases, is_name))
        return fail(ErrorCode::usage, "--database: PgBouncer's file takes only letters, digits and _.- in a name",
                    "leave --database out: then every database is served");
    return {};
}

// What becomes of each entry of pgbouncer.ini.
std::vector<Step> entry_steps(const node::PoolerLayout& layout, const std::string& directory, StepState state) {
    if (!layout.site)
        return {server::step_of("entries", "keep the entries of pgbouncer.ini", StepState::skipped,
                                directory + " has none, so these files fit only that of `pgcm config pgbouncer`")};

    std::vector<Step> steps;
    for (const auto& entry : layout.site->following)
        steps.push_back(server::step_of("follow", "let the entry " + entry.name + " follow the primary", state, ""));
    for (const auto& [name, address, ignored] : layout.site->staying)
        steps.push_back(
            server::step_of("keep",
                            fmt::format("leave the entry {} at {}:{}", name,
                                        address.host.empty() ? "the local socket" : address.host, address.port),
                            state, ""));
    return steps;
}

// Root stays root, because it may have to write into /etc.
Result<int> write_pgbouncer_files(PgbouncerArguments arguments, const config::Config& config, const Options& options) {
    const auto& directory = *arguments.output;
    auto& layout = arguments.layout;
    const auto site = commands::read_site_entries(config, directory, layout, arguments.kept);
    if (!site) return fail(site.error());
    layout.site = *site;

    OperationReport report{"write PgBouncer's files", arguments.flags.dry_run, {}};
    const auto state = report.dry_run ? StepState::planned : StepState::done;
    const auto add_step = [&, tell_step = progress(options)](const Step& step) {
        report.steps.push_back(step);
        if (tell_step) tell_step(step);
    };
    std::ranges::for_each(entry_steps(layout, directory, state), add_step);

    auto done = report.dry_run ? Result<void>{} : make_directories(directory, 0755);
    for (const auto& [name, text] : node::pooler_route_files(config, layout)) {
        const auto path = directory + "/" + name;
        // An entry may hold a password. An existing file would keep its mode.
        const bool is_secret = text.contains("password=");
        if (done && !report.dry_run && is_secret) done = remove_file(path);
        if (done && !report.dry_run) done = write_file(path, text, std::nullopt, is_secret ? 0600 : 0644);
        if (!done) return fail(done.error());
        add_step(server::step_of("write", "write " + path, state, ""));
    }
    return tell_steps(report, options);
}

Result<int> print_pgbouncer(const PgbouncerArguments& arguments, const Options& options) {
    if (const auto valid = check_layout(arguments.layout); !valid) return fail(valid.error());
    const auto config = options.configuration();
    if (!config) return fail(config.error());
    if (arguments.output) return write_pgbouncer_files(arguments, *config, options);

    use_server_passwords(*config);
    operation::BlockingCluster cluster{*config};
    cluster.probe();
    const auto initial = cluster.primary().value_or(config->policy.nodes.front().name);
    auto files = node::pooler_route_files(*config, arguments.layout);
    const auto& main = files["pgbouncer.ini"] = node::pooler_main_file(*config->find(initial), arguments.layout);
    return options.json ? print_document({{"schema", "pgcm.client_files/1"}, {"files", files}}) : print(main);
}

}  // namespace

Command add_dsn(CLI::App& app, Options& options) {
    auto* command = app.add_subcommand("dsn", "Print a connection string by which clients find the primary");
    auto arguments = std::make_shared<DsnArguments>();
    add_choice<DsnFormat>(*command, "--format", arguments->format,
                          {{"libpq", DsnFormat::libpq},
                           {"uri", DsnFormat::uri},
                           {"jdbc", DsnFormat::jdbc},
                           {"asyncpg", DsnFormat::asyncpg}},
                          "libpq (default), uri, jdbc or asyncpg")
        ->type_name("FORMAT");
    auto* readers = command->add_flag("--readers", arguments->readers, "For read-only clients, which prefer a standby");
    command->add_flag("--pooler", arguments->poolers, "Through the poolers")->excludes(readers);
    auto* via = command->add_option("--via", arguments->via, "Through a load balancer or a virtual IP address")
                    ->type_name("ADDRESS:PORT");
    command->add_option("--site", arguments->request.site, "List the hosts of this site first")
        ->type_name("NAME")
        ->excludes(via);
    command->add_option("--tcp-timeout", arguments->tcp_timeout, "Give up on a silent server after this time")
        ->type_name("DURATION");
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
    auto* output = command->add_option("--output", arguments->output, "Write the file of each node into this directory")
                       ->type_name("DIR");
    command->add_option("--dir", arguments->layout.directory, "Where PgBouncer has them (default: /etc/pgbouncer)")
        ->type_name("DIR");
    command
        ->add_option("--database", arguments->layout.databases, "A database that follows the primary; may be repeated")
        ->type_name("NAME")
        ->expected(1)
        ->multi_option_policy(CLI::MultiOptionPolicy::TakeAll);
    command->add_option("--keep", arguments->kept, "An entry of pgbouncer.ini that stays; may be repeated")
        ->type_name("NAME")
        ->expected(1)
        ->multi_option_policy(CLI::MultiOptionPolicy::TakeAll)
        ->needs(output);
    arguments->flags.add_to(*command, false);
    return {command, [=, &options] { return print_pgbouncer(*arguments, options); }};
}

}  // namespace pgcm::cmd
