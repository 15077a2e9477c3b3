#pragma once
// `pgcm status` and `pgcm serve` for a directory of configurations.
#include <boost/asio/awaitable.hpp>

#include "config/directory.hpp"
#include "monitor/observer.hpp"
#include "output/fleet.hpp"

namespace pgcm::commands {

using FleetEntries = std::vector<config::DirectoryEntry>;

// With printable, unique names. Error: usage, when the directory cannot be read or has no configuration.
Result<FleetEntries> load_fleet(const std::string& directory);
// Nodes may have joined or left since the file was written. Empty: no server in view has a newer membership, or it
// could not be loaded. Keeps the probe_timeout.
boost::asio::awaitable<std::optional<config::Config>> load_newer_membership(const config::Config& config,
                                                                            const View& view, monitor::Prober& prober);
// Before any probe.
output::Fleet fleet_rows(const FleetEntries& entries);

// Starts one task for each valid entry, all at once unless there are very many.
boost::asio::awaitable<void> start_for_each(const FleetEntries& entries,
                                            std::function<boost::asio::awaitable<void>(std::size_t)> task);

// Probes all clusters once, at the same time. Worst first. `timeout` replaces each cluster's probe_timeout.
output::Fleet probe_fleet(FleetEntries entries, std::optional<milliseconds> timeout, const Clock& clock);

struct FleetServeRequest {
    std::string directory;
    std::vector<std::string> listen;
    std::optional<std::string> http_config;
    std::optional<milliseconds> timeout;  // replaces each cluster's probe_timeout
    int verbosity = 0;
};
// Until SIGTERM or SIGINT. SIGHUP reads the directory again.
Result<void> serve_fleet(FleetEntries entries, const FleetServeRequest& request);

}  // namespace pgcm::commands
