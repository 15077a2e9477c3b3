// service: pgcm under the service manager of the system, where that is no systemd.
#include "os/service.hpp"

#include <filesystem>

#include "config/lookup.hpp"
#include "exit.hpp"
#include "options.hpp"
#include "os/host_shutdown.hpp"
#include "os/service_manager.hpp"
#include "server/shutdown.hpp"

namespace pgcm::cmd {
namespace {

// The service starts in another folder, and as another user.
Result<std::vector<std::string>> words_of_service(const std::string& name, const Options& options) {
    const auto config = options.configuration(true);
    if (!config) return fail(config.error());
    std::error_code error;
    const auto file = std::filesystem::absolute(config->path, error);
    return std::vector<std::string>{"service", "run", "--name", name, "--config", file.string()};
}

// The server outlives the agent, except when the host shuts down.
Result<int> watch_as_service(const Options& options) {
    // Read now, because the file may be invalid by then.
    const auto config = options.configuration(true);
    if (!config) return fail(config.error());

    auto ended = watch(options);
    if (!config->server.managed || !host_is_shutting_down().value_or(false)) return ended;

    const auto stopped = server::stop_with_host({ServedDirectory{config->server.data_dir}}, options.clock);
    if (!stopped) return fail(stopped.error());
    return ended;
}

int exit_of_agent(const Result<int>& ended) {
    if (!ended) tell_log(Severity::critical, "error  " + ended.error().what);
    return ended ? *ended : exit_of(ended.error().code);
}

}  // namespace

Command add_service(CLI::App& app, Options& options) {
    auto* command = app.add_subcommand("service", "Run the agent as a Windows service");
    auto name = std::make_shared<std::string>("pgcm");
    command->add_option("--name", *name, "Service name, for several nodes on one host")->type_name("NAME");
    command->require_subcommand(1);
    const auto add = [&](const char* word, const char* help) { return command->add_subcommand(word, help); };
    const auto* install = add("install", "Register the service, to start at boot and restart after a failure");
    const auto* start = add("start", "Start the service");
    const auto* stop = add("stop", "Stop the service; a primary is fenced when its lease expires");
    const auto* remove = add("remove", "Stop and unregister the service");
    add("run", "Called by Windows")->group("");
    return {command, [=, &options]() -> Result<int> {
                Result<void> did;
                if (install->parsed()) {
                    const auto words = words_of_service(*name, options);
                    if (!words) return fail(words.error());
                    did = install_service(*name, *words);
                } else if (start->parsed()) {
                    did = start_service(*name);
                } else if (stop->parsed()) {
                    did = stop_service(*name);
                } else if (remove->parsed()) {
                    did = remove_service(*name);
                } else {
                    return run_service(*name, [&] { return exit_of_agent(watch_as_service(options)); });
                }
                if (!did) return fail(did.error());
                return done;
            }};
}

}  // namespace pgcm::cmd
