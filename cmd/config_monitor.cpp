// config monitor: the configuration of a monitoring host, and its entry in pg_hba.conf.
#include "commands/hba.hpp"
#include "commands/monitoring_host.hpp"
#include "options.hpp"
#include "os/files.hpp"
#include "server/steps.hpp"

namespace pgcm::cmd {
namespace {

struct MonitorArguments {
    std::string file;
    std::optional<std::string> address;
    ChangeOptions flags;
};

Result<OperationReport> admit_monitor(const config::Config& config, const MonitorArguments& arguments,
                                      const Options& options) {
    const auto entry = commands::monitoring_hba_entry(config, *arguments.address);
    if (!entry) return fail(entry.error());

    commands::HbaRequest request{{false, *entry, std::nullopt}, arguments.flags.dry_run, progress(options)};
    request.agree = [&](const std::string& plan) { return arguments.flags.confirm(options, plan); };
    return commands::change_hba(config, request);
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
    const auto directory = file.find('/') == std::string::npos ? "." : parent_of(file);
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
        server::step_of("write", "write " + file, report->dry_run ? StepState::planned : StepState::done, ""));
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
    command->add_option("--address", arguments->address, "Admit this IP address or network on all nodes")
        ->type_name("ADDRESS");
    arguments->flags.add_to(*command, true);
    return {command, [=, &options] { return configure_monitor(*arguments, options); }};
}

}  // namespace pgcm::cmd
