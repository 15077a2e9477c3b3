#include <algorithm>
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/io_context.hpp>
#include <iostream>

#include "config/init.hpp"
#include "config/load.hpp"
#include "config/patroni/import.hpp"
#include "config/subcommands.hpp"
#include "config_set.hpp"
#include "exit.hpp"
#include "input.hpp"
#include "model/instance_hint.hpp"
#include "options.hpp"
#include "os/files.hpp"
#include "os/host.hpp"
#include "os/user.hpp"
#include "preflight/checkup.hpp"
#include "preflight/findings.hpp"

namespace pgcm::cmd {
namespace {

Result<int> check(bool offline, const Options& options) {
    const auto config = options.configuration_to_look();
    if (!config) return fail(config.error());
    auto findings = config::check(*config);
    if (!offline)
        for (const auto& result : preflight::check_up(*config, options.clock))
            findings.push_back(preflight::told(result));
    std::stable_sort(findings.begin(), findings.end(),
                     [](const Finding& a, const Finding& b) { return a.severity > b.severity; });
    for (auto& finding : findings) finding.remedy = hint_for_instance(finding.remedy, config->policy.instance);
    const bool critical = !findings.empty() && findings.front().severity == Severity::critical;
    return print(options.for_people()
                     ? preflight::findings_text(config->path, !offline, findings, options.style())
                     : preflight::findings_json(config->path, !offline, findings, output::Layout::indented),
                 critical ? usage : done);
}

Result<int> show(const Options& options) {
    const auto config = options.configuration();
    if (!config) return fail(config.error());
    if (const auto problem = config::membership_problem(*config); problem && !options.quiet)
        std::cerr << "pgcm: warning: " << *problem << "\n";

    const auto& edition = config->policy.members;
    const auto remark = edition == Edition{}
                            ? ""
                            : "# The cluster keeps the list of its nodes and witnesses itself. This is the list " +
                                  to_string(edition) + ".\n";
    const auto comments = options.for_people() ? config::Comments::beside : config::Comments::above;
    return print(options.json ? config::show_json(*config) : remark + config::show_with_sources(*config, comments));
}

Result<config::Imported> convert(const std::vector<std::string>& paths) {
    namespace patroni = config::patroni;
    if (std::ranges::count(paths, "-") > 1)
        return fail(ErrorCode::usage, "standard input can be read only once", "save the other input to a file");

    constexpr std::size_t max_megabytes = 1;
    std::vector<patroni::InputFile> files;
    for (const auto& path : paths) {
        auto text = read_text(path, max_megabytes);
        if (!text) return fail(text.error());
        files.push_back({input_name(path), std::move(*text)});
    }
    if (files.size() == 1 && !patroni::is_patroni_file(files.front()))
        return config::import_ini(files.front().text, paths.front());
    if (const auto other = std::ranges::find_if_not(files, patroni::is_patroni_file); other != files.end())
        return fail(ErrorCode::usage, other->name + " is neither YAML nor JSON",
                    "specify one config.ini, or only files of Patroni");

    patroni::ImportingHost host{config::host_identity().hostname};
    if (const auto postgres = account_of("postgres"))  // empty for that user itself
        host.postgres_home = *postgres ? (*postgres)->home : environment("HOME").value_or(host.postgres_home);
    return patroni::import_files(files, host);
}

Result<int> import(const std::vector<std::string>& paths, const Options& options) {
    const auto imported = convert(paths);
    if (!imported) return fail(imported.error());
    if (!options.quiet)
        for (const auto& warning : imported->warnings) std::cerr << "pgcm: warning: " << warning << "\n";
    return print(imported->toml);
}

// Asks the local server, and the primary by the same means.
Result<int> init(const std::string& conninfo, const Options& options) {
    // Under sudo, peer authentication would look for a role named root.
    if (is_superuser() && conninfo.empty() && !environment("PGUSER") && user_number("postgres"))
        if (const auto switched = switch_user("postgres"); !switched) return fail(switched.error());

    const auto local = postgres::Conninfo::parse(conninfo);
    if (!local) return fail(local.error());
    const auto timeout = options.deadline(std::chrono::seconds{5});
    if (!timeout) return fail(timeout.error());
    boost::asio::io_context io{1};
    postgres::Resolver resolver;
    std::optional<Result<config::Found>> found;
    boost::asio::co_spawn(io, config::find_cluster(resolver, *local, config::host_identity().hostname, *timeout),
                          [&](const std::exception_ptr& bug, Result<config::Found> answer) {
                              if (bug) std::rethrow_exception(bug);
                              found = std::move(answer);
                          });
    io.run();
    if (!*found) return fail(found->error());
    if (!options.quiet)
        for (const auto& gap : (*found)->gaps) std::cerr << "pgcm: not found: " << gap << "\n";
    return print(config::initial_config(**found));
}

}  // namespace

Command add_config(CLI::App& app, Options& options) {
    auto* command = app.add_subcommand("config", "Check, show, change, import or generate the configuration");
    auto* checks = command->add_subcommand("check", "Report what would make the next failover fail, with fixes");
    auto* shows = command->add_subcommand("show", "Print the effective configuration and its sources, secrets masked");
    const auto sets = add_config_set(*command, options);
    const auto unsets = add_config_unset(*command, options);
    auto* imports = command->add_subcommand("import", "Convert the configuration of Patroni or pgClusterMonitor");
    auto* inits = command->add_subcommand("init", "Print a configuration for the cluster that already runs");
    const auto monitor = add_config_monitor(*command, options);
    const auto haproxy = add_config_haproxy(*command, options);
    const auto pgbouncer = add_config_pgbouncer(*command, options);
    for (auto* part : {checks, shows, imports, inits}) part->fallthrough();
    auto offline = std::make_shared<bool>(false);
    checks->add_flag("--offline", *offline, "Check only the file and this host; connect to no server");
    auto conninfo = std::make_shared<std::string>();
    inits->add_option("CONNINFO", *conninfo, "Connection string of the local server; libpq's defaults apply")
        ->type_name("");
    auto paths = std::make_shared<std::vector<std::string>>();
    imports->add_option("FILE", *paths, "Patroni's files, or a config.ini; - is standard input")
        ->required()
        ->type_name("");
    return {command, [=, &options]() -> Result<int> {
                if (checks->parsed()) return check(*offline, options);
                if (shows->parsed()) return show(options);
                if (sets.app->parsed()) return sets.run();
                if (unsets.app->parsed()) return unsets.run();
                if (haproxy.app->parsed()) return haproxy.run();
                if (pgbouncer.app->parsed()) return pgbouncer.run();
                if (monitor.app->parsed()) return monitor.run();
                if (imports->parsed()) return import(*paths, options);
                if (inits->parsed()) return init(*conninfo, options);
                return fail(ErrorCode::usage, "pgcm config requires a subcommand",
                            "pgcm config check, show, set KEY=VALUE, unset KEY, import FILE, init, monitor FILE, "
                            "haproxy or pgbouncer");
            }};
}

}  // namespace pgcm::cmd
