#pragma once
// What every command takes, and how a command is made known to main.
#include <CLI/CLI.hpp>

#include "commands/commands.hpp"
#include "operation/command_lock.hpp"
#include "os/clock.hpp"
#include "output/table.hpp"

namespace pgcm::cmd {

enum class Color { automatic, always, never };

struct Options {
    std::optional<std::string> config_file;
    std::optional<std::string> instance;
    bool json = false;
    bool table = false;
    int verbosity = 0;
    bool quiet = false;
    Color color = Color::automatic;
    std::optional<std::string> timeout;
    SystemClock clock;
    mutable std::string loaded_instance;  // of the configuration that was read
    // For the audit trail; empty unless the command changes something.
    std::function<void()> before_step;
    commands::NoteValues note_values;

    // A table for people: --table, or a terminal without --json.
    bool for_people() const;
    output::Style style() const;  // colour and width of the terminal
    // The file or directory that the flags or the environment name, else the default file.
    Result<std::string> configuration_path() const;
    // The same, if it is a directory: only status and serve take one.
    std::optional<std::string> configuration_directory() const;
    // Reads the configuration; the local node must be known where `needs_local`.
    Result<config::Config> configuration(bool needs_local = false) const;
    // The same for commands that connect to servers: calls act_as_agent_user().
    Result<config::Config> configuration_to_connect(bool needs_local = false) const;
    // The same for commands that only look: --timeout stands for probe_timeout.
    Result<config::Config> configuration_to_look() const;
    // --timeout, else the fallback. Error: usage.
    Result<milliseconds> deadline(milliseconds fallback) const;
};

// Only commands that change something have these.
struct ChangeOptions {
    bool dry_run = false;
    bool yes = false;
    bool asks = false;

    void add_to(CLI::App& command, bool asks);
    // At a terminal shows the plan and asks; elsewhere --yes must be there. Error: usage or refused.
    Result<void> confirm(const Options& options, const std::string& plan) const;
    // Keeps other commands from changing the cluster until this one ends, except while confirm() waits for an answer.
    // Error: another command, a planned operation or a switchover is in progress, or `also` has failed.
    Result<void> lock_cluster(const config::Config& config, const std::string& title,
                              const operation::CommandLock::Precondition& also = {}) const;

    mutable std::shared_ptr<operation::CommandLock> held_lock{};
};

using Run = std::function<Result<int>()>;  // the exit code
struct Command {
    CLI::App* app;
    Run run;
};

Command add_probe(CLI::App& app, Options& options);
Command add_status(CLI::App& app, Options& options);
Command add_elect(CLI::App& app, Options& options);
Command add_promote(CLI::App& app, Options& options);
Command add_demote(CLI::App& app, Options& options);
Command add_follow(CLI::App& app, Options& options);
Command add_switchover(CLI::App& app, Options& options);
Command add_pause(CLI::App& app, Options& options);
Command add_maintenance(CLI::App& app, Options& options);
Command add_resume(CLI::App& app, Options& options);
Command add_sync_standby(CLI::App& app, Options& options);
Command add_watch(CLI::App& app, Options& options);
Command add_serve(CLI::App& app, Options& options);
Command add_config(CLI::App& app, Options& options);
Command add_history(CLI::App& app, Options& options);
Command add_init(CLI::App& app, Options& options);
Command add_join(CLI::App& app, Options& options);
Command add_alter(CLI::App& app, Options& options);
Command add_witness(CLI::App& app, Options& options);
Command add_remove(CLI::App& app, Options& options);
Command add_recover(CLI::App& app, Options& options);
Command add_rebuild(CLI::App& app, Options& options);
Command add_restart(CLI::App& app, Options& options);
Command add_settings(CLI::App& app, Options& options);
Command add_service(CLI::App& app, Options& options);
Command add_dsn(CLI::App& app, Options& options);
Command add_pooler(CLI::App& app, Options& options);
Command add_operation(CLI::App& app, Options& options);
Command add_upgrade(CLI::App& app, Options& options);
Command add_backup(CLI::App& app, Options& options);
Command add_restore(CLI::App& app, Options& options);
Command add_rotate(CLI::App& app, Options& options);
Command add_hand_back(CLI::App& app, Options& options);
// Parts of `pgcm config`.
Command add_config_monitor(CLI::App& config, Options& options);
Command add_config_haproxy(CLI::App& config, Options& options);
Command add_config_pgbouncer(CLI::App& config, Options& options);

// --- of commands that change something (change.cpp)

// Steps as they go: a living line at a terminal, one JSON object a step elsewhere.
commands::Progress progress(const Options& options);
// With --timeout for each step.
Result<config::Config> configuration_to_change(const Options& options, bool needs_local);
Result<int> tell(const Result<commands::CommandResult>& answer, const Options& options);
Result<int> tell_steps(const OperationReport& report, const Options& options);
// Re-clones the node, or restarts its server.
Result<int> rebuild(const std::string& node, bool restarts, const ChangeOptions& flags, const Options& options);
// The caller has locked the cluster.
Result<commands::CommandResult> run_members_change(const config::Config& config, commands::MembersRequest request,
                                                   const ChangeOptions& flags, const Options& options);
// The same with the lock and the output.
Result<int> change_members(const config::Config& config, const std::string& title, commands::MembersRequest request,
                           const ChangeOptions& flags, const Options& options);

struct WatchFlags {
    bool once = false, dry_run = false;
};
// The agent, until it is told to end.
Result<int> watch(const Options& options, const WatchFlags& flags = {});

// The processes that an agent starts. Empty: that is no such command.
std::optional<Result<int>> run_worker(std::string_view command, const std::string& config_file);
// Pauses the poolers if the local server is the primary, and leaves them to the other agents.
inline constexpr std::string_view drain_command = "internal-drain";
Result<int> drain_poolers();

// Does nothing unless the host is shutting down.
Result<int> stop_servers_at_host_shutdown(const std::string& instance);

Result<int> record_guard_stop(const std::string& state_dir, const std::string& node);

// For root only: switches to the agent's user, or at least uses the password file of the server's user.
Result<void> act_as_agent_user(const config::Config& config);
void use_server_passwords(const config::Config& config);

// For a command that takes one configuration file.
Error directory_error(const std::string& path);

// Error: usage, if the configuration has no such node. `flag` is empty for an argument.
Result<NodeName> node_named(const std::string& text, const config::Config& config, const std::string& flag = {});
// "valid names: p1, p2": for a hint.
std::string names_of(const config::Config& config, bool witnesses);

// More than nothing. Error: usage, naming the flag.
Result<milliseconds> duration_of(const std::string& flag, const std::string& text);

// An option that takes one of a few words; any other is an error that lists them.
template <class E>
CLI::Option* add_choice(CLI::App& command, const std::string& flags, E& value,
                        const std::vector<std::pair<std::string, E>>& words, const std::string& help) {
    return command.add_option_function<std::string>(
        flags,
        [&value, words, flags](const std::string& given) {
            std::string known;
            for (const auto& [word, meaning] : words) {
                if (word == given) {
                    value = meaning;
                    return;
                }
                known += (known.empty() ? "" : ", ") + word;
            }
            throw CLI::ValidationError(flags, "\"" + given + "\" is none of " + known);
        },
        help);
}

// To standard output, with a line break at its end; then the exit code. An error when it cannot be written whole.
Result<int> print(const std::string& text, int code = 0);

// CLI11's finding in our words, with the nearest name where one is near. Error: usage.
Error misspelled(const CLI::App& app, const CLI::ParseError& found);

// "libpq 15.8": those that are loaded when the program starts first, by what is there then; those that were compiled in
// then, by name.
std::vector<std::string> library_versions();

}  // namespace pgcm::cmd
