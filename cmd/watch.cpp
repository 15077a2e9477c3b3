#include "agent/agent.hpp"
#include "commands/routes/follower.hpp"
#include "config/load.hpp"
#include "fleet.hpp"
#include "options.hpp"
#include "os/files.hpp"
#include "os/host.hpp"
#include "os/interface_address.hpp"

namespace pgcm::cmd {
namespace {

agent::RunOptions run_options(const Options& options, const config::Config& config) {
    agent::RunOptions run;
    run.verbosity = options.quiet ? -1 : options.verbosity;
    run.reread = [path = config.path](const std::optional<config::Membership>& told) {
        return config::load(path, config::host_identity(), told);
    };
    return run;
}

Result<int> serve_routes(const CLI::App& command, const commands::RouteFiles& files, const Options& options) {
    if (command.count("--listen") + command.count("--http-config") > 0)
        return fail(ErrorCode::usage, "--routes serves no HTTP", "run a second `pgcm serve` for that");
    for (const auto& [flag, path] :
         {std::pair{"--haproxy", files.haproxy}, {"--pgbouncer", files.pgbouncer + "/pgbouncer.ini"}})
        if (command.count(flag) > 0 && !(is_absolute(path) && facts_of(path)))
            return fail(ErrorCode::usage, std::string{flag} + ": " + path + " is not the absolute path of a file");

    const auto config = options.configuration();
    if (!config) return fail(config.error());
    use_server_passwords(*config);
    commands::follow_routes(*config, files, options.quiet ? -1 : options.verbosity);
}

}  // namespace

Result<int> watch(const Options& options, const WatchFlags& flags) {
    const auto config = options.configuration(true);
    if (!config) return fail(config.error());
    // postgres.run_as asks for an agent that stays root.
    if (config->sources.given.contains("postgres.run_as") && !config->server.run_as.empty())
        use_server_passwords(*config);
    else if (const auto switched = act_as_agent_user(*config); !switched)
        return fail(switched.error());

    // The drop-in that sets this outlives network.virtual_ip.
    if (environment("PGCM_PRIVATE_CAPABILITIES")) stop_passing_on_capabilities();

    auto run = run_options(options, *config);
    run.once = flags.once;
    run.dry_run = flags.dry_run;
    run.tells = options.json;
    return agent::run(*config, run);
}

Command add_watch(CLI::App& app, Options& options) {
    auto* command = app.add_subcommand("watch", "Run the failover agent for the local node");
    auto once = std::make_shared<bool>(false);
    auto change = std::make_shared<ChangeOptions>();
    command->add_flag("--once", *once, "Run one iteration, for cron and timers");
    change->add_to(*command, false);
    return {command, [=, &options] { return watch(options, {*once, change->dry_run}); }};
}

Command add_serve(CLI::App& app, Options& options) {
    auto* command = app.add_subcommand("serve", "Publish the state of the cluster over HTTP, on a host without a node");
    auto listen = std::make_shared<std::vector<std::string>>();
    command->add_option("--listen", *listen, "Listen here instead of [serve] listen; may be repeated")
        ->type_name("ADDRESS")
        ->expected(1)
        ->multi_option_policy(CLI::MultiOptionPolicy::TakeAll);
    auto http_config = std::make_shared<std::optional<std::string>>();
    command
        ->add_option("--http-config", *http_config, "With a directory of configurations: take [serve] from this file")
        ->type_name("FILE");
    auto files = std::make_shared<commands::RouteFiles>();
    auto* routes = command->add_flag("--routes")
                       ->description("Instead of HTTP, keep this host's proxies in line with the members");
    command->add_option("--haproxy", files->haproxy, "HAProxy's file (default: /etc/haproxy/haproxy.cfg)")
        ->type_name("FILE")
        ->needs(routes);
    command->add_option("--pgbouncer", files->pgbouncer, "PgBouncer's directory (default: /etc/pgbouncer)")
        ->type_name("DIR")
        ->needs(routes);
    return {command, [=, &options]() -> Result<int> {
                if (routes->count() > 0) return serve_routes(*command, *files, options);
                if (const auto directory = options.configuration_directory())
                    return serve_directory(*directory, *listen, *http_config, options);
                if (*http_config)
                    return fail(ErrorCode::usage, "--http-config needs a directory of configurations",
                                "omit it, or specify a directory with --config");
                auto config = options.configuration();
                if (!config) return fail(config.error());
                use_server_passwords(*config);
                if (!listen->empty()) config->serve.listen = *listen;
                auto run = run_options(options, *config);
                if (!listen->empty())
                    run.reread = [reread = run.reread, listen](const std::optional<config::Membership>& told) {
                        auto fresh = reread(told);
                        if (fresh) fresh->serve.listen = *listen;
                        return fresh;
                    };
                run.acts = false;
                return agent::run(*config, run);
            }};
}

}  // namespace pgcm::cmd
