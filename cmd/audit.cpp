#include "audit.hpp"

#include <iostream>

#include "commands/change_log.hpp"
#include "node/cipher.hpp"
#include "os/host.hpp"
#include "os/process.hpp"
#include "output/changes.hpp"

namespace pgcm::cmd {
namespace {

constexpr milliseconds start_record_timeout = 3s, end_record_timeout = 10s;

const CLI::App& innermost(const CLI::App& command) {
    return command.get_subcommands().empty() ? command : innermost(*command.get_subcommands().front());
}

// Every command that can change something has --dry-run, so a new one is recorded unless it is listed here.
bool changes_cluster(const CLI::App& command) {
    const auto& name = command.get_name();
    const auto* dry_run = command.get_option_no_throw("--dry-run");
    if (dry_run == nullptr || dry_run->count() > 0) return false;

    if (name == "settings") return command.count("changes") + command.count("--reset") > 0;
    if (name == "operation") return command.count("--cancel") > 0;
    if (name == "upgrade") return command.count("--check") == 0;
    return name != "watch" && name != "pgbouncer" && name != "drill";
}

// They run while servers are lost, and nothing may come between their checks and their steps. Timers repeat some.
bool is_repair(const std::string& name) {
    return name == "promote" || name == "demote" || name == "follow" || name == "sync-standby" || name == "recover";
}

class Audit {
  public:
    Audit(const std::vector<std::string>& words, bool repairs, const Options& options)
        : words_(words),
          repairs_(repairs),
          options_(options),
          config_file_(options.configuration_path()),
          record_{.id = node::random_secret(),
                  .at = options.clock.wall(),
                  .host = host_name(),
                  .user = environment("SUDO_USER").value_or(is_superuser() ? "root" : user_name()),
                  .command = ""} {}

    void note(const ValueChanges& values) { record_.values.insert(record_.values.end(), values.begin(), values.end()); }

    void begin() {
        if (!std::exchange(has_begun_, true))
            (void)write(repairs_ ? store_change_command : publish_change_command, start_record_timeout);
    }

    // What fails before its first step has changed nothing.
    void end(const Result<int>& code) {
        const bool is_done = code && *code == 0;
        if (!has_begun_ && (!is_done || repairs_)) return;

        record_.result = is_done ? ChangeResult::done : ChangeResult::failed;
        if (!code) record_.error = code.error().what;
        const auto written = write(publish_change_command, end_record_timeout);
        if (!written && is_done && options_.for_people() && !options_.quiet)
            std::cerr << "pgcm: warning: the history of the other nodes may lack this change: " << written.error().what
                      << "\n";
    }

  private:
    Result<void> write(std::string_view command, milliseconds timeout) const {
        const auto file = config_file_ ? config_file_ : options_.configuration_path();  // init and join create it
        if (!file) return fail(file.error());

        auto child = program({own_program(), std::string{command}, *file});
        child.input = output::write_change(commands::with_masked_command(record_, words_)) + "\n";
        child.timeout = timeout;
        const auto problem = output_of(child);
        if (!problem) return fail(problem.error());
        if (!problem->empty()) return fail(problem->substr(0, problem->find('\n')));
        return {};
    }

    const std::vector<std::string>& words_;
    const bool repairs_;
    const Options& options_;
    const Result<std::string> config_file_;  // as found before root became another user
    ChangeRecord record_;
    bool has_begun_ = false;
};

}  // namespace

Result<int> run_audited(const Command& command, const std::vector<std::string>& words, Options& options) {
    const auto& name = command.app->get_name();
    if (!changes_cluster(innermost(*command.app)) || name == "service" ||
        environment(commands::nested_command_variable))
        return command.run();

    const auto audit = std::make_shared<Audit>(words, is_repair(name), options);
    options.before_step = [audit] { audit->begin(); };
    options.note_values = [audit](const ValueChanges& values) { audit->note(values); };
    auto code = command.run();
    audit->end(code);
    return code;
}

// Prints why it has failed.
Result<int> record_change(const std::string& config_file, bool publishes) {
    std::string line;
    std::getline(std::cin, line);
    auto change = output::read_change(line);
    if (!change) return fail(ErrorCode::usage, "could not read a record from standard input");

    Options options;
    options.config_file = config_file;
    const auto config = options.configuration_to_connect();
    if (!config) return print(config.error().what);
    if (config->local) change->node = config->local->str();

    auto written = commands::store_change(*config, *change);
    if (publishes) written = commands::publish_changes(*config, *change);
    return written ? Result<int>{0} : print(written.error().what);
}

}  // namespace pgcm::cmd
