#include "fleet.hpp"

#include <algorithm>

#include "commands/fleet.hpp"
#include "exit.hpp"
#include "os/files.hpp"

namespace pgcm::cmd {
namespace {

int exit_of_cluster(output::ClusterState state) {
    using enum output::ClusterState;
    if (state == healthy || state == paused) return done;
    if (state == degraded) return Exit::degraded;
    return state == invalid ? usage : Exit::no_primary;
}

Result<std::optional<milliseconds>> given_timeout(const Options& options) {
    if (!options.timeout) return std::nullopt;
    return duration_of("--timeout", *options.timeout).transform([](milliseconds timeout) {
        return std::optional{timeout};
    });
}

// Null: this host has no node.
const config::Config* first_local(const commands::FleetEntries& entries) {
    for (const auto& entry : entries)
        if (entry.config && entry.config->local) return &*entry.config;
    return nullptr;
}

// Root can become the agents' user only if that is the same one for all clusters.
Result<void> act_as_agents_user(const commands::FleetEntries& entries) {
    const auto* local = first_local(entries);
    if (local == nullptr) return {};
    const auto has_same_user = [user = owner_name(local->state_dir)](const config::DirectoryEntry& entry) {
        return !entry.config || (entry.config->local && owner_name(entry.config->state_dir) == user);
    };
    if (std::ranges::all_of(entries, has_same_user)) return act_as_agent_user(*local);
    use_server_passwords(*local);
    return {};
}

}  // namespace

Result<int> show_directory(const std::string& directory, const Options& options) {
    const auto timeout = given_timeout(options);
    if (!timeout) return fail(timeout.error());
    auto entries = commands::load_fleet(directory);
    if (!entries) return fail(entries.error());
    if (const auto switched = act_as_agents_user(*entries); !switched) return fail(switched.error());

    const auto fleet = commands::probe_fleet(std::move(*entries), *timeout, options.clock);
    return print(options.for_people() ? output::fleet_table(fleet, options.style()) : output::fleet_json(fleet, true),
                 exit_of_cluster(fleet.front().state()));
}

Result<int> serve_directory(const std::string& directory, const std::vector<std::string>& listen,
                            const std::optional<std::string>& http_config, const Options& options) {
    const auto timeout = given_timeout(options);
    if (!timeout) return fail(timeout.error());
    auto entries = commands::load_fleet(directory);
    if (!entries) return fail(entries.error());
    if (const auto* local = first_local(*entries)) use_server_passwords(*local);

    const auto served = commands::serve_fleet(
        std::move(*entries), {directory, listen, http_config, *timeout, options.quiet ? -1 : options.verbosity});
    if (!served) return fail(served.error());
    return done;
}

}  // namespace pgcm::cmd
