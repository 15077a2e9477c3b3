#include "options.hpp"

#include <cstdio>
#include <iostream>

#include "config/directory.hpp"
#include "config/instance.hpp"
#include "config/load.hpp"
#include "config/values.hpp"
#include "operation/preconditions.hpp"
#include "os/terminal.hpp"

namespace pgcm::cmd {

Error directory_error(const std::string& path) {
    return {ErrorCode::usage, path + " is a directory, and this command works on one cluster",
            "specify a file with --config, or use --instance NAME; only status and serve take a directory"};
}

bool Options::for_people() const {
    return table || (!json && at_terminal(Stream::output));
}

output::Style Options::style() const {
    const auto terminal = terminal_size();
    const auto kind = environment("TERM").value_or("dumb");
    const bool colorful = terminal && kind != "dumb" && !environment("NO_COLOR");
    return {color == Color::automatic ? colorful : color == Color::always, terminal ? terminal->columns : 0};
}

Result<std::string> Options::configuration_path() const {
    return instance ? config::find_instance_file(*instance) : config::find_file(config_file);
}

std::optional<std::string> Options::configuration_directory() const {
    const auto path = configuration_path();
    return path && config::is_directory(*path) ? std::optional{*path} : std::nullopt;
}

Result<config::Config> Options::configuration(bool needs_local) const {
    const auto path = configuration_path();
    if (!path) return fail(path.error());
    if (config::is_directory(*path)) return fail(directory_error(*path));
    auto config = config::load(*path);
    if (config) loaded_instance = config->policy.instance;
    if (!config && config.error().hint.empty()) config.error().hint = "pgcm.toml(5) describes the file";
    // It would read the membership of the default cluster, and overwrite the state of its agent.
    if (config && instance && config->local && config->state_dir == state_folder())
        return fail(ErrorCode::usage, config->path + ": an instance cannot use the default state directory",
                    "set dir = \"" + config::instance_state_dir(*instance) + "\" in [state]");
    if (config && !config->local && config->policy.members != Edition{}) {
        const std::string removed = "this host is no longer a member of the cluster";
        const auto hint =
            config::members_path(config->state_dir) + " lists the members; run `pgcm join HOST` to add this host again";
        if (needs_local) return fail(ErrorCode::refused, removed, hint);
        if (for_people() && !quiet) std::cerr << "pgcm: warning: " << removed << "; " << hint << "\n";
    }
    if (config && needs_local && !config->local)
        return fail(ErrorCode::usage, config->path + ": cluster.local is not set, and the host name matches no node",
                    "set cluster.local, or $PGCM_NODE");
    return config;
}

Result<config::Config> Options::configuration_to_connect(bool needs_local) const {
    auto config = configuration(needs_local);
    if (!config) return config;
    if (const auto switched = act_as_agent_user(*config); !switched) return fail(switched.error());
    return config;
}

Result<config::Config> Options::configuration_to_look() const {
    auto config = configuration_to_connect();
    if (!config) return config;
    const auto patience = deadline(config->policy.probe_timeout);
    if (!patience) return fail(patience.error());
    config->policy.probe_timeout = *patience;
    return config;
}

Result<milliseconds> Options::deadline(milliseconds fallback) const {
    return timeout ? duration_of("--timeout", *timeout) : fallback;
}

Result<milliseconds> duration_of(const std::string& flag, const std::string& text) {
    auto parsed = config::parse_duration(text);
    if (!parsed) return fail(ErrorCode::usage, flag + ": " + parsed.error().what, parsed.error().hint);
    if (*parsed <= milliseconds{0}) return fail(ErrorCode::usage, flag + " must be greater than zero");
    return *parsed;
}

void ChangeOptions::add_to(CLI::App& command, bool with_question) {
    asks = with_question;
    command.add_flag("-n,--dry-run", dry_run, "Show what would be done, without changing anything");
    if (asks) command.add_flag("-y,--yes", yes, "Do not prompt for confirmation");
}

Result<void> ChangeOptions::confirm(const Options& options, const std::string& plan) const {
    if (dry_run || yes) return {};
    if (!at_terminal(Stream::input) || !at_terminal(Stream::errors))
        return fail(ErrorCode::usage, "cannot prompt for confirmation without a terminal",
                    "use --yes to confirm, or --dry-run to see the steps");
    if (held_lock) held_lock->release();
    if (!options.quiet) std::cerr << plan << "\n";
    std::cerr << "Go on? [y/N] " << std::flush;
    std::string answer;
    std::getline(std::cin, answer);
    if (answer == "y" || answer == "Y" || answer == "yes") return held_lock ? held_lock->acquire() : Result<void>{};
    return fail(ErrorCode::refused, "not confirmed; nothing was changed");
}

Result<void> ChangeOptions::lock_cluster(const config::Config& config, const std::string& title,
                                         const operation::CommandLock::Precondition& also) const {
    std::vector<operation::CommandLock::Precondition> preconditions{operation::check_no_operation,
                                                                    operation::check_no_switchover};
    if (also) preconditions.push_back(also);
    held_lock = std::make_shared<operation::CommandLock>(config, title, std::move(preconditions));
    return dry_run ? held_lock->check() : held_lock->acquire();
}

Result<NodeName> node_named(const std::string& text, const config::Config& config, const std::string& flag) {
    auto name = NodeName::make(text);
    if (!name || config.find(*name) != nullptr) return name;
    return fail(ErrorCode::usage,
                flag.empty() ? text + " is not a node of the cluster"
                             : flag + ": \"" + text + "\" is not a node of the cluster",
                names_of(config, false));
}

std::string names_of(const config::Config& config, bool witnesses) {
    std::string names;
    for (const auto& node : config.nodes) names += (names.empty() ? "" : ", ") + node.name.str();
    if (witnesses)
        for (const auto& witness : config.witnesses) names += ", " + witness.name.str();
    return "valid names: " + names;
}

Result<int> print(const std::string& text, int code) {
    const std::string line = text.empty() || text.back() != '\n' ? text + "\n" : text;
    if (std::fwrite(line.data(), 1, line.size(), stdout) == line.size() && std::fflush(stdout) == 0) return code;
    return fail("could not write to standard output");
}

}  // namespace pgcm::cmd
