// config monitor: the configuration of a monitoring host, and its entry in pg_hba.conf.
#include "commands/hba.hpp"
#include "commands/monitoring_host.hpp"
#include "commands/routes/host_key.hpp"
#include "options.hpp"
#include "os/files.hpp"
#include "server/steps.hpp"

namespace pgcm::cmd {
namespace {

struct MonitorArguments {
    std::string file;
    std::optional<std::string> address;
    bool follows = false;
    ChangeOptions flags;
};

Result<OperationReport> admit_monitor(const config::Config& config, const MonitorArguments& arguments,
                                      const Options& options) {
    const auto role = arguments.follows ? commands::host_role_for(*arguments.address) : "";
    const auto entry = commands::monitoring_hba_entry(config, *arguments.address, role);
    if (!entry) return fail(entry.error());

    commands::HbaRequest request{{false, *entry, std::nullopt}, arguments.flags.dry_run, progress(options)};
    request.note_values = options.note_values;
    if (arguments.follows) request.edit.position = 1;  // before an entry that rejects all others
    if (!arguments.follows || request.dry_run) {
        request.agree = [&](const std::string& plan) { return arguments.flags.confirm(options, plan); };
        return commands::change_hba(config, request);
    }

    // The role comes before its entry, or a host that was locked out would get its former key back.
    const auto plan =
        "All nodes will admit \"" + *entry + "\", and that host will learn each new password of pgcm's role.";
    const auto key = arguments.flags.lock_cluster(config, "config monitor")
                         .and_then([&] { return arguments.flags.confirm(options, plan); })
                         .and_then([&] { return commands::register_host(config, role); });
    if (!key) return fail(key.error());
    auto report = commands::change_hba(config, request);
    if (!report) return report;
    return write_file(commands::host_key_path(arguments.file), commands::host_key_text(*key)).transform([&] {
        return *report;
    });
}

// Root stays root, to write the file wherever it is wanted.
Result<int> configure_monitor(const MonitorArguments& arguments, const Options& options) {
    const auto config = options.configuration();
    if (!config) return fail(config.error());
    use_server_passwords(*config);

    const auto& file = arguments.file;
    if (file == "-" || facts_of(file, Links::themselves))
        return fail(ErrorCode::usage,
                    file == "-" ? "the file has a password, so it is not printed" : file + " exists already",
                    "name a new file");
    if (arguments.follows && facts_of(commands::host_key_path(file), Links::themselves))
        return fail(ErrorCode::usage, commands::host_key_path(file) + " exists already", "name a new file");
    const auto directory = file.contains('/') ? parent_of(file) : ".";
    if (const auto error = refusal(directory, to_write))
        return fail(ErrorCode::usage, "cannot write " + file + ": " + error.message(),
                    "name a file in another directory");
    const auto text = commands::monitoring_configuration(*config);
    if (!text) return fail(text.error());

    Result<OperationReport> report = OperationReport{"monitor", arguments.flags.dry_run, {}};
    if (arguments.address) report = admit_monitor(*config, arguments, options);
    if (!report) return fail(report.error());

    if (!report->dry_run)
        if (const auto written = write_file(file, *text); !written) return fail(written.error());
    report->steps.push_back(
        server::step_of("write", "write " + file + (arguments.follows ? " and " + commands::host_key_path(file) : ""),
                        report->dry_run ? StepState::planned : StepState::done, ""));
    if (const auto tell_step = progress(options)) tell_step(report->steps.back());
    return tell_steps(*report, options);
}

}  // namespace

Command add_config_monitor(CLI::App& config, Options& options) {
    auto* command =
        config.add_subcommand("monitor", "Write the configuration of a monitoring host, and admit that host")
            ->fallthrough();
    auto arguments = std::make_shared<MonitorArguments>();
    command->add_option("FILE", arguments->file, "A new file, which will have the password of pgcm's role")
        ->required()
        ->type_name("");
    auto* address =
        command->add_option("--address", arguments->address, "Admit this IP address or network on all nodes")
            ->type_name("ADDRESS");
    command->add_flag("--routes", arguments->follows, "Also write FILE.key, with which that host follows pgcm rotate")
        ->needs(address);
    arguments->flags.add_to(*command, true);
    return {command, [=, &options] { return configure_monitor(*arguments, options); }};
}

}  // namespace pgcm::cmd
