// init and join: set up a host as a node.
#include <filesystem>
#include <iostream>

#include "backup_flags.hpp"
#include "bootstrap/set_up.hpp"
#include "config/directory.hpp"
#include "config/etcd.hpp"
#include "config/instance.hpp"
#include "exit.hpp"
#include "options.hpp"
#include "os/files.hpp"
#include "os/terminal.hpp"
#include "output/json.hpp"

namespace pgcm::cmd {
namespace {

std::string absolute(const std::string& path) {
    return without_trailing_slash(std::filesystem::absolute(path).lexically_normal().string());
}

struct SetUpFlags {
    bootstrap::SetUpRequest request;
    ChangeOptions change;

    void add_to(CLI::App& command, bool asks) {
        command.add_option("--address", request.address, "The address at which the other hosts reach this one")
            ->type_name("ADDRESS");
        command.add_option("--name", request.name, "The name of this node (default: the host name)")->type_name("NAME");
        command
            .add_option("--pgdata", request.data_dir,
                        "The server's data directory (default: that of the PostgreSQL package)")
            ->type_name("DIR");
        command.add_flag("--before-pause", request.before_pause, "Rehearse a takeover while Patroni is not paused yet");
        change.add_to(command, asks);
    }
    Result<bootstrap::SetUpRequest> complete(const Options& options) const {
        auto complete = request;
        if (!request.data_dir.empty()) complete.data_dir = absolute(request.data_dir);
        complete.instance = options.instance.value_or("");
        complete.config_file = absolute(options.instance ? config::instance_file_to_write(*options.instance)
                                                         : config::file_to_write(options.config_file));
        if (config::is_directory(complete.config_file)) return fail(directory_error(complete.config_file));
        complete.dry_run = change.dry_run;
        complete.progress = progress(options);
        return complete;
    }
};

struct InitRestoreFlags {
    bool restores = false;
    RepositoryFlags repository;
    TargetFlags target;

    void add_to(CLI::App& command, CLI::Option* adopt) {
        auto* flag = command.add_flag("--restore", restores, "Take the data from a backup repository")->excludes(adopt);
        for (const auto& options : {repository.add_to(command), target.add_to(command)})
            for (auto* option : options) option->needs(flag);
    }

    Result<bootstrap::SetUp> init(const std::string& cluster, const bootstrap::SetUpRequest& request,
                                  const Options& options) const {
        if (!restores) return bootstrap::init(cluster, request);
        const auto source = repository.request(cluster);
        if (!source) return fail(source.error());
        const auto wanted = target.target(options, false);
        if (!wanted) return fail(wanted.error());

        ChangeOptions only_shown;  // init asks once, after its own plan
        only_shown.yes = true;
        return backup::init_from_backup(cluster, request, *source, *wanted, backup_options(only_shown, options).agree);
    }
};

void add_etcd_options(CLI::App& command, config::Etcd& etcd) {
    const auto set_urls = [&etcd](const std::string& urls) { etcd.endpoints = config::split_etcd_endpoints({urls}); };
    auto* urls = command.add_option_function<std::string>("--etcd", set_urls, "Keep the lease in this etcd")
                     ->type_name("URL[,URL]");
    const auto add_file = [&](const char* flag, std::string& path, const char* description) {
        const auto set_path = [&path](const std::string& given) { path = given.empty() ? "" : absolute(given); };
        command.add_option_function<std::string>(flag, set_path, description)->type_name("FILE")->needs(urls);
    };
    add_file("--etcd-ca", etcd.ca, "The certificate authority of etcd (default: those of the system)");
    add_file("--etcd-cert", etcd.cert, "The client certificate for etcd");
    add_file("--etcd-key", etcd.key, "The key of that certificate");
    add_file("--etcd-auth-file", etcd.auth_file, "A file with user:password for etcd");
}

void print_guarantee(const output::Guarantee& guarantee, const Options& options) {
    if (options.json)
        std::cerr << output::with_guarantee(R"({"schema": "pgcm.guarantee/1"})", guarantee, output::Layout::line)
                  << "\n";
    else
        std::cerr << output::guarantee_text(guarantee, options.style());
}

Result<int> print_set_up_report(const bootstrap::SetUp& done, const Options& options) {
    if (options.for_people() || !done.guarantee) return tell_steps(done.report, options);
    const auto report = output::operation_json(done.report.operation, done.report, {}, output::Layout::line);
    return print(output::with_guarantee(report, *done.guarantee, output::Layout::indented));
}

// The line for the next host stands alone on standard output.
Result<int> tell_line(const Result<bootstrap::SetUp>& done, const Options& options) {
    if (!done) return fail(done.error());
    if (done->guarantee && !options.quiet) print_guarantee(*done->guarantee, options);
    if (!done->agent_line.empty() && !options.quiet)
        std::cerr << "\nStart the agent of this node with:\n\n" << done->agent_line << "\n";
    if (done->join_line.empty()) return print_set_up_report(*done, options);
    if (!options.quiet)
        std::cerr
            << "\nWithin an hour, run this on each standby host (it needs pgcm and the same PostgreSQL version):\n\n";
    return print(done->join_line);
}

Result<std::string> read_code() {
    if (at_terminal(Stream::input)) std::cerr << "Invitation code from pgcm init: " << std::flush;
    std::string code;
    std::getline(std::cin, code);
    if (code.size() == 32 && code.find_first_not_of("0123456789abcdef") == std::string::npos) return code;
    return fail(ErrorCode::usage, "could not read an invitation code from standard input",
                "copy the whole command that pgcm init printed");
}

// Without a host: the local server streams already, and only the list of members lacks it.
Result<int> join(const std::string& host, const SetUpFlags& flags, const Options& options) {
    if (!host.empty()) {
        const auto request = flags.complete(options);
        if (!request) return fail(request.error());
        const auto code = read_code();
        if (!code) return fail(code.error());
        return tell_line(bootstrap::join(host, *code, *request), options);
    }
    const auto config = configuration_to_change(options, true);
    if (!config) return fail(config.error());
    return change_members(*config, "join", {.adds = *config->find(*config->local), .dry_run = flags.change.dry_run},
                          flags.change, options);
}

}  // namespace

Command add_init(CLI::App& app, Options& options) {
    auto* command = app.add_subcommand("init", "Make this host's server the first node of a cluster");
    auto cluster = std::make_shared<std::optional<std::string>>();
    auto flags = std::make_shared<SetUpFlags>();
    command->add_option("--cluster", *cluster, "The name of the cluster (default: that of the instance, or main)")
        ->type_name("NAME");
    command->add_option("--http-port", flags->request.http_port, "The agents' HTTP port; they also use the next port")
        ->type_name("PORT");
    auto* adopt =
        command->add_flag("--adopt", flags->request.adopt, "Use a running server; do not create or start one");
    command->add_flag("--restart", flags->request.restart,
                      "Restart the server for new settings even if clients are connected");
    std::vector<std::pair<std::string, std::optional<config::Durability>>> durabilities;
    durabilities.reserve(enum_names<config::Durability>.size());
    for (const auto& [value, name] : enum_names<config::Durability>) durabilities.emplace_back(name, value);
    add_choice(*command, "--durability", flags->request.durability, durabilities,
               "adaptive (default), auto, strict, relaxed or async")
        ->type_name("MODE");
    add_etcd_options(*command, flags->request.etcd);
    auto restore = std::make_shared<InitRestoreFlags>();
    restore->add_to(*command, adopt);
    flags->add_to(*command, true);
    return {command, [=, &options]() -> Result<int> {
                auto request = flags->complete(options);
                if (!request) return fail(request.error());
                if (command->count("--http-port") > 0 && (request->http_port < 1024 || request->http_port > 65534))
                    return fail(ErrorCode::usage, "--http-port must be between 1024 and 65534");
                request->agree = [&](const std::string& plan) { return flags->change.confirm(options, plan); };
                const auto name = cluster->value_or(options.instance.value_or("main"));
                return tell_line(restore->init(name, *request, options), options);
            }};
}

Command add_join(CLI::App& app, Options& options) {
    auto* command = app.add_subcommand("join", "Make this host a standby of a cluster, and a member of it");
    auto host = std::make_shared<std::string>();
    auto flags = std::make_shared<SetUpFlags>();
    auto* member = command->add_option("host", *host, "The address of a member, as printed by pgcm init")
                       ->type_name("HOST[:PORT]");
    const auto is_named = [](const std::string& name) { return std::string{name.empty() ? "it is empty" : ""}; };
    auto* site = command->add_option("--site", flags->request.site, "The site of this node")
                     ->type_name("NAME")
                     ->check(is_named)
                     ->needs(member);
    command->add_flag("--passive", flags->request.is_passive, "No vote and no promotion until its site becomes active")
        ->needs(site);
    flags->add_to(*command, false);
    return {command, [=, &options] { return join(*host, *flags, options); }};
}

}  // namespace pgcm::cmd
