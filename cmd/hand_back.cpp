// hand-back: return this host's server to the system.
#include "bootstrap/hand_back.hpp"

#include <filesystem>

#include "agent/data_directory_lock.hpp"
#include "agent/slot_keeper.hpp"
#include "config/load.hpp"
#include "operation/blocking_cluster.hpp"
#include "options.hpp"
#include "os/files.hpp"

namespace pgcm::cmd {
namespace {

std::vector<std::string> slot_copies_of(const config::Config& config) {
    const auto ledger = read_file(agent::slot_ledger_path(config)).value_or(std::nullopt);
    std::vector<std::string> slots;
    for (const auto& [name, history] : agent::parse_slot_ledger(ledger.value_or("")))
        if (history.origin == agent::SlotOrigin::member || history.origin == agent::SlotOrigin::copy)
            slots.push_back(name);
    return slots;
}

std::optional<HealthCheckers> local_checkers(const config::Config& config) {
    const auto view = operation::BlockingCluster{config}.probe();
    const auto* local = view.find(*config.local);
    if (local != nullptr && local->reach != Reach::accepting) return std::nullopt;
    return health_checkers_of(*config.local, view);
}

// The state directory of an instance may have any name, and the default service may belong to another cluster.
std::string instance_to_stop(const config::Config& config, const Options& options) {
    if (options.instance) return *options.instance;
    if (!config.policy.instance.empty()) return config.policy.instance;

    const auto first = config::load(settings_folder() + "/pgcm.toml");
    const bool is_another = first && real_place(first->server.data_dir) != real_place(config.server.data_dir);
    return is_another ? std::filesystem::path{config.path}.stem().string() : "";
}

Result<int> hand_back(bool force, const ChangeOptions& flags, const Options& options) {
    const auto config = options.configuration(true);
    if (!config) return fail(config.error());

    use_server_passwords(*config);
    const auto checkers = local_checkers(*config);

    const auto agree = [&](const std::string& plan) { return flags.confirm(options, plan); };
    const auto slot_copies = [&] { return slot_copies_of(*config); };
    const bootstrap::HandBackRequest request{slot_copies,   agent::agent_lock_file(config->server.data_dir),
                                             flags.dry_run, progress(options),
                                             agree,         checkers,
                                             force,         instance_to_stop(*config, options)};
    const auto report = bootstrap::hand_back(*config, request);
    if (!report) return fail(report.error());
    return tell_steps(*report, options);
}

}  // namespace

Command add_hand_back(CLI::App& app, Options& options) {
    auto* command = app.add_subcommand("hand-back", "End pgcm's management of this host's server, which keeps running");
    auto flags = std::make_shared<ChangeOptions>();
    auto* force = command->add_flag("--force")->description("Although the routes of the clients to the primary end");
    flags->add_to(*command, true);
    return {command, [=, &options] { return hand_back(force->count() > 0, *flags, options); }};
}

}  // namespace pgcm::cmd
