// Dispatch: argv to a command, its result to an exit code.
#include <cstdio>

#include "audit.hpp"
#include "config/instance.hpp"
#include "exit.hpp"
#include "hba.hpp"
#include "model/instance_hint.hpp"
#include "model/version.hpp"
#include "options.hpp"
#include "os/guard.hpp"
#include "os/host.hpp"
#include "os/invocation.hpp"
#include "os/service.hpp"
#include "os/service_manager.hpp"
#include "output/human.hpp"
#include "output/json.hpp"
#include "server/data_directory/data_directory_child.hpp"

namespace pgcm::cmd {
namespace {

void add_global_flags(CLI::App& app, Options& options) {
    app.add_option("-c,--config", options.config_file, "Configuration file; for status and serve also a directory")
        ->type_name("FILE");
    app.add_option("-I,--instance", options.instance, "One of several clusters on this host")->type_name("NAME");
    app.add_flag("--json", options.json, "Print JSON, even at a terminal");
    app.add_flag("--table", options.table, "Print tables and text, even to a pipe");
    app.add_flag("-v,--verbose", options.verbosity, "Log more detail to standard error; may be repeated");
    app.add_flag("-q,--quiet", options.quiet, "Log only errors");
    add_choice<Color>(app, "--color", options.color,
                      {{"auto", Color::automatic}, {"always", Color::always}, {"never", Color::never}},
                      "Colour: auto, always or never")
        ->type_name("WHEN");
    app.add_option("--timeout", options.timeout, "Timeout for each node or step, e.g. 30s")->type_name("DURATION");
}

int report(Error error, const Options& options) {
    error.what = without_secrets(error.what);  // it may quote an argument, or a server's message
    const bool as_json = options.json && !options.table;
    const auto text = as_json ? output::error_json(error, output::Layout::line) + "\n" : output::error_text(error, {});
    if (!tell_log(Severity::critical, text)) std::fputs(text.c_str(), stderr);
    return exit_of(error.code);
}

Result<void> check_global_flags(const Options& options) {
    if (options.json && options.table)
        return fail(ErrorCode::usage, "--json and --table cannot be used together", "omit one of them");
    if (options.instance && options.config_file)
        return fail(ErrorCode::usage, "--config and --instance cannot be used together", "omit one of them");
    return options.instance ? config::check_instance_name(*options.instance) : Result<void>{};
}

// --config or $PGCM_CONFIG may name the file of an instance too.
Error for_instance(Error error, const Options& options) {
    error.hint = hint_for_instance(error.hint, options.instance.value_or(options.loaded_instance));
    return error;
}

// The command line was wrong, or --help or --version was asked for.
int end_of_parsing(const CLI::App& app, const CLI::ParseError& error) {
    if (error.get_exit_code() == 0) return app.exit(error);
    return report(misspelled(app, error), {});
}

std::string version_text() {
    std::string text = "pgcm " PGCM_VERSION "\ncommit " + std::string{built_commit()};
    for (const auto& library : library_versions()) text += "\n" + library;
    return text;
}

// In the order of --help.
std::vector<Command> add_commands(CLI::App& app, Options& options) {
    using Add = Command (*)(CLI::App&, Options&);
    std::vector<Command> commands;
    const auto add_group = [&](const std::string& task, const std::vector<Add>& group) {
        for (const auto add : group) commands.emplace_back(add(app, options)).app->group(task);
    };

    add_group("Set up the cluster",
              {add_init, add_join, add_witness, add_alter, add_remove, add_config, add_hand_back});
    add_group("Connect clients", {add_dsn, add_pooler, add_hba});
    add_group("Monitor", {add_status, add_history, add_elect, add_probe, add_serve});
    add_group("Plan work", {add_switchover, add_maintenance, add_pause, add_resume, add_restart, add_settings,
                            add_rotate, add_upgrade, add_operation});
    add_group("Back up and restore", {add_backup, add_restore});
    add_group("Repair", {add_rebuild, add_follow, add_demote, add_promote, add_sync_standby, add_recover});
    add_group("Run the agent", {add_watch});
    if (has_service_manager()) add_group("Run the agent", {add_service});
    return commands;
}

// `pgcm help config set` is `pgcm config set --help`. An unknown command gets its usual error.
std::vector<std::string> with_help_flag(std::vector<std::string> words, const CLI::App& app) {
    auto command = words.begin();
    for (; command != words.end() && command->starts_with('-'); ++command) {
        const auto* flag = app.get_option_no_throw(*command);
        if (flag != nullptr && flag->get_expected_min() > 0 && command + 1 != words.end()) ++command;  // its value
    }
    if (command == words.end() || *command != "help") return words;

    words.erase(words.begin(), command + 1);
    const auto is_named = [&](const CLI::App* known) { return known->get_name() == words.front(); };
    if (!words.empty() && !words.front().starts_with('-') && app.get_subcommands(is_named).empty())
        return {words.front()};
    words.insert(std::ranges::find_if(words, [](const auto& word) { return word.starts_with('-'); }), "--help");
    return words;
}

int run(int argc, char** argv) {
    CLI::App app{"Automatic failover for PostgreSQL streaming replication", "pgcm"};
    app.set_version_flag("-V,--version", version_text, "Print the version and those of the libraries, and exit");
    app.require_subcommand(0, 1);
    app.fallthrough();
    app.get_formatter()->column_width(36);
    app.footer("The options of pgcm --help are valid for every command. pgcm(1) explains the exit codes.");
    Options options;
    add_global_flags(app, options);
    const auto commands = add_commands(app, options);
    const auto words = with_help_flag({argv + 1, argv + argc}, app);
    try {
        app.parse(std::vector(words.rbegin(), words.rend()));
    } catch (const CLI::ParseError& error) {
        return end_of_parsing(app, error);
    }
    if (const auto checked = check_global_flags(options); !checked) return report(checked.error(), options);
    for (const auto& command : commands) {
        if (!command.app->parsed()) continue;
        const auto code = run_audited(command, words, options);
        return code ? *code : report(for_instance(code.error(), options), options);
    }
    return report({ErrorCode::usage, "no command specified", "pgcm --help lists the commands"}, {});
}

}  // namespace
}  // namespace pgcm::cmd

int main(int argc, char** argv) {
    pgcm::prepare_process();
    // The guard and the systemd unit have commands of their own, which are not for users.
    const std::string_view command = argc > 1 ? argv[1] : "";
    if (command == pgcm::guard_command) return pgcm::run_guard({argv + 2, static_cast<std::size_t>(argc - 2)});
    if (command == pgcm::guard_report_command && argc == 4) {
        const auto code = pgcm::cmd::record_guard_stop(argv[2], argv[3]);
        return code ? *code : pgcm::cmd::report(code.error(), {});
    }
    if (command == "internal-host-shutdown") {
        const auto code = pgcm::cmd::stop_servers_at_host_shutdown(argc > 2 ? argv[2] : "");
        return code ? *code : pgcm::cmd::report(code.error(), {});
    }
    if ((command == pgcm::cmd::store_change_command || command == pgcm::cmd::publish_change_command) && argc == 3) {
        const auto code = pgcm::cmd::record_change(argv[2], command == pgcm::cmd::publish_change_command);
        return code ? *code : pgcm::cmd::report(code.error(), {});
    }
    if (command == pgcm::cmd::drain_command) {
        const auto code = pgcm::cmd::drain_poolers();
        return code ? *code : pgcm::cmd::report(code.error(), {});
    }
    if (const auto code = argc == 3 ? pgcm::cmd::run_worker(command, argv[2]) : std::nullopt)
        return *code ? **code : pgcm::cmd::report(code->error(), {});
    return pgcm::cmd::run(argc, argv);
}
